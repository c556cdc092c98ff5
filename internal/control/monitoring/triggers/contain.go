package triggers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/plan"
	"andon/playbook"
	"andon/trigger"
)

const (
	// fresh is how old the last signal of a firing may be for its containment to be applied.
	fresh = 5 * time.Minute

	// mostApplied is how many temporary containments of one trigger can be in force. More mean a
	// campaign or a broken detector, and both need a person.
	mostApplied = 10

	// Of the last so many incidents of a trigger that were judged, so many may have been false alarms.
	lastJudged      = 5
	mostFalseAlarms = 2
)

// contain applies the temporary containment of a trigger's playbook for a firing, in one transaction with the
// entry that says so. why says why it was not applied.
func (c *Service) contain(ctx context.Context, p *plan.Plan, t *plan.Trigger, f *reached, b *trigger.Fired, entry func(trigger.Containment) core.Draft) (why string, err error) {
	check := func(s *state.State, now time.Time) string {
		if core.Planned(s) != p {
			return "another plan was applied while the trigger was firing"
		}
		return cmp.Or(obstacle(p, t, &f.Firing, b.Group, now), withheld(s, t, f.Subject.Exercise, now), decided(s, t, b, now))
	}
	c.View(func(s *state.State) {
		why = check(s, c.Cfg.Now())
	})
	if why != "" {
		return why, nil
	}
	planned := p.Playbook(t.Playbook)
	pb := automatic(planned, f.Subject)
	op := &state.Operator{ID: actor(t), Name: "trigger " + t.Name, Roles: authority.All}
	spec := &api.NewRun{Vars: plan.TriggerVars(pb, f.Subject), Incident: b.Incident, Reason: short(title(t, b), api.MaxReason), Again: true}
	_, err = c.runs.Contain(ctx, op, pb, planned.Digest(), spec, func(s *state.State, now time.Time, o *playbook.Opening) ([]core.Draft, error) {
		if why := check(s, now); why != "" { // an operator was faster
			return nil, api.NewProblem("run_state", why)
		}
		return []core.Draft{entry(trigger.Containment{Run: o.ID, Correction: o.Gap.Corrections[0]})}, nil
	})
	if err != nil && !passing(err) {
		return short("the request was refused: "+strings.TrimSuffix(api.AsProblem(err).Detail, "."), api.MaxReason), nil
	}
	return "", err
}

// actor is who applies the containments of a trigger.
func actor(t *plan.Trigger) string { return "trigger:" + t.Name }

// obstacle returns why a firing cannot be contained without a person, by the firing and the plan; "" if it can.
// See also withheld and decided.
func obstacle(p *plan.Plan, t *plan.Trigger, f *trigger.Firing, group bool, now time.Time) string {
	switch {
	case group:
		return fmt.Sprintf("the trigger fired for more than %d callers or models within an hour", mostSubjects)
	case f.Shared:
		return "there were too many callers to count separately, so the count may include other callers"
	case f.Rough:
		return "the trigger's count is approximate (signals were lost, or there were too many to track individually)"
	case f.Late:
		return "the signals arrived after the trigger's time window had passed"
	case now.Sub(f.At) >= fresh:
		return "the signals are older than " + correction.Duration(fresh).String()
	case f.Subject.Marking != "":
		return "the signals are confidential and visible only to some operators"
	}
	return p.Obstacle(t, f.Subject)
}

// withheld returns why a trigger may only propose now, whatever it fires for; "" if it may act.
func withheld(s *state.State, t *plan.Trigger, exercise bool, now time.Time) string {
	if !s.Plan.Acts {
		return "the plan was applied by an older Andon release whose triggers could not act (apply the plan again to enable them)"
	}
	active := map[string]bool{} // runs with a correction that has not ended
	for _, k := range s.Unended {
		for _, id := range k.Runs {
			active[id] = active[id] || !k.Status(now).Ended()
		}
	}
	applied, falseAlarms, judged := 0, 0, []string{}
	for _, r := range slices.Backward(s.Triggers.Of(t.Name)) {
		if r.Subject.Exercise != exercise {
			continue
		}
		if active[r.Run] {
			applied++
		}
		if len(judged) == lastJudged {
			continue
		}
		in := s.Book().Root(r.Incident)
		if v := verdict(closing(in)); v != "" && !slices.Contains(judged, in.ID) {
			if judged = append(judged, in.ID); v == api.VerdictFalseAlarm {
				falseAlarms++
			}
		}
	}
	switch {
	case applied >= mostApplied:
		return fmt.Sprintf("the trigger has reached its limit, with %d active containments", applied)
	case falseAlarms > mostFalseAlarms:
		return fmt.Sprintf("%d of the trigger's last %d incidents with a verdict were false alarms", falseAlarms, len(judged))
	}
	return ""
}

