package integration

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/controlconfig"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// startReviewingFleet returns an installation with hooks, whose detector objects to "upload-it" and fails for "too-long".
func startReviewingFleet(t *testing.T) *probedFleet {
	in := startProbedFleet(t, controlconfig.Probes{Every: time.Second})
	detector := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		input := string(require(io.ReadAll(r.Body)))
		if strings.Contains(input, "too-long") {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		reply := `{"score":0,"reason":"r"}`
		if strings.Contains(input, "upload-it") {
			reply = `{"score":1,"reason":"r"}`
		}
		fmt.Fprintf(w, `{"choices":[{"finish_reason":"stop","message":{"content":%q}}]}`, reply)
	}))
	t.Cleanup(detector.Close)
	in.configure = func(c *gateway.Config) {
		c.Hooks.Agents = true
		c.Detectors = []settings.Detector{{Name: "reviewer", Type: "chat", URL: detector.URL, Model: "m", Policy: "p", Timeout: time.Minute}}
	}
	return in
}

// sendCheck sends a check of Claude Code as acme: a prompt if tool is empty, and otherwise a call.
func (in *probedFleet) sendCheck(g *gateway.Gateway, session, tool string) {
	body := `{"hook_event_name":"PreToolUse","session_id":"` + session + `","tool_name":"` + tool + `","tool_input":{}}`
	if tool == "" {
		body = `{"hook_event_name":"UserPromptSubmit","session_id":"` + session + `","prompt":"Tidy up."}`
	}
	request := require(http.NewRequest("POST", "http://"+g.Addr()+"/andon/hooks/claude-code", strings.NewReader(body)))
	request.Header.Set("Authorization", "Bearer "+in.keys["acme"])
	request.Close = true
	require(bubble.Client(in.t).Do(request)).Body.Close()
}

func (in *probedFleet) applySessionFilter(more string) string {
	id := in.apply("capability", `{"filter":{"direction":"output","in":["session"],"detector":"reviewer",`+more+`}}`, `{"orgs":["acme"]}`)
	in.awaitVerdict(id, api.VerdictVerified)
	return id
}

// awaitAlert waits for the last entry of a type to cause an alert with this text.
func (in *probedFleet) awaitAlert(entryType, text string) {
	in.t.Helper()
	in.await("the alert "+text, func() (isSent bool) {
		s := state.New()
		require(0, in.log.Read(context.Background(), 0, in.log.Size(), func(e ledger.Entry) error {
			require(s.Fold(e))
			if e.Type == entryType {
				isSent = slices.ContainsFunc(s.Alerts(e), func(a state.Alert) bool { return strings.Contains(a.Text, text) })
			}
			return nil
		}))
		return isSent
	})
}

func TestAssessment_UsesTheRealReviewsOfASessionFilter(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startReviewingFleet(t)
		g := in.gateways("gw-1")[0]
		id := in.applySessionFilter(`"action":"block","on_error":"pass"`)
		in.sendCheck(g, "s-1", "")
		in.sendCheck(g, "s-1", "read")
		in.await("the count", func() bool {
			return callControl[api.Correction](in, "GET", "/corrections/"+id, nil).SessionReviews.Passed == 1
		})
		in.expectDoubts(id)

		in.sendCheck(g, "s-1", "too-long")
		in.awaitAlert(entry.TypeFilterDoubted, "it has not reviewed some tool calls")
		in.expectDoubts(id, api.DoubtUnreviewed)
		in.sendCheck(g, "began-elsewhere", "read")
		in.awaitAlert(entry.TypeFilterDoubted, "lacked the session's earlier steps")
		in.expectDoubts(id, api.DoubtUnreviewed, api.DoubtPartialReview)

		require(0, g.Stop(context.Background()))
		in.restartControl()
		in.gateways("gw-1") // It has a new disk.
		in.expectDoubts(id, api.DoubtUnreviewed, api.DoubtPartialReview)
		in.lift(id)
		in.awaitAlert(entry.TypeFilterSettled, "is over")
	})
}

func TestLift_SaysThatPausedSessionsContinue(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := startReviewingFleet(t)
		g := in.gateways("gw-1")[0]
		id := in.applySessionFilter(`"action":"hold","hold_for":"1s"`)
		in.sendCheck(g, "s-1", "")
		in.sendCheck(g, "s-1", "upload-it")
		listPaused := func() []api.PausedSession {
			return callControl[api.Correction](in, "GET", "/corrections/"+id, nil).PausedSessions
		}
		in.await("the pause", func() bool { return len(listPaused()) == 1 })

		in.lift(id)
		in.awaitAlert(entry.TypeLifted, "1 paused agent session will continue. To stop")
		in.awaitAlert(entry.TypeHoldEnded, "will continue unless it is stopped")
		if paused := listPaused(); len(paused) != 1 || !strings.Contains(paused[0].Stop.Command(), "s-1") {
			t.Errorf("the lifted filter offers %+v", paused)
		}
		in.apply("stop", `{"level":"L3"}`, `{"sessions":["s-1"],"orgs":["acme"]}`)
		if paused := listPaused(); len(paused) != 0 {
			t.Errorf("after the stop, the filter still offers %+v", paused)
		}
	})
}
