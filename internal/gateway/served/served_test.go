package served

import (
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/lib/testx"
)

func TestSampler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, from := New(), Source{Upstream: "openai", Requested: "m"}
		for _, version := range []string{"v1", "v2", "v1"} {
			if !s.Draw(from) || s.Draw(from) || !s.Draw(Source{Upstream: "openai", Requested: "pinned"}) {
				t.Fatal("want one sample per second for each source")
			}
			s.Note(from, version)
			time.Sleep(time.Second)
		}
		if n := testx.AllocsPerRun(t, 10, func() { s.Draw(from) }); n != 0 {
			t.Errorf("a draw has %v allocations", n)
		}
		for range 3 {
			if got := s.Report(false, time.Minute); len(got) != 2 || got[1].Version != "v1" {
				t.Errorf("while disconnected: %v", got)
			}
			time.Sleep(time.Hour)
		}
		if got := s.Report(true, time.Minute); len(got) != 0 || s.sources.Size() != 0 {
			t.Errorf("old reports or idle sources remain: %v", got)
		}
	})
}

func TestSampler_ReportsARepairAfterAStage(t *testing.T) {
	t.Parallel()
	s := New()
	for _, response := range []struct{ stage, version string }{{"", "good"}, {"first", "bad"}, {"", "good"}} {
		from := Source{Requested: "m", Stage: response.stage}
		s.Draw(from)
		s.Note(from, response.version)
	}
	if got := s.Report(true, time.Minute); len(got) != 2 || got[1].Version != "good" {
		t.Errorf("got %v", got)
	}
}
