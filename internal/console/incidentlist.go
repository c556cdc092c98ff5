package console

import (
	"net/url"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func incidentListRoutes() []route {
	return []route{
		{"GET /incidents", (*visit).incidents},
		{"POST /incidents", postIncident},
	}
}

// incidentsData is a page of the list.
type incidentsData struct {
	api.IncidentList
	Filter *filter
	Form   incidentForm
	Ask    *whomToAsk // nil if the reader can open an incident
}

// Tab returns the label of the list's tab.
func (d *incidentsData) Tab() string { return capital(d.Filter.value("state")) }

// Harms returns the kinds of harm, after none.
func (*incidentsData) Harms() []string {
	return append([]string{""}, slicesx.Strings(incident.Harms)...)
}

func (v *visit) incidents() error { return showIncidents(v, incidentForm{}) }

func showIncidents(v *visit, form incidentForm) error {
	f := v.filtered("Search by title, model or organization", selection{Name: "state", Values: []string{"open", "closed", "all"}}, selection{Name: "severity", Values: []string{"all", "SEV-1", "SEV-2", "SEV-3", "SEV-4"}},
		selection{Name: "kind", Values: []string{"all", "incident", "exercise"}})
	q := url.Values{"limit": {"50"}, "kind": {f.value("kind")}}
	command := []string{"incidents", "list"}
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
	list, err := fetch(v, ops.Call(ops.ListIncidents).WithQuery(q))
	if err != nil {
		return err
	}
	d := &incidentsData{IncidentList: list, Filter: f, Form: form, Ask: v.askUnlessAllowed(ops.OpenIncident.Spec)}
	return v.show("incidents", "incidents", "Incidents", d)
}

// postIncident opens an incident.
func postIncident(v *visit) error {
	if err := v.r.ParseForm(); err != nil {
		return problem("invalid_field", "The form could not be read.")
	}
	f := v.r.PostForm
	x := incident.OpenSpec{Title: strings.TrimSpace(f.Get("title")), Severity: incident.Severity(f.Get("severity")), Text: strings.TrimSpace(f.Get("text"))}
	if f.Get("kind") == string(incident.Exercise) {
		x.Kind = incident.Exercise
	}
	if harm := f.Get("harm"); harm != "" {
		x.Harm = []incident.Fact{{Harm: incident.Harm(harm), Status: incident.FactSuspected}}
	}
	x.Subject.Models, x.Subject.Orgs = separated(strings.Join(f["models"], ",")), separated(f.Get("orgs"))
	x.Corrections = separated(f.Get("corrections"))
	made, err := send(v, ops.Send(ops.OpenIncident, x))
	if p := correctable(err); p != nil {
		return showIncidents(v, incidentForm{"open", f, "The incident was not opened. " + explained(p)})
	} else if err != nil {
		return err
	}
	if f.Get("back") == "summary" {
		return v.goTo(kinds.Incident.Link(made.ID))
	}
	return v.goTo(kinds.Incident.Link(made.ID) + "/investigation")
}

// separated returns the names in a field, which blanks or commas separate.
func separated(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\t' })
}
