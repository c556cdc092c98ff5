package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/change"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func recentChangeRoutes() []route {
	return []route{
		{"GET /changes", (*visit).recentChanges},
		{"GET /changes/{id}", (*visit).recentChange},
		{"POST /changes/{id}", (*visit).recentChange},
	}
}

const changesPerPage = 40

type recentChangesData struct {
	api.RecentChanges // one page, newest first
	Total             int
	Card              *trafficCard
	Models            []api.Model
	Model, Next       string
	Command           string
}

// recentChanges shows what has changed, with a marker for each of the newest changes in the traffic chart.
func (v *visit) recentChanges() error {
	query := v.r.URL.Query()
	query.Set("since", cmp.Or(query.Get("since"), "24h"))
	v.r.URL.RawQuery = query.Encode() // The card's own default is shorter.
	from, err := strconv.Atoi(cmp.Or(query.Get("from"), "0"))
	if err != nil || from < 0 {
		return problem("invalid_query", "The parameter from must be the number of changes to skip.")
	}
	models, err := fetch(v, ops.Call(ops.ListModels))
	if err != nil {
		return err
	}
	d := &recentChangesData{Model: query.Get("model"), Models: models.Models, Command: words.Command("changes", "--since", query.Get("since"))}
	if d.Card, err = v.readTrafficCard(d.Model, nil); err != nil {
		return err
	}
	asked := url.Values{"since": {d.Card.start.Format(time.RFC3339)}}
	if d.Model != "" {
		asked.Set("model", d.Model)
		d.Card.filters = map[string]string{"model": d.Model}
		d.Command += " " + words.Quote("--model", d.Model)
	}
	d.RecentChanges, err = fetch(v, ops.Call(ops.ListChanges).WithQuery(asked))
	if err != nil {
		return err
	}
	slices.Reverse(d.Changes)
	d.Total, d.Changes = len(d.Changes), d.Changes[min(from, len(d.Changes)):]
	if len(d.Changes) > changesPerPage {
		query.Set("from", strconv.Itoa(from+changesPerPage))
		d.Changes, d.Next = d.Changes[:changesPerPage], "?"+query.Encode()
	}
	if d.Card.Chart != nil {
		var markers []chartMarker
		for i, c := range slices.Backward(d.Changes) {
			if c.Kind != api.ChangeKey { // New keys are so common that they would take all markers.
				markers = append(markers, chartMarker{ID: strconv.Itoa(i), Title: c.Says, At: c.At})
			}
		}
		d.Card.Chart.setMarkers(markers)
	}
	return v.show("changes", "changes", "Changes", d)
}

const customersPerChange = 50

type recentChangeData struct {
	api.ChangeDetail
	Title, Status, Reach  string
	UpperBoundNote        string
	Customers             []api.AffectedOrg
	OffersRollback        bool
	RequestsLink, Command string
	Lines                 excerptView
	Incident              string // for which the reader has asked for the lines
}

var changeTitles = map[string]string{
	api.ChangePrompt:     "Changed prompt",
	api.ChangeVersion:    "New model version",
	api.ChangeDeployment: "Deployment",
}

// recentChange shows a change, and who got it.
func (v *visit) recentChange() error {
	detail, err := fetch(v, ops.Call(ops.GetChange, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &recentChangeData{
		ChangeDetail:   detail,
		Title:          cmp.Or(changeTitles[detail.Kind], "Change "+detail.ID),
		Status:         change.DescribeStatus(detail.RecentChange),
		UpperBoundNote: change.UpperBoundNote,
		OffersRollback: change.OffersRollback(&detail),
		RequestsLink:   requestFilter{Since: detail.At.UTC().Format(time.RFC3339)}.link(),
		Command:        words.Command("changes", "show", detail.ID),
	}
	d.Incident = v.trimmedField("incident")
	d.Lines.auditedRead, err = readIfPressed(v, "excerpt", ops.Send(ops.ReadChangedLines, api.ChangedLinesRead{Incident: d.Incident}, detail.ID))
	if err != nil {
		return err
	}
	if reach := detail.Affected; reach != nil {
		d.Reach = change.DescribeReach(reach)
		d.Customers = reach.Orgs[:min(len(reach.Orgs), customersPerChange)]
		d.RequestsLink = requestFilter{Change: detail.ID}.link()
	}
	return v.show("recentchange", "changes", d.Title, d)
}

// findStartOfChange returns a start of the period that includes all requests of a change, or "" if it has none.
func (v *visit) findStartOfChange(id string) string {
	detail, err := fetch(v, ops.Call(ops.GetChange, id))
	if err != nil || detail.Affected == nil || detail.Affected.First.IsZero() { // The list reports an unknown change.
		return ""
	}
	return detail.Affected.First.UTC().Format(time.RFC3339)
}
