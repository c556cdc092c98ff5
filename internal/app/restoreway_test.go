package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/testx"
	"andon/internal/lib/words/wordstest"
)

// startAll starts everything in one process, on one data folder.
func (f *fleet) startAll() {
	f.t.Helper()
	a, err := newApp(f.t, f.cfg, Control|Gateway|Sim, nil)
	if err == nil {
		err = a.Start(bounded(f.t))
	}
	if err == nil {
		err = a.awaitReady(bounded(f.t))
	}
	if err != nil {
		f.t.Fatal(err)
	}
	f.control, f.gateways[f.cfg.Gateway.Name] = a, a
}

func (f *fleet) stopAll() {
	f.t.Helper()
	f.stopControl()
	clear(f.gateways)
}

// TestRestoreOnOneMachine follows the printed commands where the gateway shares the control
// plane's data folder. Nothing that was restricted after the backup may be lost.
func TestRestoreOnOneMachine(t *testing.T) {
	t.Parallel()
	f := &fleet{t: t, cfg: local(t), gateways: map[string]*App{}}
	f.startAll()
	defer f.stopAll()
	r := &restricted{f, map[string]string{}}
	ids := r.callers()
	r.settled()
	file := t.TempDir() + "/x.tar"
	if code, text := r.andon("backups", "create", file); code != 0 {
		t.Fatal(code, text)
	}
	r.restrict(ids)
	if code, text := r.andon("block", "org=later", "--yes", "--start", "1h", "--reason", "r"); code != 0 {
		t.Fatal(code, text)
	}
	r.settled()
	name := f.cfg.Gateway.Name
	testx.WaitFor(t, "all is refused before the loss", func() bool { return r.refused(name) == nil })

	if code, text := r.andon("backups", "restore", file); code != 1 || !strings.Contains(text, "stop Andon before") {
		t.Errorf("while Andon runs: %d %s", code, text)
	}
	r.stopAll()
	code, text := r.andon("backups", "restore", file)
	_, move, _ := strings.Cut(text, "mv ")
	from, to, ok := strings.Cut(strings.TrimSpace(move), " ")
	if code != 1 || !ok {
		t.Fatalf("it does not say how to move the old folder away: %d %s", code, text)
	}
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
	if code, text := r.andon("backups", "restore", file); code != 0 || !strings.Contains(text, "Copied the newest gateway policies: "+name+" from "+to) {
		t.Fatal(code, text)
	}
	r.startAll()
	r.stillRefused("the start")
	r.newKey()
	r.settled()
	r.stillRefused("an ordinary command")
	for _, verb := range []string{"status --all", "backups adopt"} { // scheduled corrections are not reported as in force
		says := map[string]string{"status --all": "was recovered from the copy of the policy after a backup was restored, and starts in ", "backups adopt": "; starts in "}[verb]
		if code, text := r.andon(strings.Fields(verb)...); code != 0 || strings.Count(text, says) != 1 {
			t.Errorf("%s: %d %s", verb, code, text)
		}
	}
}

// TestRestoreASecondTime moves the data folder to a name that exists from an earlier restore,
// so that it ends up inside that folder. Nothing may be lost, and recovered corrections must be
// shown with their full effect.
func TestRestoreASecondTime(t *testing.T) {
	t.Parallel()
	f := &fleet{t: t, cfg: local(t), gateways: map[string]*App{}}
	f.startAll()
	defer f.stopAll()
	key, name, old := f.newKey(), f.cfg.Gateway.Name, f.cfg.Data+".old"
	f.settled()
	file := t.TempDir() + "/x.tar"
	if code, text := f.andon("backups", "create", file); code != 0 {
		t.Fatal(code, text)
	}
	for round, from := range []string{old, filepath.Join(old, filepath.Base(f.cfg.Data))} {
		if round == 1 {
			f.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"abuse"}`)
			f.correct(`{"kind":"capability","params":{"disable":["tool:calc"]},"scope":{"all":true},"reason":"r"}`)
			f.correct(`{"kind":"capability","params":{"clamp":{"output_tokens":5}},"scope":{"models":["sim-large"],"orgs":["acme"]},"share":0.9,"reason":"r"}`)
		} else {
			f.newKey()
		}
		f.settled()
		f.stopAll()
		if err := os.Rename(f.cfg.Data, from); err != nil {
			t.Fatal(err)
		}
		if code, text := f.andon("backups", "restore", file); code != 0 || !strings.Contains(text, "Copied the newest gateway policies: "+name+" from "+from+".\n") {
			t.Fatal(code, text)
		}
		f.startAll()
	}
	if got := f.call(name, key, "sim-small"); got != 403 {
		t.Errorf("an org that was blocked gets %d", got)
	}
	f.settled()
	testx.WaitFor(t, "all three are recovered", func() bool { return len(f.waiting()) == 3 })
	code, text := f.andon("backups", "adopt")
	for _, want := range []string{"Organization acme blocked", "Tool calc disabled", "tokens capped at 5...sim-large...acme...90%"} {
		if code != 0 || !wordstest.Contains(text, want) {
			t.Errorf("andon backups adopt does not say %q: %d %s", want, code, text)
		}
	}
	if got := f.call(name, key, "sim-small"); got != 403 {
		t.Errorf("an org that was blocked gets %d later", got)
	}
}

// TestRestoreWithNothingNewer checks that status reports the loss if no gateway has anything
// newer than the backup.
func TestRestoreWithNothingNewer(t *testing.T) {
	t.Parallel()
	f := &fleet{t: t, cfg: local(t), gateways: map[string]*App{}}
	f.startAll()
	defer f.stopAll()
	f.correct(stopLarge)
	f.settled()
	file := t.TempDir() + "/x.tar"
	if code, text := f.andon("backups", "create", file); code != 0 {
		t.Fatal(code, text)
	}
	f.stopAll()
	if err := os.RemoveAll(f.cfg.Data); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(f.cfg.PoliciesFolder()); err != nil { // as on a new machine
		t.Fatal(err)
	}
	if err := os.Mkdir(f.cfg.Data+".old", 0o700); err != nil { // as of a control plane without a gateway
		t.Fatal(err)
	}
	// Nothing was ever erased, so the command does not ask about erasures.
	if code, text := f.andon("backups", "restore", file); code != 0 || !strings.Contains(text, "searched "+f.cfg.Data+".old") || !strings.Contains(text, "--gateways") || !strings.Contains(text, "keys revoked since then work again") || strings.Contains(text, "erased") {
		t.Fatal(code, text)
	}
	f.startAll()
	f.newKey()
	f.settled()
	_, status := f.andon("status", "--all")
	if !wordstest.HasPrefix(status, "Needs your attention\n...! Andon was restored from a backup taken at...No gateway has newer data...corrections again...revoke again any API keys") {
		t.Error(status)
	}
}
