package console

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func recentChangeRoutes() []route {
	return []route{
		{"GET /changes", (*visit).recentChanges},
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
