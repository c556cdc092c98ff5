package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func triageRoutes() []route {
	return []route{
		{"GET /mutes", (*visit).mutes},
		{"GET /triage", (*visit).triage},
		{"GET /triage/{id}", (*visit).triageCase},
		{"POST /triage/{id}", (*visit).triageCase},
		{"POST /triage/{id}/{act}", postCaseAct},
		{"POST /triage/reviews", postDetectorReview},
		{"POST /mutes/{id}/end", postUnmute},
	}
}

// queueShown is how many cases a page of the queue has.
const queueShown = "50"

// triageRow is a triage case with what its links need.
type triageRow struct{ api.TriageCase }

// Open reports whether the case can be assessed and closed.
func (k triageRow) Open() bool {
	return k.Status == incident.CaseNew || k.Status == incident.CaseTriaged
}

// Waits reports whether an operator has to look at the case.
func (k triageRow) Waits() bool { return k.Status == incident.CaseNew || k.Open() && k.Worse }

// Mild reports whether the case is SEV-3 or SEV-4: only those can be muted.
func (k triageRow) Mild() bool { return k.Severity == incident.Sev3 || k.Severity == incident.Sev4 }

// Mutable reports whether it makes sense to offer a mute.
func (k triageRow) Mutable() bool { return k.Mild() && k.Mute == "" && !k.Exercise && k.Key != nil }

// queueData is the triage queue.
type queueData struct {
	Rows  []queueRow
	Total int
	More  string // address of the next page
	Show  string // one of Views
	Tasks []api.DetectorTask
	Form  incidentForm // Act is the type and source of a task
}

// Views returns the parts of the queue that can be shown.
func (*queueData) Views() []string { return []string{"open", "overdue", "promoted", "closed"} }

// Command lists the same in a terminal.
func (d *queueData) Command() string {
	switch d.Show {
	case "open":
		return "andon cases list --urgent"
	case "overdue":
		return "andon cases list --overdue"
	}
	return "andon cases list --status " + d.Show
}

func (v *visit) triage() error { return showQueue(v, incidentForm{}) }

func showQueue(v *visit, form incidentForm) error {
	d := &queueData{Show: v.r.URL.Query().Get("show"), Form: form}
	q := url.Values{"limit": {queueShown}}
	switch {
	case d.Show == "overdue":
		q.Set("overdue", "true")
	case slices.Contains(d.Views(), d.Show):
		q.Set("status", d.Show)
	default:
		d.Show = "open"
		q.Set("status", d.Show)
	}
	// The most urgent open cases come first. They have no next page, so More leads to all by age.
	after, paged := v.r.URL.Query().Get("after"), v.r.URL.Query().Has("after")
	if after != "" {
		q.Set("after", after)
	} else if d.Show == "open" && !paged {
		q.Set("order", "urgent")
	}
	list, err := fetch(v, ops.Call(ops.ListCases).WithQuery(q))
	if err != nil {
		return err
	}
	d.Rows = groupOutages(list.Cases)
	d.Total = list.Total - len(list.Cases) + len(d.Rows)
	if list.After != "" || q.Has("order") && list.Total > len(list.Cases) {
		d.More = "/triage?" + url.Values{"show": {d.Show}, "after": {list.After}}.Encode()
	}
	tasks, err := fetch(v, ops.Call(ops.ListDetectorTasks))
	if err != nil {
		return err
	}
	d.Tasks = tasks.Tasks[:min(len(tasks.Tasks), 20)]
	return v.show("triage", "triage", "Triage", d)
}

// mutesData is a page of the active mutes.
type mutesData struct {
	Mutes []api.Mute
	After string // ID of the last one, if there are more
}

func (v *visit) mutes() error {
	const perPage = 50
	list, err := fetch(v, ops.Call(ops.ListMutes))
	if err != nil {
		return err
	}
	after := v.r.URL.Query().Get("after")
	d := &mutesData{Mutes: list.Mutes[1+slices.IndexFunc(list.Mutes, func(m api.Mute) bool { return m.ID == after }):]}
	if len(d.Mutes) > perPage {
		d.Mutes, d.After = d.Mutes[:perPage], d.Mutes[perPage-1].ID
	}
	return v.show("mutes", "triage", "Mutes", d)
}

