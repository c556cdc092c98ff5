package failover

import (
	"log/slog"
	"testing"
	"time"

	"andon/order"
)

var (
	target = Target{Model: "large", BaseURL: "http://provider", UpstreamModel: "large"}
	causes = []string{order.CauseWithdrawn, order.CauseFailing}
	start  = time.Now()
)

func open(dir string, now time.Time) *Tracker {
	return Open(dir, slog.New(slog.DiscardHandler), now).Track(target, causes)
}

// play counts a success for each "s", a withdrawal for each "w" and a failure for each "f". A space takes 15 seconds.
func play(tr *Tracker, events string) *Tracker {
	now := start
	for _, e := range events {
		switch e {
		case 's':
			tr.NoteAnswer(now, 1)
			tr.CountSuccess(now, acme, false)
		case 'w':
			tr.CountFailure(now, acme, order.CauseWithdrawn, false)
		case 'f':
			tr.CountFailure(now, acme, order.CauseFailing, false)
		default:
			now = now.Add(15 * time.Second)
		}
	}
	return tr
}

func TestThresholds(t *testing.T) {
	for events, want := range map[string]string{
		"wwsww": "", "www": "withdrawn", "wwws": "withdrawn",
		"fffffffffffffffffff": "", "sssssssssssffffffffff": "", "ssssssssss ffffffffff": "failing", "ffffffffffssssssssss": "failing",
		"ffffffffff  ffffffffff": "", "ffffffffff   ffffffffff": "",
	} {
		if got := play(open(t.TempDir(), start), events).Cause(); got != want {
			t.Errorf("%q: the cause is %q, want %q", events, got, want)
		}
	}
}

func TestTrialsBackOffAndTrafficReturns(t *testing.T) {
	tr, now := play(open(t.TempDir(), start), "www"), start
	takeTrialAfter := func(seconds time.Duration) {
		t.Helper()
		if now = now.Add(seconds * time.Second); tr.TakeTrial(now.Add(-time.Second), acme) || !tr.TakeTrial(now, acme) || tr.TakeTrial(now, acme) {
			t.Fatalf("there is not exactly one trial at %v", now.Sub(start))
		}
	}
	for _, pause := range []time.Duration{30, 60, 120, 240, 480, 600} {
		takeTrialAfter(pause)
		tr.CountFailure(now, acme, order.CauseWithdrawn, true)
	}
	for _, successes := range []int{20, 30} {
		takeTrialAfter(600)
		for range successes {
			tr.CountSuccess(now, acme, true)
			takeTrialAfter(10)
		}
		if successes < 30 {
			tr.CountFailure(now, acme, order.CauseFailing, true)
		}
	}
	if tr.CountSuccess(now, acme, true); tr.Cause() != "" {
		t.Error("traffic has not returned after five minutes of successful trials")
	}
}

func TestRestartsRetriesAndConfiguration(t *testing.T) {
	dir, nextWeek := t.TempDir(), start.Add(knownFor+time.Hour)
	tr := play(open(dir, start), "s")
	if !tr.HasAnswered(start) || tr.HasAnswered(nextWeek) {
		t.Error("a success must count for seven days")
	}
	tr.set.ApplyRetries(map[string]uint64{"large": 1}, start)
	if err := play(tr, "www").set.save(); err != nil {
		t.Fatal(err)
	}
	if yesterday := start.Add(-24 * time.Hour); !open(dir, yesterday).TakeTrial(yesterday.Add(firstPause), acme) {
		t.Error("a clock that was set back delays the trial")
	}
	if open(dir, start).set.Track(target, causes[1:]).Cause() != "" {
		t.Error("the failover outlasts its setting")
	}
	tr = open(dir, start)
	if tr.set.ApplyRetries(map[string]uint64{"large": 1, "other": 2}, start); tr.Cause() == "" || !tr.HasAnswered(nextWeek) {
		t.Error("the failover was lost")
	}
	if tr.set.ApplyRetries(map[string]uint64{"large": 3}, nextWeek); tr.Cause() != "" || !tr.HasAnswered(nextWeek) {
		t.Error("a retry must end the failover, and allow another one")
	}
}
