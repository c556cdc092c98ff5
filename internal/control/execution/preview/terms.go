package preview

import (
	"fmt"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/plan"
)

// TermsWarnings warns if a correction is against the terms of customers.
func TermsWarnings(s *state.State, cor *correction.Correction) []api.Warning {
	var out []api.Warning
	for i, v := range core.TermsAgainst(s, cor) {
		if i == 20 {
			out = append(out, api.Warning{Code: "terms", Field: "scope", Detail: "This correction also conflicts with the contract terms of more customers."})
			break
		}
		terms := v.Terms
		if v.Section != "" {
			terms += ", section " + v.Section
		}
		text := fmt.Sprintf("The contract terms of %s (%s) do not permit this correction.", v.Org, terms)
		if v.Word == plan.WithNotice {
			text = fmt.Sprintf("The contract terms of %s (%s) require %s of notice before this correction.", v.Org, terms, v.Notice)
		}
		out = append(out, api.Warning{Code: "terms", Field: "scope", Detail: text})
	}
	return out
}
