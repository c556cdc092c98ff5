package casework

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) stepRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.SetStatus, c.setStatus),
		core.HandleBody(ops.SetSeverity, c.setSeverity),
		core.HandleBody(ops.SetRole, c.setRole),
		core.HandleBody(ops.SetTime, c.setTime),
		core.HandleBody(ops.SetHypothesis, c.setHypothesis),
		core.HandleBody(ops.SetTask, c.setTask),
		core.HandleBody(ops.DescribeIncident, c.describeIncident),
		core.HandleBody(ops.SetNearMiss, c.setNearMiss),
		core.HandleBody(ops.SetMarking, c.setMarking),
		core.HandleBody(ops.CloseIncident, c.closeIncident),
		core.HandleBody(ops.ReopenIncident, c.reopenIncident),
	}
}

func (c *Service) setStatus(cl *core.Call, step incident.StatusChange) (api.Incident, error) {
	return addStep(c, cl, step, c.sinceContained)
}

func (c *Service) setSeverity(cl *core.Call, step incident.SeverityChange) (api.Incident, error) {
	return addStep(c, cl, step)
}

func (c *Service) setRole(cl *core.Call, step incident.RoleChange) (api.Incident, error) {
	return addStep(c, cl, step, checkRole)
}

func (c *Service) setTime(cl *core.Call, step incident.TimeChange) (api.Incident, error) {
	return addStep(c, cl, step)
}

func (c *Service) setHypothesis(cl *core.Call, step incident.HypothesisChange) (api.Incident, error) {
	return addStep(c, cl, step)
}

func (c *Service) setTask(cl *core.Call, step incident.TaskChange) (api.Incident, error) {
	return addStep(c, cl, step, checkTask)
}

func (c *Service) describeIncident(cl *core.Call, step incident.Described) (api.Incident, error) {
	if step.Subject != nil {
		c.registry.SubjectMeant(step.Subject)
		if err := c.fleet.CheckKeys("subject.keys", step.Subject.Keys); err != nil {
			return api.Incident{}, err
		}
	}
	return addStep(c, cl, step, checkDescribed)
}

func (c *Service) setNearMiss(cl *core.Call, step incident.NearMiss) (api.Incident, error) {
	return addStep(c, cl, step)
}

func (c *Service) setMarking(cl *core.Call, step incident.Marked) (api.Incident, error) {
	return addStep(c, cl, step, checkMarking)
}

func (c *Service) closeIncident(cl *core.Call, step incident.Closed) (api.Incident, error) {
	return addStep(c, cl, step, c.checkClose)
}

func (c *Service) reopenIncident(cl *core.Call, step incident.Reopened) (api.Incident, error) {
	return addStep(c, cl, step, checkReopen)
}

// addStep adds a step to the incident in the path, and returns the incident. checks are those that package incident
// cannot do. They may change the step.
func addStep[S incident.Step](c *Service, cl *core.Call, step S, checks ...func(*state.State, *state.Operator, *incident.Incident, *S) error) (api.Incident, error) {
	return c.incidentStep(cl, func(s *state.State, in *incident.Incident) (incident.Event, error) {
		checked := step // The command may be decided again.
		for _, check := range checks {
			if err := check(s, cl.Op, in, &checked); err != nil {
				return nil, err
			}
		}
		return &incident.On[S]{Incident: in.ID, Step: checked}, nil
	})
}

// incidentStep runs a command on the incident in the path, and returns the incident.
func (c *Service) incidentStep(cl *core.Call, event func(s *state.State, in *incident.Incident) (incident.Event, error)) (api.Incident, error) {
	id := cl.R.PathValue("id")
	read, err := readUpTo(cl)
	if err != nil {
		return api.Incident{}, err
	}
	var warnings []string
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		in, err := correct.Seen(s, cl.Op, id)
		if err != nil {
			return nil, err
		}
		e, err := event(s, in)
		if err != nil {
			return nil, err
		}
		if f := s.Book().ChangedSince(e, read); f != nil && !s.Book().Done(e) {
			return nil, conflict(s, f)
		}
		if s.Book().Done(e) {
			warnings = doneAlready(in, e)
			return nil, nil
		}
		drafts, err := Draft(s, cl.Op, e, now)
		if x, ok := e.(*incident.On[incident.Closed]); ok && err == nil {
			drafts = slices.Concat(endExercise(s, in, x.Step.Owners, c.EarliestNow()), endRuns(s, in), endDecisions(s, in), drafts)
		}
		if x, ok := e.(*incident.On[incident.Described]); ok && err == nil {
			drafts = append(drafts, awareSince(s, in, x.Step.Corrections, now)...)
		}
		return drafts, err
	})
	if err != nil {
		return api.Incident{}, err
	}
	return c.readIncident(cl, id, warnings...)
}

// doneAlready warns of what a step that was taken before does not record.
func doneAlready(in *incident.Incident, e incident.Event) []string {
	switch x := e.(type) {
	case *incident.On[incident.StatusChange]:
		if x.Step.To != in.Status {
			return []string{"Incident " + in.ID + " is already " + string(in.Status) + ". To return to an earlier status, give a reason."}
		}
	case *incident.On[incident.Closed]:
		if x.Step.Text != "" {
			return []string{"Incident " + in.ID + " was already closed, so your text was not saved. To add it as a note: " + words.Command("incidents", "note", in.ID, "TEXT")}
		}
	}
	return nil
}

