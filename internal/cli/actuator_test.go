package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestActuators_ExitCodeFollowsTheObservedState(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const pending = `{"name":"lab","desired":"disabled","state":"enabled","pending":true}`
		for _, c := range []struct {
			listed, wait string
			code         int
		}{
			{`{"name":"lab","desired":"disabled","state":"disabled","confirmed":true}`, "30s", 0},
			{`{"name":"lab","desired":"enabled","state":"enabled","confirmed":true}`, "30s", 4},
			{pending, "200ms", 4},
			{`{"name":"lab","desired":"disabled","state":"disabled","confirmed":true,"unstopped":[{"model":"typo"}]}`, "30s", 0},
			{`{"name":"lab","desired":"disabled","state":"disabled","confirmed":true,"unstopped":[{"model":"big","served":true}]}`, "30s", 4},
		} {
			f := newFake(t).on("POST /actuators/lab/disable", 200, pending).on("GET /actuators", 200, `{"actuators":[`+c.listed+`]}`)
			f.run(t, "actuators", "disable", "lab", "--reason", "r", "--wait", c.wait).want(t, c.code, "Actuator lab")
		}
	})
}

func TestActuators_ShowPrintsDoubtsAsRows(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const listed = `{"name":"lab","assessments":{"c-1":{"verdict":"failed","doubts":[{"code":"source_bypassed","text":"It is bypassed."}]}}}`
		f := newFake(t).on("GET /actuators", 200, `{"actuators":[`+listed+`]}`)
		f.run(t, "actuators", "show", "lab").want(t, 0, "doubts\n", " It is bypassed.\n")
	})
}

func TestCases_ShowBypassInOrder(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const shown = `{"id":"t-1","status":"new","title":"bypassed","signal_count":1,
		"signals":[{"id":"s-1","by":"control","type":"traffic.bypassed","count":1}],
		"timeline":[{"type":"case.assigned","actor":"op-1","text":"assigned the case"}],
		"step":{"action":{"verb":"traffic.show"}}}`
		f := newFake(t).
			on("GET /cases/t-1", 200, shown).
			on("GET /signals/s-1", 200, `{"id":"s-1","text":"The source counted tokens."}`)
		result := f.run(t, "cases", "show", "t-1")
		rest := result.out
		for _, text := range []string{"s-1", "The source counted tokens.", "assigned the case", "open an incident", "close t-1 true_positive", "next: andon traffic"} {
			_, after, isFound := strings.Cut(rest, text)
			if !isFound {
				t.Fatalf("%q is missing or comes too early:\n%s", text, result.out)
			}
			rest = after
		}
	})
}
