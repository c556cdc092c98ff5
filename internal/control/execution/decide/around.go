package decide

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/playbook"
)

// maxAround is how many corrections and other decisions are shown with a decision.
const maxAround = 20

// matter is what a decision is about.
type matter struct {
	incident string
	models   []string // that its corrections name
	lifts    []string // corrections that its options lift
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
		m.lifts = append(m.lifts, d.Options[i].Lift...)
		for _, id := range d.Options[i].Lift {
			if r := s.Correction(id); r != nil {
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

// listInForce lists in v what is in force on a matter, and what its options lift. It returns those
// that restrict calls now, without the stops that were made with another.
func (c *Service) listInForce(s *state.State, v *api.DecisionRecord, m matter) (now []*state.Record) {
	at := c.EarliestNow()
	var lifted, others []api.DecidedCorrection
	for _, r := range c.Unended(s) {
		status, lifts := r.Status(at), slices.Contains(m.lifts, r.ID)
		own := m.incident != "" && s.Book().IncidentOf(r.ID) == m.incident
		restricts := status.EnforcedOrSuspended()
		line := func() api.DecidedCorrection {
			return api.DecidedCorrection{ID: r.ID, Says: standing(s, r, at), State: r.StateAt(at), Status: status}
		}
		switch {
		case lifts && !status.Ended():
			lifted = append(lifted, line())
		case !restricts || !own && !r.Scope.All && !m.shares(matter{models: r.Scope.Models}):
			continue
		case len(others) < maxAround:
			others = append(others, line())
		}
		if restricts && r.With == "" {
			now = append(now, r)
		}
	}
	v.Now = slices.Concat(lifted, others)
	v.Now = v.Now[:min(maxAround, len(v.Now))]
	return now
}

// standing describes a correction that has not ended.
func standing(s *state.State, r *state.Record, at time.Time) string {
	text := says(s.ForAnyReader(&r.Correction), at)
	if r.With != "" {
		text += " (applied together with " + r.With + ")"
	}
	if phase := r.Status(at).Phase; phase == api.PhasePartlyRestored || phase == api.PhaseSuspended {
		text += " (suspended for some or all callers by a restoration)"
	}
	return text
}

// around adds to a decision what is in force on the same matter, and the other open decisions
// about it.
func (c *Service) around(s *state.State, op *state.Operator, v *api.DecisionRecord, m matter) []*state.Record {
	now := c.listInForce(s, v, m)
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
	for _, x := range c.openChoices(s, op, "") {
		if r := paged.Get(&s.Playbook.Runs, x.Run); casework.Sees(s, op, r) && m.shares(matterOfRun(r)) {
			other(x.ID, x.Question)
		}
	}
	return now
}

// outcomes says for each option what it adds to what is in force and what it ends, and once
// decided, for the chosen one, which stops still restrict more.
func outcomes(s *state.State, models effect.Catalog, d *incident.Decision, inForce []*state.Record, now time.Time) (out []api.DecisionOutcome) {
	for i := range d.Options {
		o, v := &d.Options[i], api.DecisionOutcome{N: i + 1}
		stay := slices.DeleteFunc(slices.Clone(inForce), func(r *state.Record) bool { return slices.Contains(o.Lift, r.ID) })
		for _, cor := range o.Apply {
			if o.For > 0 {
				cor.ExpiresAt = now.Add(time.Duration(o.For))
			}
			same := ""
			for _, r := range stay {
				is := preview.WithDependants(s, r, now)
				if lapses := r.Ratification.Pending() && fleet.Lapses(s, r); same == "" && !lapses && effect.DoesAlready(models, is, cor, now) {
					same = r.ID
				}
				if !slices.Contains(v.Under, r.ID) && hides(models, &is, &cor, heldOrgs(s, r)) {
					v.Under = append(v.Under, r.ID)
				}
			}
			if same != "" {
				v.Already = append(v.Already, same)
			} else {
				v.Adds = append(v.Adds, says(&cor, now))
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

// heldOrgs returns the orgs of the dependent systems that got stops of their own with a stop.
func heldOrgs(s *state.State, r *state.Record) (orgs []string) {
	for _, id := range r.Held {
		if one := s.Correction(id); one != nil {
			orgs = append(orgs, one.Scope.Orgs...)
		}
	}
	return orgs
}

// hides reports whether a correction has no effect while a stop is active. dependants are the organizations that
// got a fallback of their own with the stop, which a correction that refuses them takes away.
func hides(models effect.Catalog, stop, cor *correction.Correction, dependants []string) bool {
	if stop.Level() < 2 || effect.Compare(models, stop, cor) != effect.Stricter {
		return false
	}
	orgs := effect.OuterScope(cor).Orgs
	affectsDependant := slices.ContainsFunc(dependants, func(org string) bool { return len(orgs) == 0 || slices.Contains(orgs, org) })
	return !affectsDependant || !effect.RefusesWithoutFallback(models, cor)
}
