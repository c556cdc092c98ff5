package cli

import (
	"strings"
	"testing"
	"time"

	"andon/internal/cli/term"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/testx/bubble"
)

// makeOldEnoughToMute acts as if a source had first sent a type of signal eight days ago.
func (r *real) makeOldEnoughToMute(signalType, source string) {
	r.t.Helper()
	_, err := r.c.Execute(r.t.Context(), core.System, func(_ *state.State, now time.Time) ([]core.Draft, error) {
		r.c.Update(func(s *state.State) {
			s.Triage().RecordArrival(now.AddDate(0, 0, -8), triage.Kind{Source: source, Type: signalType}, nil)
		})
		return nil, nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

func TestTriageByCommands(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		ann := func(args ...string) result { t.Helper(); return r.as("ann", args...) }
		noise := []string{"signals", "send", "answers drift", "--type", "drift", "--source", "monitor", "--severity", "SEV-4"}
		ann(append(noise, "--observed", "8d ago", "--count", "2500")...).want(t, 0, "case t-1", "after it was observed")
		ann("signals", "send", "keys leak", "--type", "report.customer", "--source", "desk", "--group", "leak", "--severity", "SEV-2").want(t, 0, "case t-2")
		ann("cases", "show", "t-1").want(t, 0, "drift from monitor", "2,500")
		ann(noise...).want(t, 0, "case t-1")
		if out := ann("cases", "list", "--urgent").out; !strings.Contains(out, "group leak") || strings.Index(out, "t-2") > strings.Index(out, "t-1") {
			t.Errorf("SEV-2 comes before SEV-4:\n%s", out)
		}

		ann("cases", "mutes", "create", "t-1", "--for", "1h", "--reason", "r").want(t, 2, "cannot be muted during its first week")
		r.makeOldEnoughToMute("drift", "monitor")
		ann("cases", "mutes", "create", "t-2", "--for", "1h", "--reason", "r").want(t, 2, "cannot be muted", "andon cases assess t-2")
		ann("cases", "mutes", "create", "t-1", "--reason", "r").want(t, 2, "Use --for")
		ann("cases", "mutes", "create", "t-1", "--for", "8d", "--reason", "r").want(t, 2, "up to 7d")
		ann("cases", "mutes", "create", "1", "--preview").want(t, 0, "would have suppressed", "t-1", "\nThis is a preview. Nothing was muted")
		asked := runWith(t, term.Env{Args: []string{"cases", "mutes", "create", "t-1", "--for", "1h", "--reason", "r"}, Lookup: at("http://"+r.c.Addr(), r.tokens["ann"]), Now: r.now, Stdin: strings.NewReader("n\n"), Interactive: true})
		if asked.want(t, 1); !strings.Contains(asked.err, "would have suppressed") {
			t.Errorf("the question has no preview: %s", asked.err)
		}
		ann("cases", "mutes").want(t, 0, "No alerts are muted")
		ann("cases", "mutes", "create", "--type", "drift", "--source", "monitor", "--for", "1h", "--reason", "being fixed").want(t, 0, "would have suppressed", "undo: andon cases mutes delete m-1")
		ann("status").want(t, 0, "m-1 silences...drift from monitor")
		ann("cases", "mutes", "show", "1").want(t, 0, "ACTIVE", "being fixed")
		ann("cases", "show", "t-1").want(t, 0, "m-1")
		ann("cases", "mutes", "delete", "m-1").want(t, 0, "was deleted")
		ann("cases", "mutes", "list", "--all", "-o", "json").want(t, 0, `"lifted"`)

		ann("cases", "close", "t-1", "benign").want(t, 0)
		if open, all := ann("cases", "list").out, ann("cases", "list", "--all").out; strings.Contains(open, "t-1 ") || !strings.Contains(all, "t-1 ") {
			t.Errorf("only --all lists a closed case:\n%s\n%s", open, all)
		}
		ann("signals", "outcomes").want(t, 0, "0 of 1")
		ann("signals", "reviewed", "--source", "monitor", "--type", "drift", "--reason", "r").want(t, 1, "no open review task")
	})
}
