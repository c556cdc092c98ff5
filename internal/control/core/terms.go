package core

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/plan"
)

// ModelCalled returns a plain call of the model, without a caller, as corrections decide
// it.
func ModelCalled(m *api.Model) correction.Request {
	q := correction.Request{Model: m.Name, Version: m.Version, Generates: true}
	if m.Base != "" {
		q.Model, q.Derivative, q.Features = m.Base, m.Name, correction.FineTuneServe
	}
	return q
}

// A model can replace another one only if callers reach both by the same API: a client of
// OpenAI's API cannot read the answer of a provider that speaks Anthropic's.

// ModelApis returns the APIs by which callers reach a model; nil if that is unknown.
func ModelApis(m *api.Model) []string {
	switch m.Wire {
	case "":
		return nil
	case "all":
		return []string{"openai", "anthropic", "gemini"}
	}
	return []string{m.Wire}
}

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

// Reaches reports whether a correction can affect calls of an org.
func Reaches(s *state.State, cor *correction.Correction, org string) bool {
	for _, sc := range cor.Except.Alternatives() {
		if OnlyOrgs(sc) && slices.Contains(sc.Orgs, org) {
			return false
		}
	}
	sc := &cor.Scope
	if cor.Params.Mode == AllowOnly {
		rest := *sc
		rest.Orgs = nil
		some := rest.NamesCallers() || len(sc.Tiers)+len(sc.Countries) > 0 || sc.When != "" // of an org's callers are admitted
		return some || !slices.Contains(sc.Orgs, org)
	}
	if of := cor.SessionOrgs(); len(sc.Orgs) > 0 && !slices.Contains(sc.Orgs, org) || of != nil && !slices.Contains(of, org) {
		return false
	}
	return len(sc.Keys) == 0 || slices.ContainsFunc(sc.Keys, func(id string) bool {
		k := s.Keys[id]
		return k != nil && k.Org == org
	})
}

// ReachesByLink reports whether a linked block can follow its subject to an org, whichever its scope names.
func ReachesByLink(cor *correction.Correction, org string) bool {
	return len(cor.Params.Linked) > 0 && Reaches(nil, &correction.Correction{Except: cor.Except}, org)
}

// OnlyOrgs reports whether a scope names orgs and nothing else.
func OnlyOrgs(sc *correction.Scope) bool {
	rest := *sc
	rest.Orgs, rest.Or = nil, nil
	return len(sc.Orgs) > 0 && string(Body(rest)) == string(Body(correction.Scope{}))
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
		if clause.Word == plan.Permitted || clause.Word == plan.WithNotice && noticed(cor, clause.Notice) {
			continue
		}
		for _, org := range t.Orgs {
			if Reaches(s, cor, org) {
				out = append(out, api.TermsWord{Org: org, Word: clause.Word, Notice: clause.Notice, Section: clause.Section, Terms: t.Name, Source: t.Source})
			}
		}
	}
	return out
}

// noticed reports whether a correction starts late enough for the notice that terms demand.
// One that starts at once gives no notice.
func noticed(cor *correction.Correction, notice correction.Duration) bool {
	return !cor.AppliedAt.IsZero() && cor.StartsAt.Sub(cor.AppliedAt) >= time.Duration(notice) && !cor.StartsAt.IsZero()
}

// termsForbid reports whether the terms of a customer that a correction affects forbid it,
// or demand more notice.
func termsForbid(s *state.State, cor *correction.Correction) bool {
	return len(TermsAgainst(s, cor)) > 0
}
