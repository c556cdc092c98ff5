package fleet

import (
	"reflect"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/unreached"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// maxNamedModels is how many models a sentence names.
const maxNamedModels = 5

// IsActiveStop reports whether a correction stops real requests now, at a level or above. The stop of a dependent
// system is part of its main stop, so it does not count.
func (c *Service) IsActiveStop(r *state.Record, level int) bool {
	isDrill := slices.Equal(r.Scope.Orgs, []string{order.DrillOrg})
	return r.Level() >= level && r.Mode != correction.Shadow && r.With == "" && !isDrill && r.Status(c.EarliestNow()).Active()
}

// findCoveringStop returns r if it covers a model, or else another stop that keeps r's callers from that model, or nil.
func (c *Service) findCoveringStop(s *state.State, r *state.Record, m *effect.Model) *state.Record {
	if unreached.Covers(&r.Correction, m) {
		return r
	}
	for _, other := range c.Unended(s) {
		if other.Kind == correction.Stop && unreached.Covers(&other.Correction, m) && c.IsActiveStop(other, unreached.DoubtLevel) && stopsSameCallers(s, other, r) {
			return other
		}
	}
	return nil
}

// stopsSameCallers reports whether a stop applies to at least the callers of the main one, whatever their models are.
func stopsSameCallers(s *state.State, stop, main *state.Record) bool {
	const models = correction.DimModels | correction.DimVersions
	if len(stop.Returned) > 0 && len(main.Returned) == 0 {
		return false
	}
	if hasExceptions(s, stop) && !reflect.DeepEqual(stop.Except, main.Except) {
		return false
	}
	hasSameScope := stop.Share == main.Share && reflect.DeepEqual(stop.Scope.Without(models), main.Scope.Without(models))
	return hasSameScope || stop.SelectsOnlyModels()
}

// hasExceptions reports whether a stop exempts anyone but the dependent systems that their own stops still refuse.
func hasExceptions(s *state.State, r *state.Record) bool {
	var stopped []string
	for _, id := range r.Held {
		own := s.Correction(id)
		if own != nil && !own.EndRecorded() && own.Except == nil && len(own.Returned) == 0 {
			stopped = append(stopped, own.Scope.Orgs...)
		}
	}
	isServed := func(org string) bool { return !slices.Contains(stopped, org) }
	for _, except := range r.Except.Alternatives() {
		if len(except.Orgs) == 0 || slices.ContainsFunc(except.Orgs, isServed) {
			return true
		}
	}
	return false
}

// listServedDerivatives returns the plan's derivatives of a stop's models that gateways still serve. The caller holds mu.
func (c *Service) listServedDerivatives(s *state.State, r *state.Record) []unreached.Derivative {
	return slicesx.Filter(unreached.ListDerivatives(&r.Correction, core.Planned(s)), func(d unreached.Derivative) bool {
		m, isServed := c.registry.ModelNamesLocked().FindServedModel(d.Name)
		return isServed && c.findCoveringStop(s, r, &m) == nil
	})
}

// suggestStop returns the command that stops another model like r. It is nil if r is only for some callers.
func suggestStop(s *state.State, r *state.Record, model string) *api.Action {
	if !r.SelectsOnlyModels() {
		return nil
	}
	level := r.Params.Level
	if r.Level() > unreached.PartnerLevel { // Higher levels need a custody record.
		level = "L4"
	}
	action := words.Stop.New().Bare("model", model).Flag("level", level)
	if in := s.FindIncidentOf(r.ID); in != nil && in.Status != incident.StatusClosed {
		action = action.Flag("incident", in.ID)
	}
	return action.Flag("reason", "TEXT")
}

// addReachDoubts adds a doubt for each derivative that is still served, and for each partner that has not confirmed.
func (c *Service) addReachDoubts(s *state.State, found *Findings, r *state.Record) {
	if !c.IsActiveStop(r, unreached.DoubtLevel) || r.KeptBy != "" { // Partners were asked with the original stop.
		return
	}
	for _, d := range c.listServedDerivatives(s, r) {
		text := "Gateways still serve " + d.Name + ", which your plan lists as a derivative of " + d.Of + ". Stop it too, or set its base in the gateway configuration."
		found.Add(api.DoubtDerivativeServed, text, suggestStop(s, r, d.Name))
	}
	for _, host := range unreached.ListHosts(&r.Correction, core.Planned(s)) {
		row, isAwaited := describePartner(s, r, host)
		if isAwaited {
			text := "Partner " + row.Name + " has not confirmed that it has stopped serving " + words.Few(host.Models, maxNamedModels) + ". " + row.Says
			found.Add(api.DoubtPartnerUnconfirmed, text, row.Action)
		}
	}
}

// describePartner returns where a partner stands with a stop, and whether its confirmation is awaited.
func describePartner(s *state.State, r *state.Record, host unreached.Host) (row api.ReachRow, isAwaited bool) {
	row = api.ReachRow{Kind: api.ReachPartner, Name: host.Partner.Name, Models: host.Models, State: api.ReachUnknown}
	tasks := s.ListPartnerTasks(r, row.Name, host.Models)
	open := slicesx.FindPointer(tasks, func(t *incident.HeldTask) bool { return t.Status == incident.TaskOpen })
	dropped := slicesx.FindPointer(tasks, func(t *incident.HeldTask) bool { return t.Status == incident.TaskDropped })
	lacksTask := len(s.ListModelsWithoutTask(r, row.Name, host.Models)) > 0
	switch {
	case open != nil || lacksTask && r.Level() >= unreached.PartnerLevel:
		describeAwaitedPartner(s, r, open, &row)
		return row, true
	case lacksTask:
		row.Says = "Andon asks a partner to stop a model only for a stop at L4."
	case dropped != nil:
		row.Task = dropped.ID
		row.Says = "Task " + dropped.ID + " was dropped without the partner's confirmation."
	default:
		row.Task = tasks[len(tasks)-1].ID
		row.State = api.ReachConfirmed
		row.Says = "Task " + row.Task + " is done."
	}
	return row, false
}

// describeAwaitedPartner fills in what is missing for a partner's confirmation. task is nil if none is open.
func describeAwaitedPartner(s *state.State, r *state.Record, task *incident.HeldTask, row *api.ReachRow) {
	in := s.FindIncidentOf(r.ID)
	switch {
	case task != nil:
		row.Task = task.ID
		row.Due = task.Due
		row.Says = "When the partner confirms, complete task " + task.ID + "."
		row.Action = words.CompleteTask.On(task.Incident).Flag("change", task.ID).Flag("status", incident.TaskDone)
	case in == nil:
		row.Says = "To record the partner's confirmation, add the stop to an incident, where it gets a task."
		row.Action = words.OpenIncident.New().Operand("title", "Stop "+r.ID).Flag("correction", r.ID)
	case in.Status == incident.StatusClosed:
		row.Says = "To record the partner's confirmation, reopen incident " + in.ID + ", where it gets a task."
	default:
		row.Says = "When the partner confirms, complete its task in incident " + in.ID + "."
		row.Action = words.ShowIncident.On(in.ID)
	}
	requests := s.ListPartnerRequests(r, row.Name)
	if len(requests) == 0 && task != nil { // The task may be that of a stop which this one has replaced.
		requests = s.ListPartnerRequests(s.Correction(task.Request.Correction), row.Name)
	}
	if len(requests) == 0 {
		row.Says = "Andon has not sent it a request. " + row.Says
		if task != nil { // Completing the task must not look like the first step.
			row.Action = words.ShowIncident.On(in.ID)
		}
		return
	}
	last := requests[len(requests)-1]
	row.Notice = last.ID
	progress, hasArrived := describeRequest(last)
	row.Says = progress + " " + row.Says
	if hasArrived {
		row.State = api.ReachAsked
	}
	if last.Waits() {
		row.Action = words.ApproveNotice.On(last.ID)
	}
}

// describeRequest returns a sentence about a request to a partner, and whether one of its contacts has received it.
func describeRequest(n *notice.Notice) (text string, hasArrived bool) {
	switch {
	case n.Waits():
		return "Request " + n.ID + " is a draft that needs approval.", false
	case !n.Released():
		return "Request " + n.ID + " was withdrawn, so ask the partner yourself.", false
	case len(n.Answers) > 0 || n.Totals != nil && n.Totals.Sent+n.Totals.Answered > 0:
		return "Request " + n.ID + " was delivered.", true
	case n.Totals == nil:
		return "Request " + n.ID + " is approved, but its delivery has not finished.", false
	}
	return "Request " + n.ID + " could not be delivered, so call the partner.", false
}
