package cli

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

func TestHoldsMarkTheMatch(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /holds", 200, `{"holds":[{"id":"h-1","correction":"c-3","excerpt":"one\ntwo zebra\nthree","match_from":8,"match_to":13},
		{"id":"h-2","correction":"c-4","excerpt":"short","match_from":2,"match_to":99}]}`)
		f.run(t, "approvals", "held").wantGolden(t, 0, "| one\n", "| three\n", `c-3 matched "zebra"`, "| short\n")
	})
}

const heldDrop = `{"holds":[{"id":"h-1","correction":"c-3","gateway":"gw-1","tool":"db","excerpt":"db DROP TABLE herons","arguments":"DROP TABLE herons"},
	{"id":"h-2","correction":"c-4","excerpt":"another filter"}]}`

func TestHolds_DecisionSaysWhenItIsUnconfirmed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const status = `{"id":"h-1","gateway":"gw-1","request_id":"r-1","decision":"allowed","decided_by":"ann"`
		decide := func(outcome string) result {
			f := newFake(t).on("POST /holds/h-1/release", 204, "").on("GET /holds/h-1", 200, status+`}`).on("GET /holds/h-1", 200, status+outcome+`}`)
			wait := "30s"
			if outcome == "" {
				wait = "20ms"
			}
			return f.run(t, "approvals", "held", "allow", "h-1", "--reason", "r", "--wait", wait)
		}
		decide(`,"outcome":"allowed"`).want(t, 0, "Allowed held request h-1", "decide again")
		decide(``).want(t, 4, "unconfirmed", "gw-1")
		decide(`,"outcome":"timed_out"`).want(t, 4, "was refused")
	})
}

func TestHolds_RejectingAPauseSaysHowToLiftItsStopAndAddItToAnIncident(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /holds/h-1/reject", 204, "").
			on("GET /holds/h-1", 200, `{"id":"h-1","paused":true,"stop":"c-4","decision":"rejected","decided_by":"ann","outcome":"rejected"}`).
			on("GET /corrections/c-4", 200, `{"id":"c-4","kind":"stop","scope":{"sessions":["run-17"]}}`).
			on("GET /incidents", 200, `{"incidents":[{"id":"i-2","title":"Deleted files"}]}`)
		f.run(t, "approvals", "held", "reject", "h-1").want(t, 0, "c-4 stops the session", "undo: andon lift c-4",
			"andon incidents update i-2 --correction c-4", "andon incidents create 'Agent session run-17' --correction c-4")
	})
}

func TestHolds_LiftNamesThemAndAsks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		lift := func(answer string, flags ...string) (*fake, result) {
			f := newFake(t).on("GET /holds", 200, heldDrop).on("POST /corrections/c-3/lift", 403, `{"code":"forbidden","status":403,"detail":"no"}`)
			args := append([]string{"lift", "c-3", "--reason", "r"}, flags...)
			return f, runWith(t, term.Env{Args: args, Lookup: at(f.URL, token), Stdin: strings.NewReader(answer), Interactive: answer != ""})
		}
		f, r := lift("n\n")
		r.want(t, 1, "DROP TABLE herons", "refuses 1 held request", "--release-held", "Canceled")
		if len(f.sent("POST /corrections/c-3/lift")) > 0 || strings.Contains(r.out, "another filter") {
			t.Error(r.out)
		}
		f, _ = lift("")
		if body := f.sent("POST /corrections/c-3/lift")[0].body; body["release_held"] != nil {
			t.Error(body)
		}
		f, _ = lift("y\n", "--release-held")
		if body := f.sent("POST /corrections/c-3/lift")[0].body; body["release_held"] != true || fmt.Sprint(body["held"]) != "[h-1]" {
			t.Error(body)
		}
	})
}

func TestHolds_LiftSaysThatPausedSessionsContinue(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /holds", 200, `{"holds":[{"id":"h-1","correction":"c-3","paused":true,"session":"run-1","org":"acme"}]}`)
		r := runWith(t, term.Env{Args: []string{"lift", "c-3", "--reason", "r"}, Lookup: at(f.URL, token), Stdin: strings.NewReader("n\n"), Interactive: true})
		r.want(t, 1, "1 paused agent session will continue", "andon stop --session run-1 --org acme", "Canceled")
		if strings.Contains(r.out, "The lift refuses") {
			t.Error(r.out)
		}
	})
}

func TestHolds_AnEndedFilterSaysThatItsSessionsMayBeRunning(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections/c-3", 200, `{"id":"c-3","state":"lifted","kind":"capability","scope":{"all":true},"reason":"r",`+
			`"assessment":{"verdict":"failed","doubts":[]},"paused_sessions":[{"id":"run-1","org":"acme"}]}`)
		r := f.run(t, "corrections", "show", "c-3")
		r.want(t, 0, "1 agent session that it had paused may be running again", "To stop session run-1", "failed (final)")
	})
}

func TestHolds_ACheckWithoutAModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /holds", 200, `{"holds":[{"id":"h-1","correction":"c-3","model":"(unknown)","tool":"Bash"}]}`)
		f.run(t, "approvals", "held").want(t, 0, "a tool call by an unknown model")
	})
}

func TestHolds_ShowOnlyTheNotesThatApply(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, isSet := range []bool{false, true} {
			list := fmt.Sprintf(`{"holds":[{"id":"h-1","correction":"c-3","gateway":"gw-1","tool":"db","can_wait":%t,"locks_out":%[1]t}]}`, isSet)
			r := newFake(t).on("GET /holds", 200, list).run(t, "approvals", "held")
			if strings.Contains(r.out, "50 seconds") == isSet || strings.Contains(r.out, "ten minutes") != isSet {
				t.Errorf("%s is shown as:\n%s", list, r.out)
			}
		}
	})
}
