package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
)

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

// Alarming reports whether the case waits and is severe, or has no severity.
func (k triageRow) Alarming() bool { return k.Waits() && !k.Exercise && !k.Mild() }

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
	Mutes []api.Mute
	Tasks []api.DetectorTask
	Wrong string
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

func (v *visit) triage() error { return showQueue(v, "") }

func showQueue(v *visit, wrong string) error {
	d := &queueData{Show: v.r.URL.Query().Get("show"), Wrong: wrong}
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
	mutes, err := get[api.MuteList](v, "/mutes")
	if err != nil {
		return err
	}
	tasks, err := get[api.DetectorTaskList](v, "/signals/outcomes/tasks")
	if err != nil {
		return err
	}
	d.Mutes, d.Tasks = mutes.Mutes, tasks.Tasks[:min(len(tasks.Tasks), 20)]
	return v.show("triage", "triage", "Triage", d)
}

// postUnmute ends a mute.
func postUnmute(v *visit) error {
	if _, err := post[api.Mute](v, "/mutes/"+url.PathEscape(v.r.PathValue("id"))+"/end", api.MuteEnd{}); err != nil {
		return err
	}
	return v.goTo("/triage")
}

// postDetectorReview ends the task about a source.
func postDetectorReview(v *visit) error {
	x := api.DetectorReview{Source: v.r.PostFormValue("source"), Type: v.r.PostFormValue("type"), Reason: strings.TrimSpace(v.r.PostFormValue("reason"))}
	_, err := post[api.DetectorTaskList](v, "/signals/outcomes/reviews", x)
	if p := correctable(err); p != nil {
		return showQueue(v, "Nothing was changed: "+explained(p))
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
	Newest    *api.Signal
	InForce   []api.IncidentCorrection // of its incident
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

// Latest returns the signals that the page lists.
func (d *caseData) Latest() []api.Signal { return d.Signals[:min(len(d.Signals), 20)] }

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
	d := &caseData{triageRow: triageRow{k}, Form: form, Do: form.Act}
	if d.Do == "" {
		d.Do = v.r.URL.Query().Get("do")
	}
	if k.LastSignal != "" {
		if d.Newest, err = get[*api.Signal](v, "/signals/"+url.PathEscape(k.LastSignal)); err != nil {
			return err
		}
	}
	if d.InForce, _, err = inForceFor(v, k.Incident); err != nil {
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
		return problem("invalid_field", "the form could not be read")
	}
	act, f := v.r.PathValue("act"), v.r.PostForm
	next, err := actOnCase(v, v.r.PathValue("id"), act, func(name string) string { return strings.TrimSpace(f.Get(name)) })
	if p := correctable(err); p != nil {
		return showCase(v, incidentForm{act, f, "Nothing was changed: " + explained(p)})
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
		made, err := post[api.Incident](v, "/incidents", x)
		return "/incidents/" + made.ID, err
	case "mute":
		lasts, err := correction.ParseDuration(field("for"))
		if err != nil {
			return "", problem("invalid_field", "for: "+err.Error())
		}
		_, err = post[api.Mute](v, "/mutes", api.NewMute{Case: id, For: lasts, Reason: field("reason")})
		return "/triage#mutes", err
	default:
		return "", v.missing()
	}
	_, err = post[api.TriageCase](v, at+"/"+act, body)
	return page, err
}
