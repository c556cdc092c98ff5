package follow

import (
	"fmt"
	"testing"
	"time"

	"andon/correction"
)

// jumpy is a machine whose clock shows base at start and then runs correctly.
type jumpy struct {
	base time.Time
	mono time.Duration
}

func (j *jumpy) now() time.Time { return j.base.Add(j.mono) }

var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func refusedAt(t *testing.T, c *Clock, text string) bool {
	t.Helper()
	k := must(correction.Parse([]byte(text)))
	p := must(correction.Compile([]correction.Correction{k}))
	now, _ := c.Span()
	var v correction.Verdict
	p.Decide(&correction.Request{}, now, &v)
	return !v.Allowed()
}

const (
	endsAtOne   = `{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"t","expires_at":"2026-11-23T13:00:00Z"}`
	startsAtOne = `{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"t","starts_at":"2026-11-23T13:00:00Z"}`
)

func TestControlsTimeRulesWhileTheLeaseHolds(t *testing.T) {
	j := &jumpy{base: noon.Add(time.Second)} // this machine is a second ahead
	c := newClock(j.now, time.Time{})
	c.Heard(noon, 0, int64(15*time.Second))
	now, _ := c.Span()
	if now.Early != noon.UnixNano() || now.Late != now.Early {
		t.Errorf("%v, want control's noon", now)
	}
}

func TestClockFarFromControlsBelievesBoth(t *testing.T) {
	for name, off := range map[string]time.Duration{"ahead": 2 * time.Hour, "behind": -2 * time.Hour} {
		j := &jumpy{base: noon.Add(off)}
		c := newClock(j.now, time.Time{})
		c.Heard(noon, 0, int64(15*time.Second))
		if !refusedAt(t, c, endsAtOne) {
			t.Errorf("machine %s: what ends in an hour has ended", name)
		}
		if got := refusedAt(t, c, startsAtOne); got != (off > 0) {
			t.Errorf("machine %s: what starts in an hour is in force: %v", name, got)
		}
	}
}

func TestStartWithAClockSetBack(t *testing.T) {
	// According to the last order it is noon; the machine's clock shows ten.
	j := &jumpy{base: noon.Add(-2 * time.Hour)}
	c := newClock(j.now, noon)
	j.mono = time.Hour + time.Minute
	if !refusedAt(t, c, startsAtOne) {
		t.Error("what starts an hour after the last order is not in force an hour later")
	}
	if !refusedAt(t, c, endsAtOne) {
		t.Error("what ends at one has ended, by a machine that says eleven")
	}
}

func TestLeaseNeverShortensAndEnds(t *testing.T) {
	var l Lease
	l.end()
	if !l.Over(-1 << 62) {
		t.Error("a gateway starts with a lease")
	}
	l.renew(100)
	l.renew(50)
	if l.Over(99) || !l.Over(100) {
		t.Error("the lease does not end when it was granted to")
	}
}

func TestClock_ControlIsReliableOnlyDuringALease(t *testing.T) {
	t.Parallel()
	c := newClock((&jumpy{base: noon}).now, time.Time{})
	_, reliable := c.Control(-1)
	expectEqual(t, "before the first lease", reliable, false)
	c.Heard(noon, 0, 10)
	for mono, want := range map[int64]bool{9: true, 10: false} {
		_, reliable := c.Control(mono)
		expectEqual(t, fmt.Sprint("at ", mono), reliable, want)
	}
}

func TestClock_Span(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, c := range map[string]struct {
		stored, control time.Duration // relative to the machine's clock at the start
		lease           int64
		early, late     time.Duration
	}{
		"the clocks agree":                  {0, agree - 1, 1, agree - 1, agree - 1},
		"the lease has just ended":          {0, s, 0, 0, s},
		"too far from the machine's clock":  {s, agree, 1, 0, agree},
		"too far from the last stored time": {s + agree, s, 1, 0, s + agree},
	} {
		clock := newClock((&jumpy{base: noon}).now, noon.Add(c.stored))
		clock.Heard(noon.Add(c.control), 0, c.lease)
		got, _ := clock.Span()
		expectEqual(t, name, got, correction.Span{Early: noon.Add(c.early).UnixNano(), Late: noon.Add(c.late).UnixNano()})
	}
}
