package term

import (
	"strings"
	"testing"
	"time"
)

func TestPrintActInFull_ShowsTheDocument(t *testing.T) {
	var out strings.Builder
	c := &Command{Stdout: &out, Now: time.Now, Lookup: func(string) (string, bool) { return "", false }}
	c.PrintActInFull(t.Context(), &Act{ID: "a-1", State: "open", Subject: "f-1", Document: "# Breach\nNames leaked.\n"})
	if !strings.Contains(out.String(), "    | # Breach\n    | Names leaked.\n") {
		t.Errorf("the approver cannot read the document:\n%s", &out)
	}
}
