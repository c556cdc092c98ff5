package outage_test

import (
	"slices"
	"testing"
	"time"

	"andon/internal/domain/monitoring/outage"
)

// outageStep is what one caller's requests did, some seconds into a test.
type outageStep struct {
	second                    int
	caller                    string
	served, failed, withdrawn int64
}

func repeatOutageStep(step outageStep, every, times int) (steps []outageStep) {
	for range times {
		steps = append(steps, step)
		step.second += every
	}
	return steps
}

func TestOutageHistory(t *testing.T) {
	t.Parallel()
	busy := repeatOutageStep(outageStep{caller: "a", served: 1000}, 10, 6)
	for name, tc := range map[string]struct {
		steps []outageStep
		start int // -1: the model is not failing
	}{
		"half of 20":              {[]outageStep{{served: 10, failed: 10}}, 0},
		"19 failures":             {[]outageStep{{failed: 19}}, -1},
		"just under half":         {[]outageStep{{served: 51, failed: 49}}, -1},
		"one failure in 20 s":     {repeatOutageStep(outageStep{failed: 1}, 20, 20), 0},
		"after busy minutes":      {slices.Concat(busy, repeatOutageStep(outageStep{second: 60, caller: "a", failed: 100}, 1, 15)), 60},
		"a fifth of a busy model": {slices.Concat(busy, repeatOutageStep(outageStep{caller: "b", failed: 12}, 1, 60), repeatOutageStep(outageStep{caller: "c", failed: 12}, 1, 60)), -1},
		"one caller's failures":   {slices.Concat(repeatOutageStep(outageStep{caller: "a", served: 2}, 10, 8), repeatOutageStep(outageStep{caller: "b", failed: 50}, 1, 60)), -1},
		"already recovered":       {[]outageStep{{failed: 50}, {second: 5, served: 10}}, -1},
		"three withdrawals":       {[]outageStep{{served: 50}, {second: 2, withdrawn: 3}}, 2},
		"two withdrawals":         {[]outageStep{{served: 50}, {second: 2, withdrawn: 2}}, -1},
		"served after them":       {[]outageStep{{withdrawn: 5}, {second: 9, served: 1}}, -1},
	} {
		zero := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
		var h outage.History
		for _, s := range tc.steps {
			at := zero.Add(time.Duration(s.second) * time.Second)
			if n := s.failed + s.withdrawn; n > 0 {
				h.AddFailure(outage.Failure{At: at, Count: n, Caller: s.caller, Withdrawn: s.withdrawn > 0})
			}
			if s.served > 0 {
				h.AddServed(at, s.caller, s.served)
			}
		}
		start, isFailing := h.FindStart(zero, h.LastRequest().Add(12*time.Second), false)
		if isFailing != (tc.start >= 0) || isFailing && start.Sub(zero) != time.Duration(tc.start)*time.Second {
			t.Errorf("%s: failing is %t since %s, want a start at second %d", name, isFailing, start, tc.start)
		}
	}
}
