package cli

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// runOnTerminal runs a command whose output is a terminal without color.
func (f *fake) runOnTerminal(t *testing.T, args ...string) result {
	t.Helper()
	lookup := func(name string) (string, bool) {
		if name == "NO_COLOR" {
			return "1", true
		}
		return at(f.URL, token)(name)
	}
	return runWith(t, term.Env{Args: args, Lookup: lookup, Terminal: true})
}

// newFakeWithBlocks returns a control plane with the verified stop c-1, and 30 later blocks that have a verdict.
func newFakeWithBlocks(t *testing.T, verdict api.Verdict) *fake {
	const (
		stop = `{"id":"c-1","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},
			"reason":"harmful","assessment":{"verdict":"verified"}}`
		block = `,{"id":"c-%d","state":"active","kind":"access","params":{"mode":"block"},"scope":{"users":["u-%d"]},
			"reason":"abuse","assessment":{"verdict":%q}}`
	)
	var blocks strings.Builder
	for i := range 30 {
		fmt.Fprintf(&blocks, block, i+2, i, verdict)
	}
	return newFake(t).on("GET /overview", 200, `{"corrections":[`+stop+blocks.String()+`]}`)
}

func TestStatus_PipeGetsEveryCorrection(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newFakeWithBlocks(t, api.VerdictVerified).run(t, "status")
		r.want(t, 0, "OPERATOR", "REASON", "sim-small", "harmful")
		if strings.Count(r.out, "\nc-") != 31 {
			t.Errorf("want 31 corrections:\n%s", r.out)
		}
	})
}

func TestStatus_PipeGetsEveryItemOnOneLine(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		long := strings.Repeat("many words ", 20) + "end"
		overview := strings.ReplaceAll(`{
		"waiting":[
			{"kind":"outage","id":"big","says":"LONG","do":"andon models"},
			{"kind":"notice","says":"first chore","chore":true},
			{"kind":"notice","says":"second chore","chore":true}],
		"outages":[{"model":"big","hints":[{"says":"read the case","action":{"verb":"case.show","id":"LONG"}}]}]}`, "LONG", long)
		r := newFake(t).on("GET /overview", 200, overview).run(t, "status")
		r.want(t, 0, "  "+long+"\n", "first chore", "second chore", ": andon cases show '"+long+"'\n")
	})
}

func TestStatus_TerminalListsAStopBeforeBlocks(t *testing.T) {
	t.Parallel()
	for _, verdict := range []api.Verdict{api.VerdictVerified, api.VerdictPending, api.VerdictDoubtful, api.VerdictFailed} {
		t.Run(string(verdict), func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				f := newFakeWithBlocks(t, verdict)
				f.runOnTerminal(t, "status").want(t, 0, "HITS\nc-1 ", "\nc-31 ", "Add --all")
				f.runOnTerminal(t, "status", "--all").want(t, 0, "REASON\nc-1 ", "\nc-2 ")
			})
		})
	}
}
