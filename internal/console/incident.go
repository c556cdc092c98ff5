package console

import (
	"net/url"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// timelineShown is how many entries of a timeline the incident's page has.
const timelineShown = 50

// reportsShown is how many triage cases it has.
const reportsShown = 10

// incidentData is an incident with what belongs to it.
type incidentData struct {
	api.Incident
	Timeline    api.TimelinePage
	Decisions   []*decisionData    // open ones
	Decided     []api.DecisionLine // the newest first
	Runs        []*runData
	Proposed    []offer          // playbooks that a trigger or the plan proposes
	Playbooks   []offer          // the others
	Reports     []api.TriageCase // the latest, with their signals
	More        []string         // ids of earlier ones
	Sealed      []api.EvidenceView
	Evaluations []api.EvaluationView
	Held        []api.Notice // those that wait for their release
	People      []string     // names of operators
	Form        incidentForm
}

func (d *incidentData) exercise() bool { return d.Kind == incident.Exercise }

func (d *incidentData) viewing() string { return d.ID }

// Others returns who else has the incident open.
func (d *incidentData) Others(me string) []string {
	return slices.DeleteFunc(slices.Clone(d.Viewers), func(id string) bool { return id == me })
}

func (v *visit) incident() error { return showIncident(v, incidentForm{}) }

func showIncident(v *visit, form incidentForm) error {
	id := url.PathEscape(v.r.PathValue("id"))
	i, err := get[api.Incident](v, "/incidents/"+id)
	if err != nil {
		return err
	}
	d := &incidentData{Incident: i, Form: form}
	before := uint64(1 << 63)
	if n, err := strconv.ParseUint(v.r.URL.Query().Get("before"), 10, 63); err == nil {
		before = n
	}
	if d.Timeline, err = get[api.TimelinePage](v, "/incidents/"+id+"/timeline?limit="+strconv.Itoa(timelineShown)+"&before="+strconv.FormatUint(before, 10)); err != nil {
		return err
	}
	slices.Reverse(d.Timeline.Entries) // the newest first
	if d.Decisions, d.Decided, err = decisionsOf(v, i.ID); err != nil {
		return err
	}
	if d.Runs, err = runsOf(v, i.ID); err != nil {
		return err
	}
	last := max(0, len(i.Cases)-reportsShown)
	d.More = i.Cases[:last]
	for _, k := range i.Cases[last:] {
		report, err := get[api.TriageCase](v, "/cases/"+url.PathEscape(k))
		if err != nil {
			return err
		}
		d.Reports = append(d.Reports, report)
	}
	sealed, err := get[api.EvidenceList](v, "/evidence?incident="+id)
	if err != nil {
		return err
	}
	d.Sealed = sealed.Evidence
	cases, err := get[api.EvaluationList](v, "/evaluations?limit=500&incident="+id)
	if err != nil {
		return err
	}
	d.Evaluations = cases.Evaluations
	held, err := get[api.NoticeList](v, "/notices?waiting=true&limit=10&incident="+id)
	if err != nil {
		return err
	}
	d.Held = held.Notices
	if !i.ClosedAt.IsZero() {
		return v.show("incident", "incidents", i.Title, d)
	}
	if d.Proposed, d.Playbooks, err = v.offers(&i, d.Runs); err != nil {
		return err
	}
	d.People = currentOperators(v)
	return v.show("incident", "incidents", i.Title, d)
}

// stage is a status that an incident passes.
type stage struct {
	Status incident.Status
	At     time.Time // zero: not recorded, or not reached yet
	Now    bool
}

// Track returns the usual way of an incident, with the time of each status that is recorded.
func (d *incidentData) Track() []stage {
	at := map[incident.Status]time.Time{incident.StatusOpen: d.OpenedAt, incident.StatusClosed: d.ClosedAt}
	for _, t := range d.Times {
		last := t.Last()
		switch t.Name {
		case "contained_at":
			at[incident.StatusContained] = last.Value
		case "resolved_at":
			at[incident.StatusResolved] = last.Value
		}
	}
	first := incident.StatusOpen
	if d.Status == incident.StatusReopened {
		first = d.Status
	}
	var out []stage
	for _, s := range []incident.Status{first, incident.StatusInvestigating, incident.StatusContained, incident.StatusRecovering, incident.StatusResolved, incident.StatusClosed} {
		out = append(out, stage{s, at[s], s == d.Status})
	}
	return out
}

// Holders returns the roles that are held now.
func (d *incidentData) Holders() []incident.RoleHeld {
	return slices.DeleteFunc(slices.Clone(d.Roles), func(r incident.RoleHeld) bool { return !r.Until.IsZero() })
}

// Stands reports whether a correction of the incident is in force or scheduled.
func (d *incidentData) Stands() bool {
	return slices.ContainsFunc(d.Corrections, func(c api.IncidentCorrection) bool { return !c.Status.Ended() })
}

// What the forms offer.

// Severities returns the severities, the worst first.
func (d *incidentData) Severities() []string { return slicesx.Strings(incident.Severities) }

// Harms returns the kinds of harm, after none.
func (d *incidentData) Harms() []string {
	return append([]string{""}, slicesx.Strings(incident.Harms)...)
}

// Certainty returns how certain a fact can be.
func (d *incidentData) Certainty() []string {
	return []string{incident.FactSuspected, incident.FactKnown, incident.FactRuledOut}
}

// RoleNames returns the roles in an incident.
func (d *incidentData) RoleNames() []string { return slicesx.Strings(incident.Roles) }

// Labels returns the labels that say how far it may be passed on.
func (d *incidentData) Labels() []string { return slicesx.Strings(incident.TLPs) }

// TimeNames returns the times that can be recorded.
func (d *incidentData) TimeNames() []string { return incident.TimeNames }

// Closings returns the reasons for which it can be closed.
func (d *incidentData) Closings() []string {
	if d.exercise() {
		return []string{incident.CloseExercise}
	}
	return slices.DeleteFunc(slices.Clone(incident.Closings), func(r string) bool { return r == incident.CloseExercise })
}
