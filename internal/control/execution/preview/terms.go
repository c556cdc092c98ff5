package preview

import (
	"fmt"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/plan"
)

// TermsWarnings warns if a correction is against the terms of customers.
func TermsWarnings(models effect.Catalog, s *state.State, cor *correction.Correction, now time.Time) []api.Warning {
	var out []api.Warning
	for _, v := range core.TermsAgainst(s, cor) {
		if v.Word == plan.WithNotice && AreAlreadyStopped(models, s, cor, []string{v.Org}, now) {
			continue
		}
		if len(out) == 20 {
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