// endExercise lifts an exercise's corrections in shadow mode, except those that get an
// owner.
func endExercise(s *state.State, in *incident.Incident, owners map[string]string, now time.Time) []core.Draft {
	var out []core.Draft
	if in.Kind != incident.Exercise {
		return nil
	}
	for _, f := range s.Book().Family(in.ID) {
		for _, l := range f.Corrections {
			r := s.Correction(l.ID)
			if r != nil && !r.EndRecorded() && r.Mode == correction.Shadow && owners[l.ID] == "" && s.InCustody(l.ID, "lifted") == nil {
				out = append(out, correct.NotYetLifted(out, correct.DraftLifted(s, r, "the exercise "+in.ID+" has ended", now))...)
			}
		}
	}
	return out
}

// sinceContained records when the incident was contained, which may have been long before
// an operator says so.
func (c *Service) sinceContained(s *state.State, _ *state.Operator, in *incident.Incident, x *incident.StatusChange) error {
	if x.ContainedAt.IsZero() {
		x.ContainedAt = findContainedAt(s, in, c.EarliestNow())
	}
	return nil
}

// findContainedAt returns since when an incident has been contained, or zero. A failover whose fallback fails, or was
// failing when the failover ended, counts only if nothing else does.
func findContainedAt(s *state.State, in *incident.Incident, now time.Time) time.Time {
	all := factsOf(s, in, now)
	if len(in.Relapses) > 0 { // Its earlier corrections were not enough.
		relapsedAt := in.Relapses[len(in.Relapses)-1].ServedAt
		var newest time.Time // Without a newer correction, the change of the status gives the time.
		for _, h := range all.Corrections {
			if h.Stands && h.Since.After(relapsedAt) {
				newest = h.Since
			}
		}
		return newest
	}
	helpful := all
	helpful.Corrections = slicesx.Filter(all.Corrections, func(h incident.Held) bool { return !hasFailingFallback(s, h.ID) })
	return cmp.Or(helpful.Since(in), all.Since(in))
}

// hasFailingFallback reports whether the last that is known of a correction is that its fallback fails.
func hasFailingFallback(s *state.State, id string) bool {
	isAlerting := s.Alert.FailingFallbacks[id] // The alert is recorded sooner than the verdict.
	return isAlerting || slices.Contains(s.Assessments.Of(id).Last().Doubts, api.DoubtFallbackFailing)
}

func checkRole(s *state.State, _ *state.Operator, in *incident.Incident, x *incident.RoleChange) error {
	switch {
	case x.Operator == "":
		return nil
	case x.End:
		x.Operator = operators.Holder(s, in, x.Role, x.Operator)
		return nil
	case x.Role == incident.Commander:
		return operators.MayLead(s, "operator", &x.Operator)
	}
	_, err := operators.Person(s, "operator", &x.Operator)
	return err
}

func checkTask(s *state.State, _ *state.Operator, _ *incident.Incident, x *incident.TaskChange) error {
	if x.Owner == "" {
		return nil
	}
	return operators.PersonOrTeam(s, "owner", &x.Owner)
}

// checkMarking returns an error if operators would hide an incident from themselves, since
// they could not undo that.
func checkMarking(s *state.State, op *state.Operator, in *incident.Incident, x *incident.Marked) error {
	if err := checkNeed(s, x.Marking); err != nil {
		return err
	}
	after := *in
	after.Marking = x.Marking
	if x.Entry == nil && !s.Book().Sees(s.ReaderOf(op), &after) {
		return api.BadField("marking.need_to_know", "You are not on the new need-to-know list, so you would lose access to the incident. Add yourself, or ask an operator on the list to make the change.")
	}
	return nil
}

// checkNeed returns an error for unknown operators: a typing error would hide the incident
// from someone who needs it.
func checkNeed(s *state.State, m *incident.Marking) error {
	if m == nil || m.Need == nil {
		return nil
	}
	for i := range m.Need.Operators {
		if _, err := operators.Person(s, "marking.need_to_know.operators["+strconv.Itoa(i)+"]", &m.Need.Operators[i]); err != nil {
			return err
		}
	}
	return nil
}

func (c *Service) checkClose(s *state.State, op *state.Operator, in *incident.Incident, x *incident.Closed) error {
	for _, id := range slices.Collect(maps.Keys(x.Owners)) {
		owner := x.Owners[id]
		if _, err := operators.Person(s, "owners."+api.Short(id), &owner); err != nil {
			return err
		}
		x.Owners[id] = owner
		if r := s.Correction(id); r != nil {
			for _, one := range correct.MadeWith(s, r, time.Time{}) {
				x.Owners[one.ID] = cmp.Or(x.Owners[one.ID], owner)
			}
		}
	}
	if x.Keep {
		keepRemaining(s, in, x, c.EarliestNow())
	}
	if x.Of != "" {
		if _, err := correct.Seen(s, op, x.Of); err != nil {
			return api.BadField("of", incident.DescribeMissing("incident", x.Of))
		}
	}
	return nil
}

// keepRemaining makes an incident's lead the owner of its corrections that have none. The entry names each owner.
func keepRemaining(s *state.State, in *incident.Incident, x *incident.Closed, now time.Time) {
	owners := map[string]string{}
	for _, c := range factsOf(s, in, now).Corrections {
		if c.Stands && c.Owner == "" {
			owners[c.ID] = in.Lead()
		}
	}
	maps.Copy(owners, x.Owners)
	x.Owners = owners
	x.Keep = false
}

func checkReopen(s *state.State, _ *state.Operator, _ *incident.Incident, x *incident.Reopened) error {
	if x.Commander == "" {
		return nil
	}
	return operators.MayLead(s, "commander", &x.Commander)
}

func checkDescribed(s *state.State, _ *state.Operator, in *incident.Incident, x *incident.Described) error {
	return checkCorrections(s, in.ID, in.Kind, &x.Corrections)
}
