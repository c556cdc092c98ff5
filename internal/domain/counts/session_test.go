package counts

import (
	"testing"
	"time"

	"andon/correction"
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
	checkEqual(t, "sessions after a new one", len(b.sessions), MaxSessions-MaxSessions/8+1)
	if _, kept := b.sessions[0]; kept || !b.NeedsRewrite() {
		t.Error("the least recently used session was not deleted")
	}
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

func TestCapsSessions(t *testing.T) {
	t.Parallel()
	for clamp, want := range map[string]bool{"session_steps": true, "session_spend": true, "max_tokens": false} {
		var c correction.Correction
		c.Params.Clamp = map[string]float64{clamp: 5}
		checkEqual(t, clamp, CapsSessions(&c), want)
	}
}
