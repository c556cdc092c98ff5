package alerts

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
)

// MaxAlerts is the largest number of endpoints.
const MaxAlerts = 16

// AlertFault is an error in the configuration of an endpoint.
type AlertFault struct {
	Index   int
	Field   string // url, secret, events, name
	Detail  string // never contains the secret
	Allowed []string
}

// CheckAlerts returns the errors in the configuration of endpoints.
func CheckAlerts(es []core.AlertEndpoint) (out []AlertFault) {
	if len(es) > MaxAlerts {
		out = append(out, AlertFault{MaxAlerts, "url", fmt.Sprintf("%d alert endpoints are configured, but the limit is %d", len(es), MaxAlerts), nil})
	}
	seen := map[string]bool{}
	for i := range es {
		e := &es[i]
		fail := func(field, detail string, allowed ...string) {
			out = append(out, AlertFault{i, field, detail, allowed})
		}
		if _, err := e.Address(); err != nil {
			fail("url", err.Error())
		}
		if _, err := e.Key(); err != nil {
			fail("secret", err.Error())
		}
		for _, ev := range e.Events {
			if known := append(slices.Clip(state.AlertEvents), state.AlertCorrection); !slices.Contains(known, ev) {
				fail("events", strconv.Quote(api.Short(ev))+" is not an event that Andon sends alerts for", known...)
			}
		}
		name := e.Label()
		switch {
		case seen[name]:
			fail("name", strconv.Quote(api.Short(name))+" is already the name of another alert endpoint, so choose a different name")
		case name == "" || len(name) > 64 || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || r == '/' || r == '%' || r == '?' || r == '#' }) || name == "." || name == "..":
			fail("name", "an alert endpoint's name must have 1 to 64 visible ASCII characters, without / % ? #")
		}
		seen[name] = true
	}
	return out
}

// alertClock drafts entries for alerts that no command causes.
func (c *Service) alertClock(s *state.State, early time.Time) []core.Draft {
	return slices.Concat(c.troubledPoints(s, early), c.dueGaps(s, early), c.draftStarts(s, early), c.RaisedAlarms(s), c.recordRefusedWrites())
}
