package decide

import (
	"slices"

	"andon/api"
	"andon/control/casework"
	"andon/control/core"
	"andon/control/correct"
	"andon/control/state"
	"andon/correction"
	"andon/incident"
	"andon/playbook"
)

// maxAround is how many corrections and other decisions are shown with a decision.
const maxAround = 20

// matter is what a decision is about.
type matter struct {
	incident string
	models   []string // that its corrections name
}

func (m *matter) add(cors ...correction.Correction) {
	for i := range cors {
		m.models = append(m.models, cors[i].Scope.Models...)
	}
}

func matterOf(s *state.State, d *incident.Decision) matter {
	m := matter{incident: d.Incident}
	for i := range d.Options {
		m.add(d.Options[i].Apply...)
		for _, id := range d.Options[i].Lift {
			if r := s.Corrections[id]; r != nil {
				m.add(r.Correction)
			}
		}
	}
	return m
}

func matterOfRun(r *playbook.Run) matter {
	m := matter{incident: r.Incident}
	if g := r.Playbook.StopGap; g != nil {
		m.add(g.Corrections...)
	}
	for i := range r.Playbook.Steps {
		if c := r.Playbook.Steps[i].Correction; c != nil {
			m.add(*c)
		}
	}
	return m
}

// shares reports whether two decisions are about the same incident or a model in common.
func (m *matter) shares(o matter) bool {
	return m.incident != "" && m.incident == o.incident || slices.ContainsFunc(m.models, func(v string) bool { return slices.Contains(o.models, v) })
}

// around adds to a decision what is in force on the same matter, and the other open decisions
// about it. The caller holds mu.
func (c *Service) around(op *state.Operator, v *api.DecisionRecord, m matter) []*state.Record {
	s := c.State
	var now []*state.Record
	for _, r := range c.Unended() {
		own := m.incident != "" && s.Book().IncidentOf(r.ID) == m.incident
		if r.Gone == "" && r.StateAt(c.EarliestNow()) == "active" && r.Mode != correction.Shadow && r.With == "" && (own || r.Scope.All || m.shares(matter{models: r.Scope.Models})) {
			now = append(now, r)
		}
	}
	for _, r := range now[:min(maxAround, len(now))] {
		says := saidBriefly(playbook.CorrectionWords(&r.Correction))
		if len(r.Returned) > 0 {
			says += " (suspended for some or all callers by a restoration)"
		}
		v.Now = append(v.Now, api.DecidedCorrection{ID: r.ID, Says: says, State: "active"})
	}
	other := func(id, question string) {
		if id != v.ID && len(v.Others) < maxAround {
			v.Others = append(v.Others, api.DecisionOther{ID: id, Question: question})
		}
	}
	for _, id := range s.Open[state.OpenDecision].IDs() {
		if d := s.Decision.All.Get(id); correct.SeesDecision(s, op, d) && m.shares(matterOf(s, d)) {
			other(id, d.Question)
		}
	}
	for _, x := range c.openChoices(op, "") {
		if r := s.Playbook.Runs[x.Run]; casework.Sees(s, op, r) && m.shares(matterOfRun(r)) {
			other(x.ID, x.Question)
		}
	}
	return now
}

// outcomes says for each option what it adds to what is in force and what it ends, and once
// decided, for the chosen one, which stops still restrict more.
func outcomes(models map[string]api.Model, d *incident.Decision, now []*state.Record) (out []api.DecisionOutcome) {
	for i := range d.Options {
		o, v := &d.Options[i], api.DecisionOutcome{N: i + 1}
		for j := range o.Apply {
			cor := &o.Apply[j]
			if same := slices.IndexFunc(now, func(r *state.Record) bool { return sameEffect(models, r, cor) }); same >= 0 {
				v.Already = append(v.Already, now[same].ID)
			} else {
				v.Adds = append(v.Adds, saidBriefly(playbook.CorrectionWords(cor)))
			}
			for _, r := range now {
				if !slices.Contains(o.Lift, r.ID) && !slices.Contains(v.Under, r.ID) && stopsWhole(r, cor) {
					v.Under = append(v.Under, r.ID)
				}
			}
		}
		v.Ends = o.Lift
		switch {
		case d.State == incident.DecisionOpen:
			out = append(out, v)
		case d.Made.Option == v.N && len(v.Under) > 0:
			out = append(out, api.DecisionOutcome{N: v.N, Under: v.Under})
		}
	}
	return out
}

// sameEffect reports whether a correction in force does what another one would.
func sameEffect(models map[string]api.Model, r *state.Record, cor *correction.Correction) bool {
	effect := func(c correction.Correction) string {
		if c.Kind == correction.Stop && c.Fallback == "" && len(c.Scope.Models) == 1 {
			c.Fallback = models[c.Scope.Models[0]].Fallback
		}
		return string(core.Body(correction.Correction{Kind: c.Kind, Params: c.Params, Scope: c.Scope, Except: c.Except, Mode: c.Mode, Share: c.Share, Fallback: c.Fallback}))
	}
	is := r.Correction
	if len(r.Held) > 0 { // it excepts those that were stopped with it
		is.Except = cor.Except
	}
	return len(r.Returned) == 0 && effect(is) == effect(*cor)
}

// stopsWhole reports whether a correction in force stops the models that another one only
// restricts, so that this one has no effect.
func stopsWhole(r *state.Record, cor *correction.Correction) bool {
	whole := correction.Scope{All: r.Scope.All, Models: r.Scope.Models}
	return r.Level() >= 2 && r.Level() > cor.Level() && r.Share == 0 && len(r.Returned) == 0 && (r.Except == nil || len(r.Held) > 0) && string(core.Body(whole)) == string(core.Body(r.Scope)) &&
		(r.Scope.All || len(cor.Scope.Models) > 0 && !slices.ContainsFunc(cor.Scope.Models, func(m string) bool { return !slices.Contains(r.Scope.Models, m) }))
}
