package app

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/cli"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
)

// andon playbooks runs a command as an operator on the control plane's machine.
func (f *fleet) andon(args ...string) (int, string) {
	time.Sleep(time.Millisecond) // Commands that follow each other have different times.
	f.t.Helper()
	var out bytes.Buffer
	env := cli.Env{Network: bubble.Network(f.t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
		Lookup: func(name string) (string, bool) {
			v, ok := map[string]string{"ANDON_DATA": f.cfg.Data}[name]
			if f.control != nil && !ok {
				v, ok = map[string]string{"ANDON_SERVER": f.control.ControlURL(), "ANDON_TOKEN": f.control.OperatorToken}[name]
			}
			return v, ok
		}}
	return cli.Main(bounded(f.t), env), out.String()
}

// restricted is what this test restricts after taking the backup.
type restricted struct {
	*fleet
	keys map[string]string // callers' keys by user
}

// callers creates the callers' keys, and a list that blocks one of them. It returns the keys'
// ids by user.
func (r *restricted) callers() map[string]string {
	r.t.Helper()
	ids := map[string]string{}
	for i := range 5 {
		var k struct {
			ID     string `json:"id"`
			Secret string `json:"secret"`
		}
		user := fmt.Sprint("user-", i+1)
		r.do("POST", "/keys", fmt.Sprintf(`{"org":"acme","user":%q}`, user), &k)
		r.keys[user], ids[user] = k.Secret, k.ID
	}
	r.do("PUT", "/lists/banned?dimension=users&reason=r", "user-5\n", nil)
	r.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["banned"]},"reason":"banned"}`)
	return ids
}

// restrict puts the restrictions in force that refused checks.
func (r *restricted) restrict(ids map[string]string) {
	r.t.Helper()
	r.correct(stopLarge)
	r.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["user-2"]},"reason":"abuse"}`)
	r.correct(`{"kind":"capability","params":{"clamp":{"messages":1}},"scope":{"models":["sim-small"]},"reason":"long conversations"}`)
	r.do("DELETE", "/keys/"+ids["user-3"]+"?reason=leaked", "", nil)
	r.do("POST", "/lists/banned/add", `{"entries":["user-4"],"reason":"abuse"}`, nil)
}

// refused returns an error if a gateway serves a call that was refused before the restore.
func (r *restricted) refused(gateway string) error {
	two := `{"model":"sim-small","messages":[{"role":"user","content":"a"},{"role":"user","content":"b"}]}`
	for _, x := range []struct {
		what, user, body string
		want             int
	}{
		{"a stopped model", "user-1", chatWith("sim-large"), 503},
		{"a blocked user", "user-2", chatWith("sim-small"), 403},
		{"more messages than the clamp allows", "user-1", two, 422},
		{"a revoked key", "user-3", chatWith("sim-small"), 401},
		{"a user who was added to a block list", "user-4", chatWith("sim-small"), 403},
		{"a user who was on the list before", "user-5", chatWith("sim-small"), 403},
		{"what nobody restricted", "user-1", chatWith("sim-small"), 200},
	} {
		if got := r.send(gateway, r.keys[x.user], x.body); got != x.want {
			return fmt.Errorf("%s: %s gets %d, not %d", gateway, x.what, got, x.want)
		}
	}
	return nil
}

func chatWith(model string) string {
	return fmt.Sprintf(`{"model":%q,"messages":[{"role":"user","content":"hello"}]}`, model)
}

func (r *restricted) stillRefused(after string) {
	r.t.Helper()
	for _, name := range slices.Sorted(maps.Keys(r.gateways)) {
		if err := r.refused(name); err != nil {
			r.t.Fatalf("after %s: %v", after, err)
		}
	}
}

