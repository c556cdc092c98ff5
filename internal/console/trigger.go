package console

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func triggerRoutes() []route {
	return []route{
		{"GET /triggers", (*visit).triggers},
	}
}

// shownFirings is how many firings the page lists.
const shownFirings = 20

// triggersData is the plan's triggers, or one of them.
type triggersData struct {
	One *triggerRow // nil: the page lists all
	searchedRows[triggerRow]
	Reached int
	Firings []firingRow // newest first
}

type triggerRow struct{ *api.Trigger }

type firingRow struct {
	*api.TriggerFiring
	Trigger string
}

func (v *visit) triggers() error {
	d, title := &triggersData{}, "Triggers"
	if name := v.r.URL.Query().Get("name"); name != "" {
		t, err := fetch(v, ops.Call(ops.GetTrigger, name))
		if err != nil {
			return err
		}
		d.One, title = &triggerRow{&t}, t.Name
		d.addFirings(&t)
		return v.show("triggers", "triggers", title, d)
	}
	list, err := fetch(v, ops.Call(ops.ListTriggers))
	if err != nil {
		return err
	}
	for i := range list.Triggers {
		t := &list.Triggers[i]
		if d.Rows = append(d.Rows, triggerRow{t}); t.State == api.TriggerReached {
			d.Reached++
		}
		d.addFirings(t)
	}
	slices.SortStableFunc(d.Rows, func(a, b triggerRow) int { return b.urgency() - a.urgency() })
	slices.SortStableFunc(d.Firings, func(a, b firingRow) int { return b.Times.Fired.Compare(a.Times.Fired) })
	d.searchedRows = searchRows(v, "/triggers", "Trigger", d.Rows, func(t triggerRow) string { return t.Name })
	d.Firings = d.Firings[:min(len(d.Firings), shownFirings)]
	return v.show("triggers", "triggers", title, d)
}

func (d *triggersData) addFirings(t *api.Trigger) {
	for i := range t.Latest {
		d.Firings = append(d.Firings, firingRow{&t.Latest[i], t.Name})
	}
}

// urgency is 2 for a trigger that is reached, 1 for one that does not work as planned, and else 0.
func (t triggerRow) urgency() int {
	switch t.State {
	case api.TriggerReached:
		return 2
	case api.TriggerFull, api.TriggerGap, api.TriggerProposes:
		return 1
	}
	return min(len(t.Flaws), 1)
}

// Warns reports whether the trigger does not work as planned.
func (t triggerRow) Warns() bool { return t.urgency() == 1 }

// Picture draws what the trigger counted in its last window, and marks its firings. It returns nil if there are no figures.
func (t triggerRow) Picture() *timeChart {
	if len(t.Chart.Values) == 0 {
		return nil
	}
	series := chartSeries{Label: "Count"}
	for _, n := range t.Chart.Values {
		series.Values = append(series.Values, float64(n))
	}
	chart := newLineChart(capital(t.Counted()), t.Chart.From, time.Duration(t.Chart.Step)*time.Second, abbreviateCount, nil, series)
	chart.setMarkers(slicesx.Map(t.Latest, func(f api.TriggerFiring) chartMarker { return chartMarker{Title: "Fired", At: f.At} }))
	return chart
}
