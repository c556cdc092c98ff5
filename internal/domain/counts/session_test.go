package counts

import (
	"testing"
	"time"
)

func TestBook_PutSession(t *testing.T) {
	t.Parallel()
	old := Session{ID: 1, Began: 5000, Steps: 3}
	for name, tc := range map[string]struct {
		report   Session
		replaces bool
	}{
		"as many steps":           {Session{ID: 1, Began: 5000, Steps: 3, Spend: 1}, true},
		"began a second later":    {Session{ID: 1, Began: 6000, Steps: 1}, false},
		"began after that second": {Session{ID: 1, Began: 6001, Steps: 1}, true},
	} {
		b := NewBook()
		b.putSession(old)
		b.putSession(tc.report)
		checkEqual(t, name, b.sessions[1] == tc.report, tc.replaces)
	}
}

func TestBook_DropsTheIdlestSessionsWhenFull(t *testing.T) {
	t.Parallel()
	b := NewBook()
	for id := range uint64(MaxSessions) {
		b.sessions[id] = Session{ID: id, Last: int64(id)}
	}
	b.putSession(Session{ID: 0, Steps: 1})
	checkEqual(t, "sessions after an update", len(b.sessions), MaxSessions)

	b.putSession(Session{ID: MaxSessions})
	evicted := MaxSessions + 1 - len(b.sessions)
	if evicted < MaxSessions/32 || evicted > MaxSessions/4 {
		t.Errorf("%d sessions were deleted, want about an eighth", evicted)
	}
	for id := uint64(evicted) + 1; id <= MaxSessions; id++ {
		if b.sessions[id].ID != id {
			t.Fatalf("session %d was deleted before an older one", id)
		}
	}
	if _, kept := b.sessions[0]; kept || !b.NeedsRewrite() {
		t.Error("the least recently used session was not deleted")
	}
}

func TestBook_KeepsMostSessionsOfTheSameAge(t *testing.T) {
	t.Parallel()
	b := NewBook()
	for id := range uint64(MaxSessions) {
		b.sessions[id] = Session{ID: id}
	}
	b.evictSessions()
	checkEqual(t, "sessions", len(b.sessions), MaxSessions-MaxSessions/8)
}

// BenchmarkLongestHold reports the longest of the calls that need the book's lock while 200,000 sessions arrive.
func BenchmarkLongestHold(b *testing.B) {
	var longest time.Duration
	measure := func(call func()) {
		began := time.Now()
		call()
		longest = max(longest, time.Since(began))
	}
	for b.Loop() {
		book := NewBook()
		for batch := range 200_000 / SessionBatch {
			request := &Request{Gateway: "gw-1"}
			for i := range SessionBatch {
				request.Sessions = append(request.Sessions, Session{ID: uint64(batch*SessionBatch + i), Last: int64(-i)})
			}
			measure(func() { book.Apply(request, start.Add(time.Duration(batch)*time.Second), nil) })
			measure(func() { book.TakeChanges(book.NeedsRewrite()) })
		}
		measure(func() { book.TidySessions(start, false) })
	}
	b.ReportMetric(longest.Seconds()*1000, "longest-ms")
}

func TestBook_TidySessions(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		idle         time.Duration
		capped, kept bool
	}{
		"idle for a day":     {SessionKept, true, true},
		"idle for longer":    {SessionKept + 1, true, false},
		"no cap is in force": {0, false, false},
	} {
		b := NewBook()
		b.putSession(Session{Last: start.UnixMilli()})
		b.TidySessions(start.Add(tc.idle), tc.capped)
		checkEqual(t, name, !b.IsEmpty(), tc.kept)
	}
}
