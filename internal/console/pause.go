package console

import (
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/withdrawal"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// fetchHolds returns the open holds without the steps of paused sessions, because reading those is audited.
func (v *visit) fetchHolds() (api.HoldList, error) {
	return fetch(v, ops.Call(ops.ListHolds).With("steps", ops.NoSteps))
}

// addSteps adds the steps and the detector's reason to the paused sessions among the holds that a page shows.
func (v *visit) addSteps(holds []order.Hold) error {
	var ids []string
	for _, h := range holds {
		if h.Paused && !h.Hidden {
			ids = append(ids, h.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	list, err := fetch(v, ops.Call(ops.ListHolds).With("steps", strings.Join(ids, ",")))
	if err != nil {
		return err
	}
	for _, withSteps := range list.Holds {
		i := slices.IndexFunc(holds, func(h order.Hold) bool { return h.ID == withSteps.ID })
		if i >= 0 {
			holds[i] = withSteps
		}
	}
	return nil
}

// listHoldSteps returns the steps of a paused session that the detector was asked about, or the others.
func listHoldSteps(h order.Hold, areNew bool) (steps []stepView) {
	for i, s := range h.Steps {
		if s.New == areNew {
			anchor := h.ID + "-" + strconv.Itoa(i)
			steps = append(steps, stepView{Anchor: anchor, Kind: s.Kind, Tool: s.Tool, Text: s.Text, New: s.New, Number: i + 1})
		}
	}
	return steps
}

// NewSteps returns the steps that the reader decides on.
func (h heldRow) NewSteps() []stepView { return listHoldSteps(h.Hold, true) }

// EarlierSteps returns the other steps.
func (h heldRow) EarlierSteps() []stepView { return listHoldSteps(h.Hold, false) }

// DetectorReason returns the detector's reason with its invisible characters written out.
func (h heldRow) DetectorReason() string { return words.EscapeInvisible(h.Hold.Reason) }

// Match introduces the steps.
func (h heldRow) Match() string { return api.DescribePauseMatch(&h.Hold) }

// RejectionStops reports whether a rejection also stops the session.
func (h heldRow) RejectionStops() bool { return api.RejectionStops(&h.Hold) }

// ListNewSteps returns the steps that a lift would allow with a paused session.
func (d *liftData) ListNewSteps(h order.Hold) []stepView { return listHoldSteps(h, true) }

// unlinkedStop is a stop of a model or an agent session that belongs to no incident, so that no eval gates its restoration.
type unlinkedStop struct {
	ID   string
	New  incident.OpenSpec
	Open []api.IncidentRow // the open incidents that it may be for
}

// IsWithdrawal reports whether the stop is of a model, so that an incident is the next step.
func (s *unlinkedStop) IsWithdrawal() bool { return len(s.New.Subject.Models) > 0 }

// findUnlinkedStop returns the offer to add a correction to an incident, or nil if it is no such stop or the reader
// cannot add it.
func (v *visit) findUnlinkedStop(c *api.Correction) *unlinkedStop {
	isOfAgent := c.Kind == correction.Stop && c.IsOfAgents() && c.Incident == "" && !c.CurrentStatus.Ended()
	if !isOfAgent && !withdrawal.NeedsIncident(c) {
		return nil
	}
	reader, err := v.fetchReader()
	if err != nil || !mayUse(reader, ops.OpenIncident.Spec) {
		return nil
	}
	list, _ := fetch(v, ops.Call(ops.ListIncidents).WithFlag("open", true)) // The page must work without it.
	if isOfAgent {
		title := "Agent session " + words.Shorten(c.Scope.Sessions[0], 60)
		return &unlinkedStop{ID: c.ID, New: incident.OpenSpec{Title: title}, Open: list.Incidents[:min(len(list.Incidents), 3)]}
	}
	stop := &unlinkedStop{ID: c.ID, New: withdrawal.DescribeIncident(c)}
	if in := withdrawal.FindIncident(c, list.Incidents); in != nil {
		stop.Open = []api.IncidentRow{*in}
	}
	return stop
}

// findPauses returns the holds that pause the sessions of a page. A single one is shown with its steps.
func (v *visit) findPauses(sessions []api.Agent) []heldRow {
	list, _ := v.fetchHolds() // The page must work without it.
	holds := slices.DeleteFunc(list.Holds, func(h order.Hold) bool { return !api.PausesAny(&h, sessions) })
	err := v.addSteps(holds[:min(len(holds), holdsShown)]) // The hold's own page reports an error.
	rows := v.newHeldRows(holds, incidentForm{})
	for i := range rows {
		rows[i].IsAlone = len(rows) == 1 && err == nil
	}
	return rows
}
