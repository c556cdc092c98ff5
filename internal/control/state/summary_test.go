package state

import (
	"maps"
	"strconv"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
)

func TestSummary_MoreEndsThanAreKept(t *testing.T) {
	t.Parallel()
	const ended = endsKept + endsKept/5
	s, byID := New(), map[string]bool{}
	for n := range uint64(ended + 1) {
		r := &Record{Revision: n + 1, History: []api.Change{{Entry: n}}}
		if r.ID = strconv.FormatUint(n, 10); n > 0 {
			r.Gone = "expired"
		}
		s.Insert(r)
		byID[r.ID] = true
		LimitEnded(s, byID)
	}
	for _, recent := range []int{0, 1, endsKept, endsKept + 1, ended} {
		got := s.UnendedOr(func(e End) bool { return int(e.Entry) > ended-recent })
		if len(got) != recent+1 || got[0].ID != "0" {
			t.Errorf("got %d corrections for %d recent ends and one open correction", len(got), recent)
		}
	}
	if len(byID) >= ended {
		t.Errorf("%d values are kept", len(byID))
	}
	for r := range s.CorrectionsFrom(0) {
		if !byID[r.ID] && !s.IsForgotten(r) {
			t.Fatalf("the value of correction %s was deleted too early", r.ID)
		}
	}
}

func TestFingerprintsUsed(t *testing.T) {
	t.Parallel()
	s, since := New(), time.Unix(1000, 0)
	for n, c := range []struct {
		like, gone string
		changed    time.Duration
	}{
		{"active", "", -time.Hour},
		{"old", "lifted", -time.Second},
		{"recent", "expired", time.Second},
		{"", "lifted", time.Minute},
	} {
		r := &Record{Revision: uint64(n + 1), History: []api.Change{{Entry: uint64(n)}}}
		r.ID, r.Gone, r.Changed = strconv.Itoa(n), c.gone, since.Add(c.changed)
		r.Params.Filter = &correction.Filter{Like: c.like, Fingerprint: c.like}
		s.Insert(r)
	}
	if got := s.FingerprintsUsed(since); !maps.Equal(got, map[string]bool{"active": true, "recent": true}) {
		t.Errorf("got %v, want those of the active and the recent filter", got)
	}
}
