package cli

import (
	"os"
	"strings"
	"testing"
	"time"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// TestWhatPeopleTypeAtNight runs commands as people write them on a real control plane.
func TestWhatPeopleTypeAtNight(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		ann := func(args ...string) result {
			t.Helper()
			return runWith(t, term.Env{Args: args, Lookup: at("http://"+r.c.Addr(), r.tokens["ann"]), Now: r.now})
		}
		ann("incidents", "create", "odd answers").want(t, 0)
		ann("incidents", "note", "i-1", "the provider called", "--at", r.now().Add(-2*time.Hour).Format("2006-01-02 15:04")).want(t, 0)
		ann("incidents", "note", "i-1", "it is over", "--at", "tomorrow 12:00").want(t, 2, "in the future")
		ann("incidents", "note", "i-1", "x", "--at", "soon").want(t, 2, `--at "soon" as a time`, `"yesterday 12:00"`)
		out := ann("incidents", "timeline", "i-1").out
		if called, opened := strings.Index(out, "the provider called"), strings.Index(out, "odd answers"); called < 0 || called > opened {
			t.Errorf("a note about an earlier time stands at the wrong place:\n%s", out)
		}
		ann("incidents", "time", "i-1", "started", "2h ago").want(t, 0)
		ann("incidents", "time", "i-1", "started_at", "yesterday").want(t, 0)
		ann("incidents", "show", "i-1").want(t, 0, "Started      "+r.now().AddDate(0, 0, -1).Format("2006-01-02")+"\n")
		if bad := ann("incidents", "time", "i-1", "started_at", "soonish"); strings.Contains(bad.err, "2006") || strings.Contains(bad.err, "Z07") {
			t.Errorf("Go's time pattern is shown: %s", bad.err)
		} else {
			bad.want(t, 2, `"soonish" is not a valid time`, "yesterday 18:40")
		}
		ann("ledger", "log").want(t, 0, "i-1", "the provider called")
		ann("incidents", "severity", "i-1", "--harm", "money:suspected").want(t, 2, `"money" is not a known kind of harm`, "try: --harm serious_property:suspected")
		ann("incidents", "severity", "i-1", "--harm", "Serious-Property:suspected").want(t, 0, "SEV-2")
		ann("incidents", "decisions", "create", "--threat", "tool_misuse", "--model", "sim-large", "--within", "1m").want(t, 0, "d-1  OPEN")
		ann("incidents", "task", "i-1", "look", "--owner", "an").want(t, 2, `There is no operator "an"`)
		ann("incidents", "task", "i-1", "look", "--owner", "amn").want(t, 2, "Did you mean ann?")
		ann("signals", "send", "t", "--type", "anything", "--source", "s").want(t, 0)
	})
}

// TestASignalOfAnUnknownTypeIsSaid checks the types that the plan names.
func TestASignalOfAnUnknownTypeIsSaid(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		t.Chdir(t.TempDir())
		r.as("ann", "operators", "create", "bea", "--role", "commander,administrator").want(t, 0)
		r.as("ann", "plan", "init", "plan").want(t, 0)
		r.as("ann", "plan", "apply", "plan", "--reason", "r").want(t, 0)
		p, err := plan.Load(os.DirFS("plan"))
		if err != nil {
			t.Fatal(err)
		}
		known := p.Threats[0].Indicators[0].Signal
		if out := r.as("ann", "signals", "send", "t", "--type", known, "--source", "s").out; strings.Contains(out, "warning") {
			t.Errorf("%s: %s", known, out)
		}
		r.as("ann", "signals", "send", "t", "--type", known+"s", "--source", "s").want(t, 0, "warning: ...no threat or trigger", "Did you mean \""+known+"\"?")
		r.as("ann", "signals", "send", "t", "--type", "zzz", "--source", "s").want(t, 0, "warning:", "uses these types", known)
	})
}
