package cli

import "testing"

func TestActuators_ExitCodeFollowsTheObservedState(t *testing.T) {
	t.Parallel()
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
}

func TestActuators_ShowPrintsDoubtsAsRows(t *testing.T) {
	t.Parallel()
	const listed = `{"name":"lab","assessments":{"c-1":{"verdict":"failed","doubts":[{"code":"source_bypassed","text":"It is bypassed."}]}}}`
	f := newFake(t).on("GET /actuators", 200, `{"actuators":[`+listed+`]}`)
	f.run(t, "actuators", "show", "lab").want(t, 0, "doubts\n", " It is bypassed.\n")
}
