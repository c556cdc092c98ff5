package control

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// Approvers see which entries change, also after a restart. When the request has ended, no file
// has their names, the ledger included.
func TestNamesOfListEntriesLastAsLongAsTheirRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const name = "mallory-4711"
		w := newWorld(t, nil)
		tok := w.rules(house, nil)
		w.ok(201, "PUT", "/lists/bad?dimension=users&reason=r", name+"\neve\n", nil)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"lists":["bad"]},"reason":"r"}`)
		a := w.asked(tok["com"], "/lists/bad/remove", `{"entries":["`+name+`"],"reason":"r"}`)
		for range 2 {
			if !slices.ContainsFunc(a.Changes, func(c api.ActChange) bool { return c.What == api.ChangeEnds && c.Subject == name }) {
				t.Fatalf("%s", jsonText(a))
			}
			w.restart()
			w.c.recordOnce(t.Context())
			id := a.ID
			a = api.PendingAct{}
			w.ok(200, "GET", "/approvals/"+id, "", &a)
		}
		if v := w.approve(tok["ap1"], a.ID); v.State != "carried" {
			t.Fatalf("%s", jsonText(v))
		}
		w.c.recordOnce(t.Context())
		sawRequest := false
		err := filepath.WalkDir(w.dir, func(file string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			data, err := os.ReadFile(file)
			if errors.Is(err, fs.ErrNotExist) { // The running control plane has just renamed a temporary file.
				return nil
			}
			if bytes.Contains(data, []byte(name)) {
				t.Errorf("%s has the name", file)
			}
			sawRequest = sawRequest || bytes.Contains(data, []byte(a.Says))
			return err
		})
		if err != nil || !sawRequest {
			t.Errorf("the ledger was not searched: %v", err)
		}
	})
}
