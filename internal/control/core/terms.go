package core

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/plan"
)

// Gateways of an earlier release do not understand every correction. They get stand-ins for
// those (correction.StandIn), as part of the whole state.

// WithNeeds adds the features that a gateway needs for a new correction. They are written
// to the ledger, so that a replay gives the same order.
func WithNeeds(c correction.Correction) correction.Correction {
	for _, name := range correction.NeedsOf(&c) {
		if !slices.Contains(c.Needs, name) {
			c.Needs = append(slices.Clip(c.Needs), name)
		}
	}
	return c
}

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
			if effect.AffectsOrg(cor, org, s.OrgOfKey) {
				out = append(out, api.TermsWord{Org: org, Word: clause.Word, Notice: clause.Notice, Section: clause.Section, Terms: t.Name, Source: t.Source})
			}
		}
	}
	return out
}

// GivesNotice reports whether a correction starts late enough for a notice that was promised.
// One that starts at once gives no notice.
func GivesNotice(cor *correction.Correction, notice correction.Duration) bool {
	return !cor.AppliedAt.IsZero() && cor.StartsAt.Sub(cor.AppliedAt) >= time.Duration(notice) && !cor.StartsAt.IsZero()
}

// termsForbid reports whether the terms of a customer that a correction affects forbid it,
// or demand more notice.
func termsForbid(s *state.State, cor *correction.Correction) bool {
	return len(TermsAgainst(s, cor)) > 0
}
