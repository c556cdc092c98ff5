package term

import (
	"strings"
	"testing"
	"time"

	"andon/api"
)

func TestPrintActInFull_ShowsTheDocument(t *testing.T) {
	var out strings.Builder
	c := &Command{Env: Env{Stdout: &out, Now: time.Now, Lookup: func(string) (string, bool) { return "", false }}}
	c.PrintActInFull(t.Context(), &Act{PendingAct: api.PendingAct{ID: "a-1", State: "open", Subject: "f-1", Document: "# Breach\nNames leaked.\n"}})
	if !strings.Contains(out.String(), "    | # Breach\n    | Names leaked.\n") {
		t.Errorf("the approver cannot read the document:\n%s", &out)
	}
}
