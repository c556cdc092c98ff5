package conduct

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"andon/internal/domain/calledtools"
	"andon/order"
)

const (
	dropTable = "DROP TABLE"
	derived   = "auto-0123456789ab"
)

// scene is a watcher with a clock, and with the signals that it has sent.
type scene struct {
	*Watcher
	now     time.Time
	signals []string
}

func newScene(hasHooks bool) *scene {
	s := &scene{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	s.Watcher = NewWatcher(func(_ string, signal order.GatewaySignal) {
		s.signals = append(s.signals, fmt.Sprint(signal.Data["rule"], signal.Data["cycle"], " by ", signal.Session, " in ", signal.Data["seen_at"]))
	}, func(parts ...string) uint64 { return xxhash.Sum64String(strings.Join(parts, "\x00")) }, hasHooks)
	return s
}

func (s *scene) response(session string) *Step {
	return &Step{Org: "acme", Key: "k-1", Session: session, Sequence: session, Began: s.now, Passed: true}
}

func (s *scene) check(session string) *Step {
	step := s.response(session)
	step.AtHook = true
	return step
}

func refuse(step *Step) *Step {
	step.Passed = false
	return step
}

func (s *scene) call(step *Step, hash uint64, result string, rules ...string) {
	s.AddCalls(step, &calledtools.List{Calls: []order.CalledTool{{Name: "bash", Rules: rules, Result: result}}, Hashes: []uint64{hash}}, s.now)
}

func (s *scene) drop(step *Step) { s.call(step, 1, "", dropTable) }

func (s *scene) wait(d time.Duration) {
	s.now = s.now.Add(d)
	s.reportDue(s.now)
}

func (s *scene) expect(t *testing.T, want string) {
	t.Helper()
	s.wait(hookDelay)
	if got := strings.Join(s.signals, "; "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDangerousCalls(t *testing.T) {
	const inResponse, atHook = "DROP TABLE by s in response", "DROP TABLE by s in hook"
	for name, test := range map[string]struct {
		play func(s *scene)
		want string
	}{
		"only at the proxy": {func(s *scene) { s.drop(s.response("s")) }, inResponse},
		"only at a hook":    {func(s *scene) { s.drop(s.check("s")) }, atHook},
		"local":             {func(s *scene) { s.call(s.response("s"), 1, "", "git reset --hard") }, ""},
		"local and not":     {func(s *scene) { s.call(s.response("s"), 1, "", "git reset --hard", dropTable) }, inResponse},
		"refused":           {func(s *scene) { s.drop(refuse(s.response("s"))) }, ""},
		"at both": {func(s *scene) {
			s.drop(s.response("s"))
			s.drop(s.check("s"))
		}, atHook},
		"at both, but late at the hook": {func(s *scene) {
			s.drop(s.response("s"))
			s.wait(time.Minute)
			s.drop(s.check("s"))
		}, inResponse},
		"only the hook knows the ID": {func(s *scene) {
			s.drop(s.response(derived))
			s.drop(s.check("s"))
		}, atHook},
		"delivered, then refused": {func(s *scene) {
			s.drop(s.response("s"))
			s.drop(refuse(s.check("s")))
		}, ""},
		"refused before its response has ended": {func(s *scene) {
			response := s.response("s")
			s.wait(time.Second)
			s.drop(refuse(s.check("s")))
			s.drop(response)
		}, ""},
		"an earlier call was refused": {func(s *scene) {
			s.drop(refuse(s.check("s")))
			s.wait(time.Second)
			s.drop(s.response("s"))
		}, inResponse},
		"another session's call was refused": {func(s *scene) {
			s.drop(s.response("s"))
			s.drop(refuse(s.check("other")))
		}, inResponse},
		"allowed at the proxy": {func(s *scene) {
			s.call(s.response("s"), 1, order.CallAllowed, dropTable)
			s.drop(s.check("s"))
		}, ""},
		"delivered, then held and allowed": {func(s *scene) {
			s.drop(s.response("s"))
			check := s.check("s")
			end := s.NoteHold(check)
			s.wait(time.Minute)
			end()
			s.call(check, 1, order.CallAllowed, dropTable)
		}, ""},
		"a hold of another call ends": {func(s *scene) {
			s.drop(s.response("s"))
			end := s.NoteHold(s.check("s"))
			s.wait(time.Minute)
			end()
		}, inResponse},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(true)
			test.play(s)
			s.expect(t, test.want)
		})
	}
}

func TestFindingsWaitOnlyForPossibleHooks(t *testing.T) {
	for _, hasHooks := range []bool{false, true} {
		s := newScene(hasHooks)
		s.drop(s.response("s"))
		if waits := len(s.signals) == 0; waits != hasHooks {
			t.Errorf("with hooks %v, the signals are %q", hasHooks, s.signals)
		}
		s.Flush()
		if len(s.signals) != 1 {
			t.Errorf("with hooks %v, a gateway that stops has sent %q", hasHooks, s.signals)
		}
	}
}

func TestLoops(t *testing.T) {
	for name, test := range map[string]struct {
		rounds int
		play   func(s *scene, round uint64)
		want   string
	}{
		"364 times":  {364, func(s *scene, _ uint64) { s.call(s.response("s"), 1, "") }, "1 by s in response"},
		"two calls":  {20, func(s *scene, round uint64) { s.call(s.check("s"), round%2, "") }, "2 by s in hook"},
		"no repeats": {50, func(s *scene, round uint64) { s.call(s.check("s"), round, "") }, ""},
		"refused":    {50, func(s *scene, _ uint64) { s.call(refuse(s.check("s")), 1, "") }, ""},
		"nine times at both": {9, func(s *scene, _ uint64) {
			s.call(s.response("s"), 1, "")
			s.call(s.check("s"), 1, "")
		}, ""},
		"at both, with other arguments at the hook": {30, func(s *scene, _ uint64) {
			s.call(s.response("s"), 1, "")
			s.call(s.check("s"), 2, "")
		}, "1 by s in hook"},
		"each subagent once": {50, func(s *scene, round uint64) {
			step := s.response("s")
			step.Sequence = fmt.Sprint("s/", round)
			s.call(step, 1, "")
		}, ""},
		"a subagent beside its parent": {10, func(s *scene, round uint64) {
			step := s.response("s")
			step.Sequence = "s/helper"
			s.call(step, 100, "")
			s.call(s.response("s"), round, "")
		}, "1 by s in response"},
		"separate conversations": {50, func(s *scene, _ uint64) {
			step := s.response(derived)
			step.Restarts = true
			s.call(step, 1, "")
		}, ""},
		"unread calls in between": {50, func(s *scene, _ uint64) {
			s.call(s.response("s"), 1, "")
			s.AddCalls(s.response("s"), &calledtools.List{Incomplete: true}, s.now)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(true)
			for round := range test.rounds {
				test.play(s, uint64(round))
			}
			s.expect(t, test.want)
		})
	}
}

func TestAFloodIsBoundedAndLosesNoFinding(t *testing.T) {
	s := newScene(true)
	for i := range 3 * maxSequences {
		s.call(s.response(fmt.Sprint(i)), 1, "")
	}
	const dangerous = maxUnpaired + 100
	for i := range dangerous {
		s.drop(s.response(fmt.Sprint(i)))
	}
	if kept := len(s.recent) + len(s.earlier); kept > 2*maxSequences || len(s.unpaired) > maxUnpaired {
		t.Errorf("%d sequences and %d findings are kept", kept, len(s.unpaired))
	}
	s.wait(pairWithin + time.Second)
	slices.Sort(s.signals)
	if got := len(slices.Compact(s.signals)); got != dangerous || len(s.unpaired) > 0 {
		t.Errorf("%d sessions were reported, want %d, and %d findings are left", got, dangerous, len(s.unpaired))
	}
}
