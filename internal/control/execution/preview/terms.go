package preview

import (
	"fmt"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// maxTermsCustomers is how many customers the warnings about contract terms name.
const maxTermsCustomers = 20

// TermsWarnings warns if a correction is against the terms of customers. Customers with the same clause share a warning.
func TermsWarnings(models effect.Catalog, s *state.State, cor *correction.Correction, now time.Time) []api.Warning {
	var clauses []string
	orgs := map[string][]string{} // by clause
	count := 0
	for _, v := range core.TermsAgainst(s, cor) {
		if v.Word == plan.WithNotice && AreAlreadyStopped(models, s, cor, []string{v.Org}, now) {
			continue
		}
		count++
		if count > maxTermsCustomers {
			break
		}
		terms := v.Terms
		if v.Section != "" {
			terms += ", section " + v.Section
		}
		clause := fmt.Sprintf("(%s) do not permit this correction", terms)
		if v.Word == plan.WithNotice {
			clause = fmt.Sprintf("(%s) require %s of notice before this correction", terms, v.Notice)
		}
		clauses = slicesx.AppendUnique(clauses, clause)
		orgs[clause] = append(orgs[clause], v.Org)
	}
	var out []api.Warning
	for _, clause := range clauses {
		out = append(out, warn("terms", "scope", "The contract terms of %s %s.", words.And(orgs[clause]), clause))
	}
	if count > maxTermsCustomers {
		out = append(out, warn("terms", "scope", "This correction also conflicts with the contract terms of more customers."))
	}
	return out
}
