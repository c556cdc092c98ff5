package history

import (
	"strings"
	"testing"

	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/paged"
	"andon/ledger"
	"andon/playbook"
)

func TestSummariesNameWhatTheyCount(t *testing.T) {
	for want, e := range map[string]ledger.Entry{
		"op-2: lift (forbidden)":     {Type: new(afteraction.Refused).Type(), Body: []byte(`{"commands":[{"by":"op-2","command":"lift","code":"forbidden"}]}`)},
		"n-1: 1 delivered, 2 failed": {Type: new(notice.Settled).Type(), Body: []byte(`{"totals":{"n-1":{"sent":1,"failed":2}}}`)},
	} {
		var l line
		if l.addDetails(state.New(), e); !strings.Contains(l.Text, want) {
			t.Errorf("%q is missing in %q", want, l.Text)
		}
	}
}

func TestAContainmentThatStaysSaysSo(t *testing.T) {
	for _, then := range []string{"stay", playbook.Lapse} {
		h := &History{state: state.New(), lines: []line{{Type: entry.TypeCreated, Text: "c-1 in force until 2026-11-21T14:00:00Z: block"}}}
		h.lines[0].about.Corrections = []string{"c-1"}
		paged.Set(&h.state.Playbook.Runs, "r-1", &playbook.Run{ID: "r-1", Gap: &playbook.Gap{Then: then, Corrections: []string{"c-1"}}})
		paged.Append(&h.state.Playbook.List, "r-1")
		if h.explainContainments(); strings.Contains(h.lines[0].Text, "r-1 is decided") == (then == playbook.Lapse) {
			t.Errorf("%s: %s", then, h.lines[0].Text)
		}
	}
}
