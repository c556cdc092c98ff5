package console

import (
	"net/url"
	"time"

	"andon/api"
	"andon/internal/domain/execution/stoprows"
	"andon/internal/ops"
)

func correctionListRoutes() []route {
	return []route{
		{"GET /corrections", (*visit).corrections},
	}
}

// correctionsData is a page of the list.
type correctionsData struct {
	api.CorrectionList
	Filter  *filter
	Overdue int // reminders on this page
}

// Tab returns the label of the current tab; "" if all corrections are listed.
func (d *correctionsData) Tab() string {
	return map[string]string{"in_force": "Active", "ended": "Ended"}[d.Chosen("state")]
}

// Chosen returns the value of a choice of the filter.
func (d *correctionsData) Chosen(name string) string { return d.Filter.value(name) }

func (v *visit) corrections() error {
	f := v.filtered("Search by scope, reason or operator", selection{Name: "state", Values: []string{"in_force", "ended", "all"}}, selection{Name: "kind", Values: []string{"all", "stop", "access", "use", "capability", "rate"}})
	q := url.Values{"limit": {"50"}, "order": {"newest"}, "brief": {"true"}}
	command := []string{"corrections"}
	switch f.value("state") {
	case "in_force":
		q["state"] = []string{"active", "scheduled"}
	case "ended":
		q["state"] = []string{"lifted", "expired"}
		command = append(command, "--all")
	default:
		command = append(command, "--all")
	}
	if kind := f.value("kind"); kind != "all" {
		q.Set("kind", kind)
		command = append(command, "--kind", kind)
	}
	v.search(f, q, command)
	list, err := fetch(v, ops.Call(ops.ListCorrections).WithQuery(q))
	if err != nil {
		return err
	}
	list.Corrections = stoprows.Merge(list.Corrections)
	d := correctionsData{CorrectionList: list, Filter: f}
	for i := range list.Corrections {
		if c := &list.Corrections[i]; c.CurrentStatus.Active() && past(c.ReviewBy, v.Now()) {
			d.Overdue++
		}
	}
	return v.show("corrections", "corrections", "Corrections", &d)
}

// past reports whether a time is over; no time never is.
func past(t, now time.Time) bool { return !t.IsZero() && t.Before(now) }
