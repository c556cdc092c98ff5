package control

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
	"andon/order"
)

// copyDir copies a folder of regular files and folders.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	must(t, filepath.WalkDir(from, func(name string, d fs.DirEntry, err error) error {
		rel, _ := filepath.Rel(from, name)
		if err != nil || d.IsDir() {
			os.MkdirAll(filepath.Join(to, rel), 0o700)
			return err
		}
		data, err := os.ReadFile(name)
		if err == nil {
			err = os.WriteFile(filepath.Join(to, rel), data, 0o600)
		}
		return err
	}))
}

// Data that was erased after the backup was taken is erased again: because of the file
// outside of the data folder, or of what a gateway remembers.
func TestErasuresSurviveARestore(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"file", "gateway"} {
		t.Run(way, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				file := filepath.Join(t.TempDir(), "erasures")
				w := newWorld(t, func(c *core.Config) { c.Erasures = file })
				names := w.bringing("Ada Lovelace", "Grace Hopper")
				w.stop()
				backup := t.TempDir()
				copyDir(t, w.dir, backup)
				w.start()
				w.prove(w.token)
				before := len(w.c.retention.Erasures.Signed(nil)) // setting the password is recorded there, too
				w.ok(200, "POST", "/personal/"+names[0]+"/erase", `{"reason":"asked for"}`, nil)
				known := w.c.retention.Erasures.Signed(nil)
				if len(known) != before+1 {
					t.Fatal("erasures are known:", len(known))
				}
				w.stop()
				w.dir = backup
				if way == "gateway" {
					must(t, os.Remove(file))
				}
				w.start()
				if way == "gateway" {
					if text, _, _ := w.c.Personal(t.Context(), names[0]); text == "" {
						t.Fatal("it is erased already: nothing is tested")
					}
					_, err := w.c.reconcile.CompareErasures(t.Context(), &order.ErasedSet{Signed: known})
					must(t, err)
				}
				if text, erased, err := w.c.Personal(t.Context(), names[0]); text != "" || !erased || err != nil {
					t.Errorf("what was erased is back: %q %v %v", text, erased, err)
				}
				if text, _, _ := w.c.Personal(t.Context(), names[1]); text != "Grace Hopper" {
					t.Error("another value went with it")
				}
				size := w.c.Cfg.Log.Size()
				if w.restart(); w.c.Cfg.Log.Size() != size {
					t.Error("it is erased anew at each start")
				}
			})
		})
	}
}

