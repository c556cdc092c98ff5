package verdict_test

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/words"
)

func TestACorrectionInShadowModeIsNotCalledEffective(t *testing.T) {
	for _, c := range []verdict.Change{
		{Correction: "c-5", State: verdict.Effective, Why: "on 1 of 1 gateway, in shadow mode", Shadow: true},
		{Correction: "c-5", State: verdict.Effective, Why: "on 1 of 1 gateway; it is in shadow mode, and restricts nothing"}, // of f3384aa4
	} {
		if got := c.Text(); strings.Contains(got, "effective") || !strings.Contains(got, "shadow mode") {
			t.Error(got)
		}
	}
}

func TestSessionFilter_NamesItsFailedDetector(t *testing.T) {
	const cause = "detector reviewer failed, so the filter refuses every tool call"
	want := probe.Want{Correction: "c-4", Detector: "reviewer"}
	refused := call.Answer{Status: 503, Corrections: []string{"c-4"}, Found: []string{"c-4" + call.ReviewFailed}}
	outcome := want.Judge("", []call.Answer{refused}, 0, 0)
	if outcome.Text != cause {
		t.Errorf("the outcome is %+v", outcome)
	}
	filter := &correction.Filter{Detector: "reviewer", In: []string{correction.InSession}}
	step := verdict.Next(&correction.Correction{ID: "c-4", Params: correction.Params{Filter: filter}}, outcome.State, "")
	if !strings.Contains(step.Says, cause) || step.Action.Is(words.Probe) {
		t.Errorf("the next step is %+v", step)
	}
}
