package console

import (
	"net/url"
	"time"

	"andon/api"
)

// correctionsData is a page of the list.
type correctionsData struct {
	api.CorrectionList
	Filter  *filter
	Overdue int // reviews
}

func (v *visit) corrections() error {
	f := v.filtered("What, for whom, why or by whom", selection{Name: "state", Values: []string{"in_force", "ended", "all"}}, selection{Name: "kind", Values: []string{"all", "stop", "access", "use", "capability", "rate"}})
	q := url.Values{"limit": {"100"}, "order": {"newest"}, "brief": {"true"}}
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
	list, err := get[api.CorrectionList](v, "/corrections?"+q.Encode())
	if err != nil {
		return err
	}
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

func (d *correctionData) exercise() bool { return d.Exercise }