// postUnmute ends a mute.
func postUnmute(v *visit) error {
	if _, err := send(v, ops.Send(ops.EndMute, api.MuteEnd{}, v.r.PathValue("id"))); err != nil {
		return err
	}
	return v.goTo("/mutes")
}

// postDetectorReview ends the task about a source.
func postDetectorReview(v *visit) error {
	x := api.DetectorReview{Source: v.r.PostFormValue("source"), Type: v.r.PostFormValue("type"), Reason: strings.TrimSpace(v.r.PostFormValue("reason"))}
	_, err := send(v, ops.Send(ops.ReviewDetector, x))
	if p := correctable(err); p != nil {
		return showQueue(v, incidentForm{x.Type + " " + x.Source, v.r.PostForm, "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo("/triage")
}

// caseData is the page of one triage case.
type caseData struct {
	triageRow
	Form      incidentForm
	Do        string // the form that is open
	Findings  *findings
	Shown     caseEvidence
	Active    []api.IncidentCorrection // of its incident
	Incidents []api.IncidentRow        // open ones, which it can join
	Held      []heldRow                // tool calls of its agents that wait for a decision
	Preview   *api.MutePreview
	NoMute    string // why it cannot be muted

	Applied      *appliedBanner        // the correction that the reader has just applied
	Next         *nextStep             // the recommended action
	Confirmation *newCorrectionPage    // set if Next is a correction that one click applies
	Failover     *upstreamFailoverForm // replaces Confirmation if several models fail over
	Ask          *whomToAsk            // set if Next is a correction that the reader may not apply
	Outdated     bool                  // the reader has confirmed an action that is no longer recommended
}

func (d *caseData) exercise() bool { return d.Exercise }

// Severities, Closings and Spans are the choices of the forms.
func (*caseData) Severities() []string { return []string{"", "SEV-1", "SEV-2", "SEV-3", "SEV-4"} }
func (*caseData) Spans() []string      { return []string{"8h", "1h", "1d", "3d", "7d"} }
func (d *caseData) Closings() []string {
	return slices.DeleteFunc(slices.Clone(incident.CaseClosings), func(reason string) bool { return reason == incident.CloseExercise && !d.Exercise })
}

// Harms returns the kinds of harm, each with the severity that it leads to.
func (*caseData) Harms() (all []choice) {
	for _, h := range incident.Harms {
		all = append(all, choice{string(h), capital(strings.ReplaceAll(string(h), "_", " ")) + " (" + string(incident.HarmOf[h]) + ")"})
	}
	return all
}

// History returns the last entries that are not about single signals.
func (d *caseData) History() []api.TimelineEntry {
	all := slices.DeleteFunc(slices.Clone(d.Entries), func(e api.TimelineEntry) bool { return strings.HasPrefix(e.Type, "signal.") })
	return all[max(0, len(all)-20):]
}

func (v *visit) triageCase() error { return showCase(v, incidentForm{}) }

func showCase(v *visit, form incidentForm) error {
	k, err := fetch(v, ops.Call(ops.GetTriageCase, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &caseData{triageRow: triageRow{k}, Form: form, Do: form.Act}
	if d.Do == "" {
		d.Do = v.r.URL.Query().Get("do")
	}
	d.Outdated = v.r.URL.Query().Has("outdated")
	d.readApplied(v)
	d.readHeldCalls(v)
	d.Shown, err = v.readCaseEvidence(&k)
	if err != nil {
		return err
	}
	if err := d.prepareStep(v); err != nil {
		return err
	}
	search := newRelatedSearch(url.Values{"like": {k.ID}})
	search.page = kinds.TriageCase.Link(k.ID)
	if k.Incident != "" { // the reader may not be allowed to see it
		in, err := fetch(v, ops.Call(ops.GetIncident, k.Incident))
		if err != nil && unanswerable(err) == nil {
			return err
		}
		d.Active = slices.DeleteFunc(in.Corrections, func(c api.IncidentCorrection) bool { return !c.Status.Active() })
		if in.ClosedAt.IsZero() {
			search.Incident = in.ID
		}
	}
	if d.Findings, err = v.investigate([]api.TriageCase{k}, search); err != nil {
		return err
	}
	d.Findings.AboutAgents = len(k.Agents) > 0
	if d.Open() {
		kind := incident.Real
		if k.Exercise {
			kind = incident.Exercise
		}
		request := ops.Call(ops.ListIncidents).With("open", "true").With("limit", "20").With("kind", string(kind))
		open, err := fetch(v, request)
		if err != nil {
			return err
		}
		d.Incidents = open.Incidents
	}
	if d.Do == "mute" {
		d.Preview, err = fetchPointer(v, ops.Send(ops.PreviewMute, api.NewMute{Case: k.ID}))
		if p := correctable(err); p != nil {
			d.NoMute = explained(p)
		} else if err != nil {
			return err
		}
	}
	return v.show("case", "triage", k.ID+" "+k.Title, d)
}

// postCaseAct does what a form of a case's page asks for.
func postCaseAct(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read. Reload the page and try again.")
	}
	act := v.r.PathValue("act")
	next, err := v.actOnCase(v.r.PathValue("id"), act)
	if p := correctable(err); p != nil {
		return showCase(v, incidentForm{act, v.r.PostForm, "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(next)
}

// actOnCase sends the command of a form, and returns the page that shows its result.
func (v *visit) actOnCase(id, act string) (next string, err error) {
	field := v.trimmedField
	next = kinds.TriageCase.Link(id)
	var request ops.Request[api.TriageCase]
	switch act {
	case "confirm":
		return v.confirmCaseStep(id)
	case "assess":
		assessment := api.TriageAssessment{
			Severity: incident.Severity(field("severity")),
			Owner:    field("owner"),
			Text:     field("text"),
		}
		request = ops.Send(ops.AssessCase, assessment, id)
	case "close":
		closing := api.TriageClosing{Reason: field("reason"), Text: field("text"), Of: field("of")}
		request = ops.Send(ops.CloseCase, closing, id)
	case "reopen":
		request = ops.Send(ops.ReopenCase, api.Lift{Reason: field("reason")}, id)
	case "join":
		request = ops.Send(ops.JoinCase, api.TriageJoining{Incident: field("incident")}, id)
		next = kinds.Incident.Link(field("incident"))
	case "incident":
		opened, err := v.openIncidentFromCase(id)
		if len(opened.Corrections) > 0 { // The investigation is already over.
			return kinds.Incident.Link(opened.ID), err
		}
		return kinds.Incident.Link(opened.ID) + "/investigation", err
	case "mute":
		return "/mutes", v.muteCase(id)
	default:
		return "", v.missing()
	}
	_, err = send(v, request)
	return next, err
}

func (v *visit) openIncidentFromCase(id string) (api.Incident, error) {
	triageCase, err := fetch(v, ops.Call(ops.GetTriageCase, id))
	if err != nil {
		return api.Incident{}, err
	}
	spec := incident.OpenSpec{
		Title:       v.trimmedField("title"),
		Severity:    incident.Severity(v.trimmedField("severity")),
		Cases:       []string{triageCase.ID},
		Corrections: v.r.PostForm["correction"],
	}
	if triageCase.Exercise {
		spec.Kind = incident.Exercise
	}
	if harm := v.trimmedField("harm"); harm != "" {
		spec.Harm = []incident.Fact{{Harm: incident.Harm(harm), Status: incident.FactSuspected}}
	} else {
		spec.Severity = cmp.Or(spec.Severity, triageCase.Severity)
	}
	return send(v, ops.Send(ops.OpenIncident, spec))
}

func (v *visit) muteCase(id string) error {
	duration, err := correction.ParseDuration(v.trimmedField("for"))
	if err != nil {
		return problem("invalid_field", "Choose the duration of the mute from the list.")
	}
	_, err = send(v, ops.Send(ops.CreateMute, api.NewMute{Case: id, For: duration, Reason: v.trimmedField("reason")}))
	return err
}
