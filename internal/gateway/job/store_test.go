package job

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/order"
)

var quiet = slog.New(slog.DiscardHandler)

// The file on disk may contain anything: it is read as far as possible.
func FuzzOpen(f *testing.F) {
	f.Add([]byte(`{"id":"b","kind":"batch","upstream":"sim","state":"running","facts":[{"model":"sim-large","n":1}]}` + "\n"))
	f.Add([]byte("{}\n\x00\n{\"gone\":true}\n[]"))
	f.Fuzz(func(t *testing.T, data []byte) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, FileName), data, 0o600); err != nil {
			t.Fatal(err)
		}
		s := Open(dir, quiet)
		a := s.Answer(&order.WorksAsk{})
		for _, j := range s.Running() {
			s.change(j, func() { j.State = order.WorkEnded })
		}
		if n := s.Count(); n != 0 {
			t.Fatalf("%d still run", n)
		}
		s.disk.compact(s)
		s.disk.close()
		again := Open(dir, quiet)
		if b := again.Answer(&order.WorksAsk{}); b.Total != a.Total {
			t.Fatalf("%d were kept of %d", b.Total, a.Total)
		}
	})
}

// The newest jobs are stored, and running ones for longer than ended ones. The file's size
// depends on the stored jobs, not on the number of changes.
func TestJobsAreBounded(t *testing.T) {
	dir := t.TempDir()
	s := Open(dir, quiet)
	add := func(i int, state string) *Job {
		j := &Job{ID: "b-" + string(rune('0'+i%10)) + time.Duration(i).String(), Kind: Batch, Upstream: "sim", State: state}
		s.put(j)
		return j
	}
	running := add(0, order.WorkRunning)
	for i := 1; i <= maxJobs+10; i++ {
		add(i, order.WorkEnded)
	}
	if len(s.byID) != maxJobs || s.Find("sim", running.ID) == nil {
		t.Fatalf("%d are known", len(s.byID))
	}
	for i := range 5000 {
		s.change(running, func() { running.Attempts = i })
	}
	for j := range s.changed {
		s.disk.save(s, j)
	}
	s.disk.lines = 3 * maxJobs
	s.disk.flush(s, time.Now())
	if s.disk.lines != maxJobs {
		t.Errorf("%d lines are kept", s.disk.lines)
	}
	s.disk.close()
	again := Open(dir, quiet)
	if len(again.byID) != maxJobs || again.Count() != 1 || again.Find("sim", running.ID).Attempts != 4999 {
		t.Errorf("%d are known after a restart, %d run", len(again.byID), again.Count())
	}
}
