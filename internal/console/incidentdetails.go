package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/redact"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func incidentDetailsRoutes() []route {
	return []route{
		{"GET /incidents/{id}/details", (*visit).incidentDetails},
	}
}

// detailRowsShown is how many rows each list has on a page of an incident's details.
const detailRowsShown = 15

// incidentDetails is the page on which an incident is edited.
type incidentDetails struct {
	incidentPage
	Snapshots []api.EvidenceView
	Playbooks []offer
	Rows      detailRows
	People    []string   // names of operators
	Ask       *whomToAsk // nil if the reader can edit the incident

	NeedFields   needFields
	PlaybookPage int // the next page of playbooks, or 0 on the last

	openForm string
}

// needFields is a need-to-know list as the sharing form shows it.
type needFields struct{ Operators, Roles, Teams string }

// formatNeed writes a need-to-know list for the sharing form. Current operators appear by name, and others by ID.
func formatNeed(v *visit, need *incident.Need) (needFields, error) {
	if need == nil {
		return needFields{}, nil
	}
	list, err := fetchIfAllowed(v, ops.Call(ops.ListOperators))
	if err != nil {
		return needFields{}, err
	}
	names := slicesx.Map(need.Operators, func(id string) string {
		name := slicesx.Find(list.Operators, func(o api.NamedOperator) bool { return o.ID == id }).Name
		namesakes := slicesx.Filter(list.Operators, func(o api.NamedOperator) bool { return o.Name == name })
		if len(namesakes) != 1 || !namesakes[0].RemovedAt.IsZero() || len(separated(name)) != 1 {
			return id // The name would not lead back to this operator.
		}
		return name
	})
	return needFields{strings.Join(names, ", "), strings.Join(need.Roles, ", "), strings.Join(need.Teams, ", ")}, nil
}

// detailRows is one page of each of an incident's lists.
type detailRows struct {
	Tasks       []incident.Task
	Corrections []api.IncidentCorrection
	Snapshots   []api.EvidenceView
	Attachments []api.Attachment
	Playbooks   []offer
	Redactions  []incident.Redaction
	NextPage    int // 0 on the last page

	page int // from 0
}

// cutDetailRows returns the part of a list that is on the page, and notes whether the list continues.
func cutDetailRows[T any](rows *detailRows, all []T) []T {
	rest := all[min(len(all), rows.page*detailRowsShown):]
	if len(rest) > detailRowsShown {
		rows.NextPage = rows.page + 1
	}
	return rest[:min(len(rest), detailRowsShown)]
}

func (v *visit) incidentDetails() error { return showIncidentDetails(v, incidentForm{}) }

func showIncidentDetails(v *visit, form incidentForm) error {
	common, err := v.readIncidentPage(form)
	if err != nil {
		return err
	}
	q := v.r.URL.Query()
	d := &incidentDetails{
		incidentPage: common,
		People:       currentOperators(v),
		Ask:          v.askUnlessAllowed(ops.DescribeIncident.Spec),
		openForm:     cmp.Or(form.Act, q.Get("edit")),
	}
	d.NeedFields, err = formatNeed(v, d.Need)
	if err != nil {
		return err
	}
	evidence, err := fetch(v, ops.Call(ops.ListEvidence).With("incident", d.ID))
	if err != nil {
		return err
	}
	suggested, others, err := v.offers(&d.Incident, d.Runs)
	if err != nil {
		return err
	}
	d.Snapshots, d.Playbooks = evidence.Evidence, append(suggested, others...)
	r := &d.Rows
	if n, err := strconv.ParseUint(q.Get("page"), 10, 16); err == nil {
		r.page = int(n)
	}
	slices.Reverse(d.Tasks) // a row that was just added is on the first page
	slices.Reverse(d.Attachments)
	slices.Reverse(d.Redactions)
	r.Redactions = cutDetailRows(r, d.Redactions)
	r.Tasks, r.Corrections = cutDetailRows(r, d.Tasks), cutDetailRows(r, d.Corrections)
	r.Snapshots, r.Attachments = cutDetailRows(r, d.Snapshots), cutDetailRows(r, d.Attachments)
	playbookRows := detailRows{page: r.page} // Playbooks belong to the plan, so their card has its own link.
	r.Playbooks = cutDetailRows(&playbookRows, d.Playbooks)
	d.PlaybookPage = playbookRows.NextPage
	return v.showIncidentTab("incident-details", "details", &d.Incident, d)
}

// incidentEditor is a form behind a disclosure.
type incidentEditor struct {
	Name, Label, Path string
	Hidden            url.Values
	Open              bool
}

// Editor returns the form for one of the cases of buildIncidentRequest.
func (d *incidentDetails) Editor(act, label string) incidentEditor {
	return d.ItemEditor(act, "", label)
}

// ItemEditor is Editor for one item of a list.
func (d *incidentDetails) ItemEditor(act, item, label string) incidentEditor {
	name := words.Join("-", act, item)
	e := incidentEditor{
		Name:   name,
		Label:  label,
		Path:   kinds.Incident.Link(d.ID) + "/" + act,
		Hidden: url.Values{},
		Open:   d.openForm == name,
	}
	if act != "merge" && act != "attachments" && act != "redactions" { // these replace nothing, so the API takes no version
		e.Hidden.Set("read", strconv.FormatUint(d.Version, 10))
	}
	if item != "" {
		e.Hidden.Set("item", item)
		e.Path += "?page=" + strconv.Itoa(d.Rows.page) // a rejected form returns on the same page
	}
	return e
}

// NextStatuses returns the statuses that the incident can change to.
func (d *incidentDetails) NextStatuses() []string { return slicesx.Strings(d.Next) }

// Severities returns the severities, the worst first.
func (d *incidentDetails) Severities() []string { return slicesx.Strings(incident.Severities) }

// Harms returns the kinds of harm, after none.
func (d *incidentDetails) Harms() []string {
	return append([]string{""}, slicesx.Strings(incident.Harms)...)
}

// Certainty returns how certain a fact can be.
func (d *incidentDetails) Certainty() []string {
	return []string{incident.FactSuspected, incident.FactKnown, incident.FactRuledOut}
}

// RoleNames returns the roles in an incident.
func (d *incidentDetails) RoleNames() []string { return slicesx.Strings(incident.Roles) }

// RedactionCategories returns the grounds for a redaction.
func (d *incidentDetails) RedactionCategories() []string { return redact.Categories }

// Labels returns the TLP labels.
func (d *incidentDetails) Labels() []string { return slicesx.Strings(incident.TLPs) }

// TimeNames returns the times that can be recorded.
func (d *incidentDetails) TimeNames() []string { return incident.TimeNames }

// Closings returns the reasons for which the incident can be closed.
func (d *incidentDetails) Closings() []string {
	if d.Kind == incident.Exercise {
		return []string{incident.CloseExercise}
	}
	return slices.DeleteFunc(slices.Clone(incident.Closings), func(r string) bool { return r == incident.CloseExercise })
}
