package app

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/cli"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestAlertmanager_ResolutionEndsOnlyEarlierFirings(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		send := func(status, fingerprint string, day int) {
			in.post("/signals/alertmanager", fmt.Sprintf(`{"alerts":[{"status":%q,"labels":{"alertname":"Wrong"},`+
				`"fingerprint":%q,"startsAt":"2020-01-%02dT00:00:00Z"}]}`, status, fingerprint, day))
		}
		send("firing", "ab", 1)
		send("firing", "ab", 2)
		send("firing", "ab", 4)
		send("firing", "aa", 1)
		send("resolved", "ab", 3)
		for id, wantEnded := range map[string]bool{"s-1": true, "s-2": true, "s-3": false, "s-4": false} {
			var s api.Signal
			if in.command(in.a.OperatorToken, "GET", "/signals/"+id, "", &s); s.ID != id || s.EndedAt.IsZero() == wantEnded {
				t.Errorf("%s: %+v", id, s)
			}
		}
	})
}

func TestHeldRestoration_SaysEachThingOnceAndNeedsAReason(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.expect("before the stop", 200, in.d.CallerKey, "sim-large")
		in.recorded("org=acme", 1)
		reader := in.colleague("reader", "commander")
		lead := in.team(func(*plan.Plan) {}, map[string]string{})["lead-1"]
		in.post("/incidents", `{"title":"wrong facts","severity":"SEV-3"}`)
		in.post("/corrections?hold_down=override", strings.Replace(stopOfLarge, `"reason"`, `"incident":"i-1","reason"`, 1))
		in.addCase()
		shows := func(text, part string, want int) {
			t.Helper()
			if got := strings.Count(text, part); got != want {
				t.Errorf("%q occurs %d times, want %d:\n%s", part, got, want, text)
			}
		}
		shows(textOf(reader.opens("/corrections/c-1/restore").main()), "eval ev-1 has not passed", 1)

		request := in.post("/restorations",
			`{"corrections":["c-1"],"reason":"fixed","steps":[{"share":1,"soak":"1h","samples":1000000}]}`).Approval.ID
		shows(textOf(reader.opens("/approvals/"+request).main()), "Stage 1 of the restoration can expect", 1)
		shows(in.printed("approvals", "show", request), "Stage 1 of the restoration can expect", 1)
		in.command(lead, "POST", "/approvals/"+request+"/approve", because, nil)

		in.says(in.printed("restorations", "show", "rs-1"), "next: andon evals show ev-1")

		var out bytes.Buffer
		env := map[string]string{"ANDON_SERVER": in.a.ControlURL(), "ANDON_TOKEN": in.a.OperatorToken}
		if code := cli.Main(bounded(t), cli.Env{Network: bubble.Network(t), Args: []string{"restorations", "override", "rs-1"}, Stdin: strings.NewReader(""),
			Stdout: &out, Stderr: &out, Now: time.Now, Lookup: func(name string) (string, bool) { v, ok := env[name]; return v, ok }}); code != 2 {
			t.Errorf("exit code %d: %s", code, &out)
		}
		in.says(out.String(), "--reason is required")
		in.refuses("POST", "/restorations/rs-1/override", `{"reason":" "}`, "reason")
		held := textOf(reader.opens("/restorations/rs-1").main())
		shows(held, "Override", 1)
		shows(held, "Skip the conditions", 0)
	})
}

// An incident's evals gate only its own corrections, so the operator must not overlook the stop of its agent.
func TestIncident_WithoutSubjectSuggestsLinkingAStoppedSession(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.post("/incidents", `{"title":"an agent deleted a file"}`)
		in.post("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"orgs":["acme"],"sessions":["run-17"]},"reason":"runaway agent"}`)
		in.says(in.printed("incidents", "show", "i-1"), "next: andon incidents update i-1 --correction c-1")
	})
}
