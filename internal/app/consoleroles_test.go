package app

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestTheOverviewSaysWhatIsRestricted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("cem", "responder")
		for _, step := range []struct{ path, body, want string }{
			{"/incidents", `{"title":"Slow answers","severity":"SEV-4"}`, "Slow answers"},
			{"/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"r"}`, "Active corrections 1"},
			{"/corrections", stopOfLarge, "Model sim-large stopped"},
		} {
			in.post(step.path, step.body)
			v.opens("/").reads(step.want)
		}
	})
}

func TestAReaderWithoutTheRoleIsToldWhomToAsk(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		lead, responder := in.colleague("lead-1", "commander"), in.colleague("cem", "responder")
		in.post("/corrections", stopOfLarge)
		in.post("/decisions", `{"question":"Does the stop stay?","within":"1h","options":[{"title":"lift it","lift":["c-1"]}]}`)
		asks := func(path string, fields int) {
			t.Helper()
			count := func(v *visitor) (n int) {
				for _, e := range elements(v.opens(path).main(), "input") {
					if attr(e, "type") == "text" {
						n++
					}
				}
				return n
			}
			if got := count(responder); got != fields || count(lead) <= got {
				t.Errorf("%s has %d fields for a responder, and %d for a commander", path, got, count(lead))
			}
			responder.reads("lead-1")
		}
		responder.opens("/corrections/c-1").misses("Restore in stages").follows("See who can lift it").reads("Ask ", "lead-1")
		for _, path := range []string{"/corrections/c-1/lift", "/restore?before=c-1", "/decisions/d-1?option=1"} {
			asks(path, 0)
		}
		// A responder may prepare the stages, and send a commander the link.
		for _, button := range elements(responder.opens("/corrections/c-1/restore").reads("lead-1", "Copy link").main(), "button") {
			if label := textOf(button); !has(button, "disabled") && (strings.Contains(label, "Start") || strings.Contains(label, "Request approval")) {
				t.Errorf("a responder can press %q", label)
			}
		}
		in.colleague("bea", "viewer").opens("/corrections/c-1").misses("Restrict further").misses("Probe again")
		in.post("/restorations", `{"corrections":["c-1"],"reason":"fixed",`+slowStages+`}`)
		asks("/restorations/rs-1", 1) // the reason to restrict again
	})
}
