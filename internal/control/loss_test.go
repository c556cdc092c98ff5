package control

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/witness"
	"andon/ledger"
)

// takeSnapshot returns a function that takes the data folder back to now, without telling the control plane.
func (w *world) takeSnapshot(t *testing.T) (rollBack func()) {
	w.stop()
	dir := t.TempDir()
	copyDir(t, w.dir, dir)
	w.start()
	return func() {
		w.stop()
		w.dir = t.TempDir()
		copyDir(t, dir, w.dir)
		w.start()
	}
}

// logInAsBea hires an operator and returns the token of a login session.
func (w *world) logInAsBea() string {
	w.passwd(w.hire("bea", "commander").Token, passphrase)
	var s api.Session
	w.good("", "POST", "/session", login("bea", passphrase), &s)
	return s.Token
}

// expectOneLoss waits until a login session has ended, and checks that a new one survives a restart.
func (w *world) expectOneLoss(session string, afterRestart func()) {
	w.t.Helper()
	w.eventually(func() bool {
		status, _, _ := w.by(session, "GET", "/whoami", "")
		return status == 401
	})
	var next api.Session
	w.good("", "POST", "/session", login("bea", passphrase), &next)
	w.restart()
	afterRestart()
	w.c.recordOnce(w.t.Context())
	w.good(next.Token, "GET", "/whoami", "", nil)
	if got := w.entriesOf(entry.TypeReserved); len(got) != 1 {
		w.t.Errorf("the loss was not recorded exactly once: %v", got)
	}
}

func TestLoss_ARecordOutsideTheLedgerEndsLoginSessions(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(w *world){
		"revocation": func(w *world) { w.ok(200, "POST", "/operators/cem/roles", `{"roles":["viewer"],"reason":"r"}`, nil) },
		"actuator":   func(w *world) { w.switchActuator("disable") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				file := filepath.Join(t.TempDir(), "erasures")
				w := newWorld(t, func(c *core.Config) { c.Erasures = file })
				w.addFlagActuator().ignores.Store(true)
				session := w.logInAsBea()
				w.hire("cem", "commander")
				rollBack := w.takeSnapshot(t)
				w.good(session, "DELETE", "/session", "", nil)
				lose(w)
				rollBack()
				w.expectOneLoss(session, func() {})
			})
		})
	}
}

func TestLoss_ACosignedCheckpointEndsLoginSessions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := withKey(t, nil)
		session := w.logInAsBea()
		rollBack := w.takeSnapshot(t)
		w.good(session, "DELETE", "/session", "", nil)
		g := w.vouching("gw-1")
		g.take(g.tell(nil))
		rollBack()
		w.good(session, "GET", "/whoami", "", nil) // Nothing has noticed the loss yet.

		// A gateway cannot prove a loss with a checkpoint that another key has signed.
		skey, vkey, err := ledger.NewSigner("example.com/andon")
		must(t, err)
		other, err := note.NewSigner(skey)
		must(t, err)
		_, held := g.keeper.Held()
		text, _, err := witness.Split([]byte(held))
		must(t, err)
		forged, err := note.Sign(&note.Note{Text: text}, other)
		must(t, err)
		mistaken := w.vouching("gw-2")
		_, err = mistaken.keeper.Take(forged, vkey, true, nil, nil, time.Now())
		must(t, err)
		mistaken.tell(nil)
		if _, alarm := w.c.audit.WitnessOf("gw-2"); !strings.Contains(alarm, "has seen") {
			t.Fatalf("the alarm is %q", alarm)
		}
		w.c.recordOnce(t.Context())
		w.good(session, "GET", "/whoami", "", nil)

		g.tell(nil)
		w.expectOneLoss(session, func() { g.tell(nil) })
	})
}
