package console

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
)

// How much the page of triggers shows.
const (
	shownTriggers = 100
	shownFirings  = 20
)

// triggersData is the plan's triggers, or one of them.
type triggersData struct {
	One     *triggerRow // nil: the page lists all
	Rows    []triggerRow
	More    int // triggers that are not shown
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
		t, err := get[api.Trigger](v, "/triggers/"+url.PathEscape(name))
		if err != nil {
			return err
		}
		d.One, title = &triggerRow{&t}, t.Name
		d.addFirings(&t)
		return v.show("triggers", "triggers", title, d)
	}
	list, err := get[api.TriggerList](v, "/triggers")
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
	d.More = max(len(d.Rows)-shownTriggers, 0)
	d.Rows, d.Firings = d.Rows[:len(d.Rows)-d.More], d.Firings[:min(len(d.Firings), shownFirings)]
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

// Picture draws what the trigger counted in its last window, as bars, and marks its firings.
func (t triggerRow) Picture(height int) *chart {
	values := t.Chart.Values
	c := &chart{Width: max(len(values), 1) * step, Height: height, Base: height - 1, Says: t.Counted()}
	if len(values) == 0 {
		return c
	}
	var bars strings.Builder
	most := float64(max(slices.Max(values), 1))
	for i, n := range values {
		h := int(float64(n) / most * float64(c.Base-1))
		if n > 0 {
			h = max(h, 2)
		}
		bar(&bars, i*step, c.Base-h, h)
	}
	c.Served = bars.String()
	whole := time.Duration(int64(len(values))*t.Chart.Step) * time.Second
	for i := range t.Latest {
		if f := &t.Latest[i]; !f.At.Before(t.Chart.From) && f.At.Sub(t.Chart.From) < whole {
			c.Marks = append(c.Marks, mark{X: int(float64(c.Width) * float64(f.At.Sub(t.Chart.From)) / float64(whole))})
		}
	}
	return c
}
