package transcripts

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// makeCalls returns one call for each text, which reads "REQUEST ORIGIN COMMAND".
func makeCalls(texts ...string) callList {
	return listCalls(slicesx.Map(texts, func(text string) order.TranscriptStep {
		parts := strings.SplitN(text, " ", 3)
		arguments := fmt.Sprintf(`{"command":%q}`, parts[2])
		return order.TranscriptStep{Request: parts[0], Origin: order.StepOrigin(parts[1]), Kind: "tool_call", Tool: "bash", Text: arguments}
	}))
}

func TestMarkReported_SelectsOnlyWhatTheGatewayMatched(t *testing.T) {
	t.Parallel()
	const rule = "terraform destroy"
	for name, test := range map[string]struct {
		calls  callList
		report CallReport
		want   string
	}{
		"parallel calls and history": {
			makeCalls("r history terraform destroy old", "r response ls", "r response terraform destroy", "s response terraform destroy later"),
			CallReport{Request: "r", Rule: rule, Count: 1}, "terraform destroy",
		},
		"a rule that needs the working folder": {makeCalls("q hook ls", "r hook rm -r data"), CallReport{Request: "r", Rule: rule}, "rm -r data"},
		"no certain match":                     {makeCalls("r response ls", "r response pwd"), CallReport{Request: "r", Rule: rule}, ""},
		"a loop of two beside other calls": {
			makeCalls("n response id", "o response ls", "p response pwd", "q response ls", "r response pwd", "r response env"),
			CallReport{Request: "r", Cycle: 2}, "ls,pwd",
		},
	} {
		test.calls.markReported(test.report)
		got := strings.Join(slicesx.Map(test.calls.viewMarked(), func(c api.MatchedCall) string { return c.Text }), ",")
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestFindProxied_LeadsFromAHookToTheResponse(t *testing.T) {
	t.Parallel()
	calls := makeCalls("p response ls", "q response ls", "r response pwd")
	if got := calls.findProxied(makeCalls("h hook ls")); got != "q" {
		t.Errorf("got request %q, want q", got)
	}
}

func TestViewCall_PaddingDoesNotHideTheMatch(t *testing.T) {
	t.Parallel()
	calls := makeCalls("r response echo " + strings.Repeat("x", maxCallBytes) + "; terraform destroy -target=heron")
	calls.markReported(CallReport{Request: "r", Rule: "terraform destroy"})
	view := calls.viewMarked()[0]
	if len(view.Text) != maxCallBytes || view.Omitted == 0 || !strings.Contains(view.Matched, "heron") {
		t.Errorf("got %d bytes, %d omitted, and the match %q", len(view.Text), view.Omitted, view.Matched)
	}
}
