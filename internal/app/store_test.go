package app

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
	"andon/internal/lib/testx/bubble"
)

func TestStore_OnlyLocalFilesStayOutside(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		cfg := local(t)
		cfg.Control.Notices.Paused = true
		a, err := newApp(t, cfg, Control|Gateway|Sim, nil)
		if err != nil {
			t.Fatal(err)
		}
		shared := new(store.Memory)
		a.store = shared
		in := startInstallation(t, a)
		send := func(method, path, body string) { t.Helper(); in.command(a.OperatorToken, method, path, body, nil) }
		send("POST", "/signing-keys/rotate", `{"to":"file:second","reason":"yearly"}`)
		send("POST", "/ca/rotate", `{"reason":"yearly"}`)
		in.team(nil, map[string]string{})
		in.do("PUT", a.ControlURL()+"/api/v1/lists/banned?dimension=users&reason=abuse", a.OperatorToken, "user-5\n", "Content-Type", "text/plain")
		send("POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"lists":["banned"]},"reason":"abuse"}`)
		listed := in.key(`{"org":"acme","user":"user-5"}`)
		in.eventually("the gateway has fetched the list", func() bool {
			status, _, _ := in.chat(listed, "sim-small")
			return status == 403
		})
		send("POST", "/incidents", `{"title":"wrong doses","severity":"SEV-3"}`)
		send("POST", "/incidents/i-1/attachments?name=a.json", `{}`)
		send("POST", "/evidence", `{"incident":"i-1","reason":"before the fix"}`)
		send("POST", "/signals", `{"signals":[`+strings.Repeat(`{"type":"a","source":"s","title":"x"},`, 99)+`{"type":"a","source":"s","title":"x"}]}`)
		send("POST", "/signals", `{"type":"a","source":"s","title":"x"}`) // The first 100 are ledger entries.
		send("POST", "/notices", `{"to":["operations-phone"],"incident":"i-1","hold":true,"text":"Please call in."}`)
		send("PUT", "/password", `{"password":"seven lanterns over the quay"}`)
		if err := a.Stop(bounded(t)); err != nil {
			t.Fatal(err)
		}

		for _, prefix := range []string{"lists/", "attachments/", "evidence/", "signals/1", "notices/to-", "keys/second", "ca.next", "ledger.key", "order.key"} {
			if files, _ := shared.List(prefix); len(files) == 0 {
				t.Errorf("the store has no file that begins with %s", prefix)
			}
		}
		if people, _ := shared.Read("people.json"); !bytes.Contains(people, []byte("argon2id")) {
			t.Error("the store has no password hash")
		}
		for want, where := range map[config.Placement]store.Store{config.Shared: shared, config.Local: store.Dir(a.cfg.Data)} {
			files, err := where.List("")
			if err != nil || len(files) == 0 {
				t.Fatalf("%T has no files: %v", where, err)
			}
			for _, f := range files {
				if config.PlacementOf(f.Name)&want == 0 {
					t.Errorf("%s does not belong in a %T", f.Name, where)
				}
			}
		}
	})
}

func TestStore_KeysAreNeverReplaced(t *testing.T) {
	t.Parallel()
	load := func(files store.Store) (public string, err error) {
		a := &App{cfg: local(t), store: files}
		_, ledgerKey, ledgerErr := loadLedgerKey(files, "ledger.key", "acme")
		signer, orderErr := a.openSigner("", true)
		ca, err := a.authority()
		if err = errors.Join(err, ledgerErr, orderErr); err != nil {
			return "", err
		}
		return ledgerKey + signer.Public().String() + string(ca.PEM()), nil
	}
	shared := new(store.Memory)
	failing := func(prefix string, err error) store.Store {
		return storetest.Remote{Store: shared, Before: func(method, _ string) error {
			if strings.HasPrefix(method, prefix) {
				return err
			}
			return nil
		}}
	}
	want, err := load(shared)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := load(failing("Read", storetest.ErrDown)); !errors.Is(err, storetest.ErrDown) {
		t.Errorf("during an outage: %v", err)
	}
	if got, err := load(failing("Write", store.ErrReadOnly)); got != want {
		t.Errorf("a standby gets other keys: %v", err)
	}
}
