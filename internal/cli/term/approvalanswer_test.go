package term

import (
	"strings"
	"testing"
	"time"

	"andon/api"
)

func TestPrintApproved_ShowsTheResultAndItsCaveats(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change         func(*Act)
		want, unwanted string
	}{
		"another approval is missing": {func(*Act) {}, "Approved a-1 (1 of 2 approvals): lift c-1", "Requested by"},
		"nobody else can approve":     {func(a *Act) { a.CanAnswer = nil }, "too few approvers", "next:"},
		"the change is applied":       {func(a *Act) { a.State = "carried" }, "Still active: c-9", "c-2"},
		"the change has failed":       {func(a *Act) { a.State = "failed" }, "The request was closed", "Approved and applied"},
	} {
		a := &Act{
			ID: "a-1", State: "open", Says: "lift c-1", Counted: 1, CanAnswer: []string{"approver-2"},
			Changes:  []api.ActChange{{What: api.ChangeEnds, Subject: "c-1", Still: []string{"c-9"}}, {What: api.ChangeEnds, Subject: "c-2"}},
			Warnings: []api.Warning{{Detail: "No eval covers this."}}}
		a.Takes.Approvals = 2
		tc.change(a)
		var out strings.Builder
		c := &Command{Stdout: &out, Now: time.Now, Lookup: func(string) (string, bool) { return "", false }}
		c.PrintApproved(a)
		text := out.String()
		if !strings.Contains(text, tc.want) || !strings.Contains(text, "No eval covers this.") || strings.Contains(text, tc.unwanted) {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
