package console

import (
	"net/http"
	"net/url"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

// closedShown is how many closed incidents the list of open ones ends with.
const closedShown = 5

// incidentsData is a page of the list.
type incidentsData struct {
	api.IncidentList
	Filter *filter
	Closed *api.IncidentList // the last closed ones, below the open ones
	Form   incidentForm
}

func (v *visit) incidents() error { return showIncidents(v, incidentForm{}) }

func showIncidents(v *visit, form incidentForm) error {
	f := v.filtered("Title, model or org", selection{Name: "state", Values: []string{"open", "closed", "all"}}, selection{Name: "severity", Values: []string{"all", "SEV-1", "SEV-2", "SEV-3", "SEV-4"}},
		selection{Name: "kind", Values: []string{"all", "incident", "exercise"}})
	q := url.Values{"limit": {"50"}, "kind": {f.value("kind")}}
	command := []string{"incident", "ls"}
	switch f.value("state") {
	case "open":
		q.Set("open", "true")
	case "closed":
		q.Set("open", "false")
		command = append(command, "--status", "closed")
	default:
		command = append(command, "--all")
	}
	if f.value("kind") != "incident" {
		command = append(command, "--exercises")
	}
	if s := f.value("severity"); s != "all" {
		q.Set("severity", s)
		command = append(command, "--severity", s)
	}
	v.search(f, q, command)
	list, err := get[api.IncidentList](v, "/incidents?"+q.Encode())
	if err != nil {
		return err
	}
	d := &incidentsData{IncidentList: list, Filter: f, Form: form}
	if f.Plain() && q.Get("after") == "" {
		closed, err := get[api.IncidentList](v, "/incidents?kind=all&open=false&limit="+number(closedShown))
		if err != nil {
			return err
		}
		d.Closed = &closed
	}
	return v.show("incidents", "incidents", "Incidents", d)
}

// postIncident opens an incident.
func postIncident(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "the form could not be read")
	}
	f := v.r.PostForm
	x := incident.OpenSpec{Title: strings.TrimSpace(f.Get("title")), Severity: incident.Severity(f.Get("severity")), Text: strings.TrimSpace(f.Get("text"))}
	if f.Get("kind") == string(incident.Exercise) {
		x.Kind = incident.Exercise
	}
	if harm := f.Get("harm"); harm != "" {
		x.Harm = []incident.Fact{{Harm: incident.Harm(harm), Status: incident.FactSuspected}}
	}
	x.Subject.Models, x.Subject.Orgs = separated(f.Get("models")), separated(f.Get("orgs"))
	made, err := post[api.Incident](v, "/incidents", x)
	if p := correctable(err); p != nil {
		return showIncidents(v, incidentForm{"open", f, "Nothing was opened: " + explained(p)})
	} else if err != nil {
		return err
	}
	http.Redirect(v.w, v.r, "/incidents/"+made.ID, http.StatusSeeOther)
	return nil
}

// separated returns the names in a field, which blanks or commas separate.
func separated(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
}
