package control

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// TestOnlyACorrectionThatContainedIsSuggested checks the next step of an incident about one user, which was
// opened from a signal, beside a correction that belongs to no incident.
func TestOnlyACorrectionThatContainedIsSuggested(t *testing.T) {
	t.Parallel()
	const never, before, after = 0, 1, 2 // when it is lifted, as seen from the signal
	for name, tc := range map[string]struct {
		scope     string
		lifted    int
		suggested bool
	}{
		"the user":              {`"orgs":["acme"],"users":["mallory"]`, never, true},
		"the user in every org": {`"users":["mallory"]`, never, true},
		"the org":               {`"orgs":["acme"]`, never, true},
		"lifted afterwards":     {`"orgs":["acme"]`, after, true},
		"lifted before":         {`"orgs":["acme"]`, before, false},
		"another user":          {`"orgs":["acme"],"users":["alice"]`, never, false},
		"another org's user":    {`"orgs":["globex"],"users":["mallory"]`, never, false},
		"a part of the org":     {`"orgs":["acme"],"tiers":["free"]`, never, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				w := clocked(t)
				w.create(`{"kind":"access","params":{"mode":"block"},"scope":{` + tc.scope + `},"reason":"r"}`)
				lift := func(when int) {
					if w.clock.advance(time.Minute); tc.lifted == when {
						w.ok(200, "POST", "/corrections/c-1/lift", `{"reason":"r"}`, nil)
					}
					w.clock.advance(time.Minute)
				}
				lift(before)
				w.ok(201, "POST", "/signals", `{"type":"report.customer","topic":"misuse","source":"desk","title":"abuse","subject":{"orgs":["acme"],"users":["mallory"]}}`, nil)
				lift(after)
				w.open(`{"title":"abuse","cases":["t-1"],"subject":{"orgs":["acme"],"users":["mallory"]}}`)
				var v api.Incident
				w.ok(200, "GET", "/incidents/i-1", "", &v)
				want := "contain the incident: andon block user=mallory org=acme"
				if tc.suggested {
					want = "andon incidents update i-1 --correction c-1"
				}
				if !strings.Contains(v.NextStep, want) {
					t.Errorf("next step %q, want %q", v.NextStep, want)
				}
			})
		})
	}
}

func TestLinkSuggestion_LooksOnlyAtTheNewestCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		block := func(org string) {
			w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["` + org + `"]},"reason":"r"}`)
		}
		isSuggested := func() bool {
			var v api.Incident
			w.ok(200, "GET", "/incidents/i-1", "", &v)
			return strings.Contains(v.NextStep, "--correction c-1")
		}
		block("acme")
		w.open(`{"title":"abuse","subject":{"orgs":["acme"]}}`)
		for i := range 199 {
			block("globex-" + strconv.Itoa(i))
		}
		if !isSuggested() {
			t.Error("c-1 is among the newest 200 corrections, but is not suggested")
		}
		block("initech")
		if isSuggested() {
			t.Error("c-1 is suggested, so more than 200 corrections were read")
		}
	})
}