// inForce reports whether a correction of a run is in force. r may be nil.
func inForce(s *state.State, r *playbook.Run, now time.Time) bool {
	return r != nil && slices.ContainsFunc(r.Corrections(), func(id string) bool {
		k := s.Correction(id)
		return !k.Status(now).Ended()
	})
}

// decided returns why the containment for a firing is not the trigger's to apply: it is in force, an operator
// has taken over during this firing, or a restoration is running. One that has ended by itself comes back, and so
// does one that an operator has decided about before this firing.
func decided(s *state.State, t *plan.Trigger, b *trigger.Fired, now time.Time) string {
	in := s.Book().Root(b.Incident)
	if closing(in) != "" {
		return "the trigger's incident is closed"
	}
	vars := plan.TriggerVars(core.Planned(s).Playbook(t.Playbook), b.Subject)
	during := func(at time.Time) bool { return !at.Before(b.At) }
	lifted := func(id string) bool { return s.Correction(id).LiftRecorded() && during(s.Correction(id).Changed) }
	earlier := false
	for _, r := range slices.Backward(s.FindRuns(s.Book().ListFamilyIDs(in.ID))) {
		if r.Playbook.Name != t.Playbook || !agree(vars, r.Vars) {
			continue
		}
		ended := !r.Live() && r.EndedBy != core.System && during(r.EndedAt)
		switch made := r.Corrections(); {
		case r.StartedBy != actor(t) && (during(r.StartedAt) || ended || inForce(s, r, now) || slices.ContainsFunc(made, lifted)):
			return s.NameOf(r.StartedBy) + " has already started the playbook as run " + r.ID
		case ended, slices.ContainsFunc(made, lifted):
			return "an operator has already ended or replaced the trigger's containment " + r.ID
		case inForce(s, r, now):
			return "the trigger's earlier containment " + r.ID + " has not ended" // not "in force": a restoration may have suspended it
		}
		earlier = earlier || !during(r.StartedAt)
	}
	if earlier {
		return restoring(s, in, b.Subject)
	}
	return ""
}

// restoring says which restoration is giving the subject of a firing its access back; "" if none is.
func restoring(s *state.State, in *incident.Incident, who trigger.Subject) string {
	other := func(scope []string, v string) bool { return len(scope) > 0 && v != "" && !slices.Contains(scope, v) }
	for _, x := range s.Book().Family(in.ID) {
		for _, l := range x.Corrections {
			back := s.Restorations.Of(l.ID)
			if back == nil || back.State != recovery.Running {
				continue
			}
			if sc := &s.Correction(l.ID).Scope; !other(sc.Keys, who.Key) && !other(sc.Orgs, who.Org) && !other(sc.Models, who.Model) && !other(sc.Users, who.User) {
				return "restoration " + back.ID + " is restoring access, and its own checks decide whether to restrict again"
			}
		}
	}
	return ""
}

// agree reports whether the variables of a run have these values.
func agree(want, got map[string]string) bool {
	for name, value := range want {
		if got[name] != value {
			return false
		}
	}
	return true
}

// automatic returns a playbook as a trigger applies it. Its containment lapses unless the playbook says that it
// stays; and a correction for the user alone gets the user's org, since two orgs may both have a user 1.
func automatic(pb *playbook.Playbook, who trigger.Subject) *playbook.Playbook {
	out, gap := *pb, *pb.StopGap
	gap.Then, gap.Corrections = cmp.Or(gap.Then, playbook.Lapse), slices.Clone(gap.Corrections)
	for i := range gap.Corrections {
		scope := &gap.Corrections[i].Scope
		byUser := slices.Contains(scope.Users, "__user__:value") || slices.Contains(scope.Users, "__users__:value")
		if byUser && who.User != "" && who.Org != "" && len(scope.Orgs) == 0 {
			scope.Orgs = []string{who.Org}
		}
	}
	out.StopGap = &gap
	return &out
}
