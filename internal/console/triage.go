package console

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// queueShown is how many cases a page of the queue has.
const queueShown = "50"

// roleLookup lets a template ask who can act, so that only readers who lack the role pay for the lookup.
type roleLookup struct{ v *visit }

// WhoMay returns the operators who have one of the roles.
func (l roleLookup) WhoMay(roles ...string) *whomToAsk { return whoMay(l.v, roles) }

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
	Rows  []triageRow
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
	list, err := get[api.TriageCaseList](v, "/cases?"+q.Encode())
	if err != nil {
		return err
	}
	d.Total = list.Total
	for _, k := range list.Cases {
		d.Rows = append(d.Rows, triageRow{k})
	}
	if list.After != "" || q.Has("order") && list.Total > len(list.Cases) {
		d.More = "/triage?" + url.Values{"show": {d.Show}, "after": {list.After}}.Encode()
	}
	tasks, err := get[api.DetectorTaskList](v, "/signals/outcomes/tasks")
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
	list, err := get[api.MuteList](v, "/mutes")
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
	if _, err := post[api.Mute](v, "/mutes/"+url.PathEscape(v.r.PathValue("id"))+"/end", api.MuteEnd{}); err != nil {
		return err
	}
	return v.goTo("/mutes")
}

// postDetectorReview ends the task about a source.
func postDetectorReview(v *visit) error {
	x := api.DetectorReview{Source: v.r.PostFormValue("source"), Type: v.r.PostFormValue("type"), Reason: strings.TrimSpace(v.r.PostFormValue("reason"))}
	_, err := post[api.DetectorTaskList](v, "/signals/outcomes/reviews", x)
	if p := correctable(err); p != nil {
		return showQueue(v, incidentForm{x.Type + " " + x.Source, v.r.PostForm, "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo("/triage")
}

// caseData is the page of one triage case.
type caseData struct {
	roleLookup
	triageRow
	Form      incidentForm
	Do        string // the form that is open
	Findings  *findings
	Active    []api.IncidentCorrection // of its incident
	Incidents []api.IncidentRow        // open ones, which it can join
	Preview   *api.MutePreview
	NoMute    string // why it cannot be muted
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

// Suggestion returns the first step in triaging a default case, or nil for any other case.
func (d *caseData) Suggestion() *nextStep {
	if d.Status != incident.CaseNew || d.Step == nil || !d.Step.Action.Is(words.ListRequests, words.ListChanges, words.FindRelated) {
		return nil
	}
	a, query := d.Step.Action, url.Values{"who": {d.Step.Action.ID}}
	if len(a.Args) == 2 { // These pages name their parameters like the flags.
		query = url.Values{strings.TrimPrefix(a.Args[0], "--"): {a.Args[1]}}
	}
	button, page := "View requests", "/requests?"
	switch a.Verb {
	case words.ListChanges:
		button, page = "View changes", "/changes?"
	case words.FindRelated:
		button, page = "Find related callers", "/related?"
	}
	return &nextStep{Says: d.Step.Says, Button: button, Path: page + query.Encode()}
}

// History returns the last entries that are not about single signals.
func (d *caseData) History() []api.TimelineEntry {
	all := slices.DeleteFunc(slices.Clone(d.Entries), func(e api.TimelineEntry) bool { return strings.HasPrefix(e.Type, "signal.") })
	return all[max(0, len(all)-20):]
}

func (v *visit) triageCase() error { return showCase(v, incidentForm{}) }

func showCase(v *visit, form incidentForm) error {
	k, err := get[api.TriageCase](v, "/cases/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &caseData{roleLookup: roleLookup{v}, triageRow: triageRow{k}, Form: form, Do: form.Act}
	if d.Do == "" {
		d.Do = v.r.URL.Query().Get("do")
	}
	search := newRelatedSearch(url.Values{"like": {k.ID}})
	if k.Incident != "" { // the reader may not be allowed to see it
		in, err := get[api.Incident](v, "/incidents/"+url.PathEscape(k.Incident))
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
	if d.Open() {
		kind := incident.Real
		if k.Exercise {
			kind = incident.Exercise
		}
		open, err := get[api.IncidentList](v, "/incidents?open=true&limit=20&kind="+string(kind))
		if err != nil {
			return err
		}
		d.Incidents = open.Incidents
	}
	if d.Do == "mute" {
		d.Preview, err = post[*api.MutePreview](v, "/mutes/preview", api.NewMute{Case: k.ID})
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
	act, f := v.r.PathValue("act"), v.r.PostForm
	next, err := actOnCase(v, v.r.PathValue("id"), act, func(name string) string { return strings.TrimSpace(f.Get(name)) })
	if p := correctable(err); p != nil {
		return showCase(v, incidentForm{act, f, "Nothing was changed. " + explained(p)})
	} else if err != nil {
		return err
	}
	return v.goTo(next)
}

// actOnCase sends the command of a form, and returns the page that shows its result.
func actOnCase(v *visit, id, act string, field func(name string) string) (next string, err error) {
	at, page := "/cases/"+url.PathEscape(id), "/triage/"+url.PathEscape(id)
	var body any
	switch act {
	case "assess":
		body = api.TriageAssessment{Severity: incident.Severity(field("severity")), Owner: field("owner"), Text: field("text")}
	case "close":
		body = api.TriageClosing{Reason: field("reason"), Text: field("text"), Of: field("of")}
	case "reopen":
		body = api.Lift{Reason: field("reason")}
	case "join":
		body, page = api.TriageJoining{Incident: field("incident")}, "/incidents/"+url.PathEscape(field("incident"))
	case "incident":
		k, err := get[api.TriageCase](v, at)
		if err != nil {
			return "", err
		}
		x := incident.OpenSpec{Title: field("title"), Severity: incident.Severity(field("severity")), Cases: []string{k.ID}}
		if k.Exercise {
			x.Kind = incident.Exercise
		}
		if harm := field("harm"); harm != "" {
			x.Harm = []incident.Fact{{Harm: incident.Harm(harm), Status: incident.FactSuspected}}
		} else {
			x.Severity = cmp.Or(x.Severity, k.Severity)
		}
		made, err := post[api.Incident](v, "/incidents", x)
		return "/incidents/" + made.ID + "/investigation", err
	case "mute":
		lasts, err := correction.ParseDuration(field("for"))
		if err != nil {
			return "", problem("invalid_field", "Choose the duration of the mute from the list.")
		}
		_, err = post[api.Mute](v, "/mutes", api.NewMute{Case: id, For: lasts, Reason: field("reason")})
		return "/mutes", err
	default:
		return "", v.missing()
	}
	_, err = post[api.TriageCase](v, at+"/"+act, body)
	return page, err
}
