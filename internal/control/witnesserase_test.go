package control

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/records/retention"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// bringing writes an entry with personal values: a hold whose reason names them.
func (w *world) bringing(values ...string) (names []string) {
	w.t.Helper()
	p := core.Private{Values: map[string][]byte{}}
	for _, v := range values {
		name, sealed := ledger.Commit([]byte(v))
		names = append(names, name)
		p.Values[name] = sealed
	}
	p.Body = entry.HoldBody{ID: "h-1", Reason: strings.Join(names, " ")}
	_, err := w.c.Execute(w.t.Context(), "op-1", func(*state.State, time.Time) ([]core.Draft, error) {
		return []core.Draft{{Kind: entry.TypeHold, Body: p}}, nil
	})
	must(w.t, err)
	return names
}

func TestErasePersonal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		names := w.bringing("Ada Lovelace", "Grace Hopper")
		if text, erased, err := w.c.Personal(t.Context(), names[0]); text != "Ada Lovelace" || erased || err != nil {
			t.Fatal(text, erased, err)
		}
		w.prove(w.token)
		path := "/personal/" + names[0] + "/erase"
		w.bad(422, "invalid_field", "POST", path, `{"reason":""}`)
		for _, name := range []string{"x", strings.Repeat("0", 64), strings.ToUpper(names[0])} {
			w.bad(404, "not_found", "POST", "/personal/"+name+"/erase", `{"reason":"r"}`)
		}
		var v, again api.Erasure
		w.ok(200, "POST", path, `{"reason":"asked for"}`, &v)
		if v.Commitment != names[0] || v.Entry == 0 || !v.Gone {
			t.Fatalf("%+v", v)
		}
		size := w.c.Cfg.Log.Size()
		w.ok(200, "POST", path, `{"reason":"asked for again"}`, &again)
		if again != v || w.c.Cfg.Log.Size() != size {
			t.Errorf("erased twice: %+v", again)
		}
		if text, erased, err := w.c.Personal(t.Context(), names[0]); text != "" || !erased || err != nil {
			t.Error(text, erased, err)
		}
		if text, _, _ := w.c.Personal(t.Context(), names[1]); text != "Grace Hopper" {
			t.Error("another value went with it")
		}
		w.restart()
		w.ok(200, "POST", path, `{"reason":"asked for again"}`, &again)
		if again != v {
			t.Errorf("after a restart: %+v", again)
		}
	})
}

// TestEraseAfterACrash checks a crash after which the entry is durable and the values still
// exist.
func TestEraseAfterACrash(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		names := w.bringing("Ada Lovelace")
		w.log.keepErased.Store(true) // Otherwise the job that runs once after the start might delete the value.
		_, err := w.c.Execute(t.Context(), "op-1", func(s *state.State, _ time.Time) ([]core.Draft, error) {
			return retention.Erasing(s, "asked for", names...), nil
		})
		must(t, err)
		if _, erased, _ := w.c.Personal(t.Context(), names[0]); erased {
			t.Fatal("erased already: nothing is tested")
		}
		w.restart()
		for begun := time.Now(); ; time.Sleep(time.Millisecond) {
			if _, erased, err := w.c.Personal(t.Context(), names[0]); erased {
				break
			} else if err != nil || time.Since(begun) > 30*time.Second {
				t.Fatal("not made up for", err)
			}
		}
		w.stop()
		files, err := filepath.Glob(filepath.Join(w.dir, "*"))
		must(t, err)
		for _, f := range files {
			if data, err := os.ReadFile(f); err == nil && strings.Contains(string(data), "Ada Lovelace") {
				t.Error("still in", f)
			}
		}
	})
}
