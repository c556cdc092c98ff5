package record

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

func TestExport_FromMemoryAndDisk(t *testing.T) {
	t.Parallel()
	const total = 3 * MinRequests
	now, start := noon, noon.Add(-time.Hour)
	cfg := Config{Requests: MinRequests, Disk: 1 << 30, Boot: "r-1-", Dir: t.TempDir(), Now: func() time.Time { return now }}
	r := New(cfg, names)
	for i := range int64(total) {
		id, user := strconv.FormatInt(i+1, 36), "kept"
		if i%512 == 511 {
			user = "erased"
		}
		fill(r, []Call{{ID: cfg.Boot + id, Name: "large", At: start.Add(time.Duration(i) * time.Second),
			ProviderID: NewProviderID([]byte(user + id)), Request: correction.Request{Users: []string{user}}}})
	}
	restart := func() {
		r.flushLocked()
		r.closeLocked()
		r = New(cfg, names)
	}
	expect := func(what string, until time.Time, want int, wantGap bool) {
		t.Helper()
		ids, gap := map[string]bool{}, false
		for at := new(order.ExportPlace); at != nil; {
			page := r.Export(&order.RequestsAsk{Since: start, Until: until, Oldest: true, Limit: 20}, *at)
			for _, x := range page.Requests {
				if ids[x.ProviderID] {
					t.Fatalf("%s: %s is exported twice", what, x.ID)
				} else if x.ProviderID+x.User != "" {
					ids[x.ProviderID] = true
				}
			}
			at, gap = page.Next, gap || page.Since.After(start)
		}
		if len(ids) != want || gap != wantGap {
			t.Errorf("%s: %d IDs, want %d; gap: %v", what, len(ids), want, gap)
		}
	}
	expect("everything", noon, total, false)
	expect("a window", start.Add(100*time.Second), 100, false)
	restart()
	expect("after a restart", noon, total, false)

	r.Erase(order.ErasedUsers{{User: names.number("erased")}: {}})
	expect("after an erasure", noon, total-6, false)
	files, _ := filepath.Glob(filepath.Join(cfg.Dir, "*"))
	for _, name := range files {
		if data, _ := os.ReadFile(name); bytes.Contains(data, []byte("erased")) {
			t.Errorf("%s still has an erased response ID", name)
		}
	}
	os.Truncate(r.pathOf(r.archive[1]), 100)
	expect("with a damaged file", noon, total-6-32, true)
	os.Remove(r.pathOf(r.archive[1]))
	restart()
	expect("with a missing file", noon, total-6-32, true)

	cfg.Disk = 10_000
	restart()
	if files, _ = filepath.Glob(filepath.Join(cfg.Dir, "*.old")); len(files) != 2 {
		t.Errorf("%d files of 4 KB fit into 10 KB", len(files))
	}
	now = now.Add(2 * DefaultKeep)
	r.view()
	if files, _ = filepath.Glob(filepath.Join(cfg.Dir, "*.old")); len(files) > 0 {
		t.Errorf("expired files remain: %v", files)
	}
}
