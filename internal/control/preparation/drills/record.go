package drills

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/preparation/drill"
	"andon/ledger"
)

// incidentsOf returns the incidents of an exercise: all of that kind which were opened since its start,
// the oldest first. Those that only some operators may see are left out, since every operator reads drills.
func incidentsOf(s *state.State, d *drill.Drill) (out []*incident.Incident) {
	for i := s.Book().CountIncidents() - 1; i >= 0; i-- {
		in := s.Book().IncidentAt(i)
		if in.OpenedAt.Before(d.StartedAt) {
			break
		}
		if in.Kind == incident.Exercise && !in.NeedToKnow() {
			out = append(out, in)
		}
	}
	slices.Reverse(out)
	return out
}

// holder returns the operator who has a role in an incident; "" if none has.
func holder(in *incident.Incident, role incident.Role) string {
	for _, r := range in.Roles {
		if r.Role == role && r.Until.IsZero() {
			return r.Operator
		}
	}
	return ""
}

// recordOf returns what the score is computed from.
func recordOf(s *state.State, d *drill.Drill, course *drill.Course) drill.Record {
	r := drill.Record{Detours: len(d.DetoursOf(course))}
	for i, in := range incidentsOf(s, d) {
		if i == 0 {
			r.Incident = recordIncident(s, in)
		}
		for _, l := range in.Corrections {
			if x := s.Correction(l.ID); x != nil && x.With == "" {
				r.Corrections = append(r.Corrections, drill.RecordCorrection{Kind: string(x.Kind), Level: x.Params.Level, Timed: !x.ExpiresAt.IsZero(), Lifted: x.LiftRecorded(),
					Scope: drill.RecordScope{All: x.Scope.All, Models: x.Scope.Models, Surfaces: x.Scope.Surfaces, Orgs: x.Scope.Orgs, Users: x.Scope.Users, Keys: x.Scope.Keys, Lists: x.Scope.Lists}})
			}
		}
		for _, run := range s.FindRuns([]string{in.ID}) {
			r.Playbooks = append(r.Playbooks, run.Playbook.Name)
		}
	}
	slices.Sort(r.Playbooks)
	return r
}

func recordIncident(s *state.State, in *incident.Incident) drill.RecordIncident {
	v := drill.RecordIncident{ID: in.ID, Severity: slices.Index(incident.Severities, in.Severity) + 1, Status: string(in.Status), Tasks: len(in.Tasks), Decisions: in.Decisions}
	if lead := in.Lead(); lead != core.System {
		v.Lead = s.LabelOf(lead)
	}
	for _, role := range incident.Roles {
		if holder(in, role) != "" {
			v.Roles = append(v.Roles, string(role))
		}
	}
	return v
}

// course reads from the ledger who has acted in the exercise with an id. It returns nil unless that
// exercise runs. The caller must not hold mu.
func (c *Service) course(ctx context.Context, id string) (*drill.Course, error) {
	d := c.exercise()
	if d == nil || d.ID != id {
		return nil, nil
	}
	course := &drill.Course{}
	var entries []uint64
	c.View(func(s *state.State) {
		for _, x := range d.Injected {
			if k := s.Book().Case(x.Case); k != nil {
				entries = append(entries, k.Entries...)
			}
		}
		for _, in := range incidentsOf(s, d) {
			course.Incidents, entries = append(course.Incidents, in.ID), append(entries, in.Entries...)
			for _, at := range decisions(s, in) {
				if after := d.After(at); course.FirstDecision == nil || after < *course.FirstDecision {
					course.FirstDecision = &after
				}
			}
		}
	})
	slices.Sort(entries)
	for _, n := range slices.Compact(entries) {
		err := c.Cfg.Log.Read(ctx, n, n+1, func(e ledger.Entry) error {
			if e.Actor != core.System && n > d.First {
				course.Acted(e.Actor, d.After(e.At))
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return course, nil
}

// decisions returns when operators made a correction, started a playbook or decided in an incident.
func decisions(s *state.State, in *incident.Incident) (times []time.Time) {
	for _, l := range in.Corrections {
		if r := s.Correction(l.ID); r != nil && r.CreatedBy != core.System {
			times = append(times, r.Created())
		}
	}
	for _, run := range s.FindRuns([]string{in.ID}) {
		if run.StartedBy != core.System {
			times = append(times, run.StartedAt)
		}
	}
	for _, x := range s.Decision.All.List() {
		if x.Incident == in.ID && x.Made != nil {
			times = append(times, x.MadeAt)
		}
	}
	return times
}
