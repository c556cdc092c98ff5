package core

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
	"andon/plan"
)

// TermsAgainst lists the orgs whose terms forbid a correction, or demand more notice than
// it gives.
func TermsAgainst(s *state.State, cor *correction.Correction) []api.TermsWord {
	p := Planned(s)
	if p == nil || cor.Mode == correction.Shadow {
		return nil
	}
	var out []api.TermsWord
	for i := range p.Terms {
		t := &p.Terms[i]
		clause := t.Says(cor.Kind, cor.Params.Level)
		if clause.Word == plan.Permitted || clause.Word == plan.WithNotice && GivesNotice(cor, clause.Notice) {
			continue
		}
		for _, org := range t.Orgs {
			if effect.AffectsOrg(cor, org, s.OrgOfKey) && mayUseAny(p, org, cor.WidenScope().Models) {
				out = append(out, api.TermsWord{Org: org, Word: clause.Word, Notice: clause.Notice, Section: clause.Section, Terms: t.Name, Source: t.Source})
			}
		}
	}
	return out
}

// mayUseAny reports whether a customer may use one of these models, or any model if there are none. It may, unless the
// plan offers each of them only on internal surfaces, and lists no dependent system of the customer for it.
func mayUseAny(p *plan.Plan, org string, models []string) bool {
	mayUse := func(model string) bool {
		return !p.IsInternal(model) || len(p.DependantsOf([]string{model}, []string{org})) > 0
	}
	return len(models) == 0 || slices.ContainsFunc(models, mayUse)
}

// GivesNotice reports whether a correction starts late enough for a notice that was promised.
// One that starts at once gives no notice.
func GivesNotice(cor *correction.Correction, notice correction.Duration) bool {
	return !cor.AppliedAt.IsZero() && cor.StartsAt.Sub(cor.AppliedAt) >= time.Duration(notice) && !cor.StartsAt.IsZero()
}

// describeTerms says what the first contracts hold against a correction, as a clause; "" if there are none.
func describeTerms(against []api.TermsWord) string {
	const maxShown = 3
	var clauses []string
	for _, t := range against[:min(len(against), maxShown)] {
		clause := "the contract terms " + t.Terms + " of " + t.Org
		if t.Word == plan.WithNotice && t.Notice > 0 {
			clause += " require " + t.Notice.String() + " of notice"
		} else if t.Word == plan.WithNotice {
			clause += " require notice"
		} else {
			clause += " forbid this"
		}
		if t.Section != "" {
			clause += " in section " + t.Section
		}
		clauses = append(clauses, clause)
	}
	if more := len(against) - maxShown; more > 0 {
		clauses = append(clauses, "the terms of "+words.Plural(int64(more), "other organization")+" also limit this")
	}
	return strings.Join(clauses, ", and ")
}