// Access that has ended since the backup does not come back with it, and none is granted.
func TestRevocationsSurviveARestore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		file, restored := filepath.Join(t.TempDir(), "revocations"), ""
		w := newWorld(t, func(c *core.Config) { c.Revocations, c.Restored = file, restored })
		backup := func() string {
			w.stop()
			defer w.start()
			dir := t.TempDir()
			copyDir(t, w.dir, dir)
			return dir
		}
		restore := func(from string) {
			w.stop()
			w.dir, restored = t.TempDir(), "restored by a test"
			copyDir(t, from, w.dir)
			w.start()
			restored = ""
		}
		roles := func(id, list string) {
			w.good(w.token, "POST", "/operators/"+id+"/roles", `{"roles":[`+list+`],"reason":"r"}`, nil)
		}
		recovered := func() (l api.RecoveredList) {
			w.good(w.token, "GET", "/recovered", "", &l)
			return l
		}
		gone, demoted, stays := w.hire("gus", "responder"), w.hire("bea", "responder", "commander"), w.hire("cem", "responder")
		w.passwd(stays.Token, passphrase)
		var session api.Session
		w.good("", "POST", "/session", login("cem", passphrase), &session)
		var revoked, kept api.Token
		for _, token := range []*api.Token{&revoked, &kept} {
			w.good(stays.Token, "POST", "/tokens", `{"name":"ci","roles":["responder"],"scopes":["point.read"],"expires_in":"1d"}`, token)
		}
		lost := w.hire("fay", "responder")
		var fresh api.NamedOperator
		w.good(w.token, "POST", "/operators", `{"name":"dan","roles":["responder"]}`, &fresh)
		old := backup()

		w.good(w.token, "DELETE", "/operators/"+gone.ID+"?reason=left", "", nil)
		roles(demoted.ID, `"responder","approver"`)
		w.good(w.token, "DELETE", "/tokens/"+revoked.ID+"?reason=leaked", "", nil)
		w.good(stays.Token, "PUT", "/password", jsonText(api.NewPassword{Current: passphrase, Password: "another phrase of words"}), nil)
		enrolled := w.enrol(fresh.Token)
		replaced, err := w.c.ReplaceToken("fay")
		must(t, err)

		for range 2 {
			restore(old)
			for _, token := range []string{gone.Token, revoked.Token, session.Token, fresh.Token, lost.Token} {
				w.fails("unauthenticated", token, "GET", "/points", "")
			}
			for _, token := range []string{stays.Token, kept.Token, enrolled, replaced} {
				w.good(token, "GET", "/points", "", nil)
			}
			w.fails("login_failed", "", "POST", "/session", login("cem", passphrase))
			if got := w.operatorNamed("bea").Roles.String(); got != "responder" {
				t.Errorf("roles after the restore: %s", got)
			}
			_, err := w.c.Execute(t.Context(), core.System, func(*state.State, time.Time) ([]core.Draft, error) { // as when a gateway reports
				return []core.Draft{{Kind: entry.TypeReserved, Body: entry.ReservedBody{Reason: "a gateway holds more"}}}, nil
			})
			must(t, err)
			w.restart()
			if l := recovered(); !l.AccessKnown || !wordstest.Match(strings.Join(l.AccessEnded, ", "), "operator gus ... removed, bea ... responder, API token t-1 ... revoked, cem's password ...") {
				t.Errorf("%+v", l)
			}
		}

		// What was granted after one restore stays after the next.
		roles(demoted.ID, `"commander"`)
		w.passwd(stays.Token, passphrase)
		restore(backup())
		w.good("", "POST", "/session", login("cem", passphrase), nil)
		if got := w.operatorNamed("bea").Roles.String(); got != "commander" {
			t.Errorf("roles after the next restore: %s", got)
		}

		// Two restores of one backup give the same id to two operators.
		restore(old)
		pat := w.hire("pat", "viewer")
		w.good(w.token, "DELETE", "/operators/"+pat.ID+"?reason=left", "", nil)
		restore(old)
		var quinn api.NamedOperator
		if w.good(w.token, "POST", "/operators", `{"name":"quinn","roles":["responder"]}`, &quinn); quinn.ID != pat.ID {
			t.Fatal("the ids differ: nothing is tested")
		}
		restore(backup())
		w.fails("unauthenticated", pat.Token, "GET", "/points", "")
		w.good(quinn.Token, "GET", "/points", "", nil)

		// The administrator who has removed the first one is not in the backup.
		w.good(w.hire("eve", "administrator").Token, "DELETE", "/operators/op-1?reason=left", "", nil)
		restore(old)
		if w.good(w.token, "GET", "/points", "", nil); w.alarms() != 1 || len(recovered().AccessLeft) != 1 {
			t.Error("nothing says that the last administrator is back")
		}

		must(t, os.Remove(file))
		for range 2 { // the second time there is a file, which is younger than the backup
			restore(old)
			if w.restart(); recovered().AccessKnown {
				t.Error("the missing revocations go unnoticed")
			}
		}
	})
}

// After a restore no id is used twice, for any kind of item.
func TestIDsAreReserved(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.create(stopLarge)
		w.ok(201, "POST", "/incidents", `{"title":"one"}`, nil)
		w.stop()
		w.config = func(c *core.Config) { c.Restored = "restored by a test" }
		w.start()
		w.config = nil
		w.restart()
		var k, in struct {
			ID string `json:"id"`
		}
		w.ok(201, "POST", "/keys", `{"org":"acme"}`, &k)
		w.ok(201, "POST", "/incidents", `{"title":"two"}`, &in)
		if c := w.create(stopLarge); c.ID != "c-100000" || k.ID != "k-100000" || in.ID != "i-100000" {
			t.Error(c.ID, k.ID, in.ID)
		}
		var list api.IncidentList
		if w.ok(200, "GET", "/incidents?limit=1", "", &list); list.After != "i-100000" {
			t.Errorf("%+v", list)
		}
		next := list.After
		list = api.IncidentList{}
		if w.ok(200, "GET", "/incidents?limit=1&after="+next, "", &list); len(list.Incidents) != 1 || list.Incidents[0].ID != "i-1" {
			t.Errorf("%+v", list)
		}
	})
}

// A join token that is open in the backup may have been used since, by a gateway that was revoked.
func TestARestoreEndsOpenJoinTokens(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		j := newJoiners(t)
		tok := j.make("gw-2", "")
		j.stop()
		joining := j.config
		j.config = func(c *core.Config) { joining(c); c.Restored = "restored by a test" }
		j.start()
		_, csr := request(t)
		j.fails("join_token_revoked", "", "POST", "/join", joinText(tok.Gateway, tok.Secret, csr))
	})
}
