package gateway

import (
	"strings"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
)

// expectLater is expect for a check that waits. The result waits for its answer.
func (s hookedGateway) expectLater(refusedBy string, agent hook.Name, check string) (wait func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.expect(refusedBy, agent, check)
	}()
	return func() { <-done }
}

func (s hookedGateway) awaitNoHolds() {
	s.await("the end of all holds", func() bool {
		open, _ := s.g.holds.Count()
		return open == 0
	})
}

func TestAgentHooks_AHeldCallWaitsForAnOperator(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		next := watchHolds(t, s.plane)
		s.apply(1, holdDrops)
		var held int64
		for _, agent := range hook.Agents {
			for _, refusedBy := range []string{"no operator allowed it", ""} {
				wait := s.expectLater(refusedBy, agent, toolCheck(agent, "s", "Bash", "DROP TABLE users"))
				h := next()
				if h.Tool != "Bash" || h.Arguments != `{"command":"DROP TABLE users"}` || h.Session != "s" || h.Model != unknownModelName {
					t.Errorf("%s: %+v", agent, h)
				}
				s.g.holds.Settle(h.ID, refusedBy == "")
				wait()
				held++
				hits := s.g.hits.Report(s.g.current.Load().Policy)
				if got := hits[h.Correction].Calls; got != held {
					t.Errorf("%s: got %d hits after %d held calls", agent, got, held)
				}
			}
		}
	})
}

func TestAgentHooks_AHeldCallEnds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		next := watchHolds(t, s.plane)
		s.apply(1, holdDrops)
		check := toolCheck(hook.Codex, "s", "Bash", "DROP TABLE users", onLarge)
		for text, refusedBy := range map[string]string{
			hookCorrection("stop", `"level":"L3"`, `,"scope":{"sessions":["s"]}`): "has been stopped",
			hookCorrection("stop", `"level":"L2"`):                                "withdrawn",
			hookDisable("tool:exec_command"):                                      "disabled",
		} {
			wait := s.expectLater(refusedBy, hook.Codex, check)
			next()
			id := s.apply(1, text)
			wait()
			s.awaitNoHolds()
			s.lift(1, id)
		}

		wait := s.expectLater("", hook.Codex, check)
		h := next()
		s.apply(1, pinToVersionZero) // It has no effect on checks.
		s.g.holds.Settle(h.ID, true)
		wait()

		wait = s.expectLater("shut down", hook.Codex, check)
		next()
		s.g.endRunningCalls()
		wait()
	})
}

func TestAgentHooks_AHoldOutlivesItsCheck(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startHooked(t, nil)
		s.g.hookWait = time.Millisecond
		next := watchHolds(t, s.plane)
		s.apply(1, holdDrops)
		s.apply(1, phraseFilter("input", "hold"))
		for _, check := range []string{
			toolCheck(hook.Codex, "s", "Bash", "drop table FIRST"),
			promptCheck(hook.Codex, "SESSION", "a forbidden phrase FIRST", onLarge),
		} {
			expectHold := func(check string) string {
				s.expect("waiting for an operator", hook.Codex, check)
				next()
				return next().ID // The second report says that the agent has stopped waiting.
			}
			s.g.holds.Settle(expectHold(check), true)
			s.awaitNoHolds()
			expectHoldToEnd := func(check string) {
				s.g.holds.Settle(expectHold(check), false)
				s.awaitNoHolds()
			}
			expectHoldToEnd(strings.Replace(check, "FIRST", "SECOND", 1))
			s.expect("", hook.Codex, check)
			expectHoldToEnd(strings.Replace(check, "SESSION", "other", 1)) // A session may repeat a prompt that was allowed.
		}
	})
}