// TestARestoredBackupLiftsNothing takes a backup, restricts more, loses the original and
// restores the backup. Ordinary commands and restarts must lift none of the restrictions. Only
// an operator can drop them.
func TestARestoredBackupLiftsNothing(t *testing.T) {
	t.Parallel()
	for _, way := range []struct {
		name   string
		backup func(f *fleet) (restore func())
		away   bool // whether the gateways are off while the restored control plane continues
	}{
		{"plain copy", func(f *fleet) func() { c := f.backup(); return func() { f.restore(c) } }, false},
		{"plain copy, gateways away", func(f *fleet) func() { c := f.backup(); return func() { f.restore(c) } }, true},
		{"andon backups create", (*fleet).backupFile, false},
		{"andon backups create, gateways away", (*fleet).backupFile, true},
	} {
		t.Run(way.name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				r := &restricted{newFleet(t, "gw-1", "gw-2"), map[string]string{}}
				ids := r.callers()
				r.do("POST", "/incidents", `{"title":"it misbehaves"}`, nil)
				r.do("POST", "/incidents/i-1/attachments?name=letter.txt", "Ada Lovelace lives here", nil)
				r.settled()

				restore := way.backup(r.fleet)

				r.restrict(ids)
				r.do("PUT", "/password", `{"password":"correct horse battery staple"}`, nil)
				r.do("POST", "/step-up", `{"password":"correct horse battery staple"}`, nil)
				r.do("DELETE", "/incidents/i-1/attachments/a-1?reason=privacy", "", nil)
				r.settled()
				testx.WaitFor(t, "all is refused before the loss", func() bool { return r.refused("gw-1") == nil && r.refused("gw-2") == nil })

				r.stopControl()
				if way.away {
					r.stopGateway("gw-1")
					r.stopGateway("gw-2")
				}
				restore()
				r.startControl()
				for i := range 12 { // more revisions than were lost
					r.newKey()
					if i%3 == 0 {
						r.correct(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"r"}`)
					}
					r.stillRefused("an ordinary command")
				}
				if way.away {
					r.startGateway("gw-2")
					r.startGateway("gw-1")
				}
				r.stillRefused("the gateways' return")
				r.settled()
				r.stillRefused("the restored state")
				testx.WaitFor(t, "the list is recovered", func() bool { // if it changed first, the recovered one would get another name
					_, text := r.api("GET", "/recovered", "", nil)
					return strings.Contains(text, "list:banned")
				})
				testx.WaitFor(t, "the list can be changed", func() bool { // changes to lists wait for each other
					status, _ := r.api("POST", "/lists/banned/add?wait=20s", `{"entries":["user-6"],"reason":"abuse"}`, nil)
					return status == 200
				})
				r.settled()
				r.stillRefused("a change of the list")
				r.stopGateway("gw-1")
				r.startGateway("gw-1")
				r.stopControl()
				r.stillRefused("a restart of a gateway, alone")
				r.startControl()
				r.settled()
				r.stillRefused("restarts of both")

				if status, text := r.api("GET", "/incidents/i-1/attachments/a-1", "", nil); status == 200 {
					t.Errorf("what was erased is back: %s", text)
				}
				code, status := r.andon("status", "--all")
				first := ""
				for line := range strings.Lines(strings.TrimPrefix(status, "Needs your attention\n")) {
					if first = line; !strings.Contains(line, "may have been tampered with") && !strings.Contains(line, "two conflicting versions") { // gateways may have reported this too
						break
					}
				}
				if code != 0 || !strings.Contains(first, "restored from a backup") {
					t.Errorf("status ends with %d and does not say first that the ledger was restored:\n%s", code, status)
				}
				if !strings.Contains(status, "andon backups adopt list:banned") || strings.Contains(status, "andon backups drop list:banned") {
					t.Errorf("status offers to drop a list that was changed since:\n%s", status)
				}
				if !strings.Contains(status, "list banned, which changed after the backup") { // the numbers of entries can be equal
					t.Errorf("status does not say that the list has changed:\n%s", status)
				}
				var l struct {
					Recovered []struct {
						ID   string `json:"id"`
						Kind string `json:"kind"`
					} `json:"recovered"`
				}
				r.do("GET", "/recovered", "", &l)
				kinds := map[string]int{}
				for _, i := range l.Recovered {
					kinds[i.Kind]++
					verb := "drop"
					if i.Kind == "list" { // the list has changed since, so this cannot be undone
						if code, _ := r.andon("backups", "drop", i.ID, "--reason", "looked at"); code != 1 {
							t.Error("a list that was changed since was put back:", code)
						}
						verb = "adopt"
					}
					if code, text := r.andon("backups", verb, i.ID, "--reason", "looked at"); code != 0 {
						t.Errorf("%s %s: %d %s", verb, i.ID, code, text)
					}
				}
				if kinds["correction"] < 3 || kinds["revoked key"] != 1 || kinds["list"] != 1 {
					t.Errorf("recovered: %v", l.Recovered)
				}
				r.settled()
				testx.WaitFor(t, "what was dropped is lifted", func() bool {
					return r.call("gw-1", r.keys["user-1"], "sim-large") == 200 && r.call("gw-2", r.keys["user-2"], "sim-small") == 200 && r.call("gw-1", r.keys["user-3"], "sim-small") == 200
				})
			})
		})
	}
}

// backupFile takes a backup with andon backups create while everything runs.
func (f *fleet) backupFile() (restore func()) {
	file := filepath.Join(f.t.TempDir(), "andon.tar")
	if code, text := f.andon("backups", "create", file); code != 0 {
		f.t.Fatal(code, text)
	}
	if code, _ := f.andon("backups", "create", file); code != 1 {
		f.t.Error("a backup was written over without being told:", code)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		f.t.Error("others can read the backup:", info.Mode(), err)
	}
	return func() {
		if code, _ := f.andon("backups", "restore", file, "--yes"); code != 1 {
			f.t.Error("a folder that is not empty was written over:", code)
		}
		if err := os.RemoveAll(f.cfg.Data); err != nil {
			f.t.Fatal(err)
		}
		if code, text := f.andon("backups", "restore", file); code != 0 || !strings.Contains(text, "forgotten any pages") {
			f.t.Fatal(code, text)
		}
	}
}
