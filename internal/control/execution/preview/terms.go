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
			out = append(out, api.Warning{Code: "terms", Field: "scope", Detail: "and the terms of more customers"})
			break
		}
		text := fmt.Sprintf("the terms of %s (%s) do not permit it", v.Org, v.Terms)
		if v.Word == plan.WithNotice {
			text = fmt.Sprintf("the terms of %s (%s) require %s of notice", v.Org, v.Terms, v.Notice)
		}
		if v.Section != "" {
			text += ", section " + v.Section
		}
		out = append(out, api.Warning{Code: "terms", Field: "scope", Detail: text})
	}
	return out
}
