package outage_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/order"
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
		"half of 20":                  {[]outageStep{{served: 10, failed: 10}}, 0},
		"19 failures":                 {[]outageStep{{failed: 19}}, -1},
		"just under half":             {[]outageStep{{served: 51, failed: 49}}, -1},
		"one failure in 20 s":         {repeatOutageStep(outageStep{failed: 1}, 20, 20), 0},
		"after busy minutes":          {slices.Concat(busy, repeatOutageStep(outageStep{second: 60, caller: "a", failed: 100}, 1, 15)), 60},
		"a fifth of a busy model":     {slices.Concat(busy, repeatOutageStep(outageStep{caller: "b", failed: 12}, 1, 60), repeatOutageStep(outageStep{caller: "c", failed: 12}, 1, 60)), -1},
		"one caller's failures":       {slices.Concat(repeatOutageStep(outageStep{caller: "a", served: 2}, 10, 8), repeatOutageStep(outageStep{caller: "b", failed: 50}, 1, 60)), -1},
		"one caller on a quiet model": {[]outageStep{{caller: "a", served: 6}, {caller: "b", served: 6}, {second: 3, caller: "c", failed: 30}}, -1},
		"the only caller":             {[]outageStep{{caller: "a", served: 1}, {second: 3, caller: "a", failed: 30}}, 3},
		"the only caller left":        {slices.Concat([]outageStep{{caller: "a", served: 1}}, repeatOutageStep(outageStep{second: 3, caller: "b", failed: 2}, 1, 30)), 12},
		"others are rarely served":    {slices.Concat([]outageStep{{second: 15, caller: "a", served: 1}}, repeatOutageStep(outageStep{caller: "b", failed: 1}, 1, 120)), -1},
		"then another fails too":      {[]outageStep{{caller: "b", failed: 15}, {second: 5, caller: "a", served: 1}, {second: 60, caller: "a", failed: 5}}, 0},
		"already recovered":           {[]outageStep{{failed: 50}, {second: 5, served: 10}}, -1},
		"three withdrawals":           {[]outageStep{{served: 50}, {second: 2, withdrawn: 3}}, 2},
		"two withdrawals":             {[]outageStep{{served: 50}, {second: 2, withdrawn: 2}}, -1},
		"served after them":           {[]outageStep{{withdrawn: 5}, {second: 9, served: 1}}, -1},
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

func TestFigures_ListMissingSettings(t *testing.T) {
	t.Parallel()
	hasFallback := order.ModelNames{Fallback: "small"}
	hasAll := order.ModelNames{Fallback: "small", FailsOverIfFailing: true, FailsOverIfWithdrawn: true}
	withdrawn := outage.Figures{Cause: order.CauseWithdrawn, Error: "404"}
	for _, tc := range []struct {
		figures outage.Figures
		reports []order.ModelNames
		want    string
	}{
		{outage.Figures{Error: "503"}, []order.ModelNames{{}}, "fallback on_failing"},
		{outage.Figures{Error: "503"}, []order.ModelNames{hasAll, hasFallback}, "on_failing"},
		{outage.Figures{Error: outage.ErrorNoCredit}, []order.ModelNames{hasFallback}, "on_failing"},
		{outage.Figures{Error: outage.ErrorNoCredit}, []order.ModelNames{hasAll}, ""},
		{outage.Figures{Error: "429"}, []order.ModelNames{{}}, ""},
		{outage.Figures{Error: "redirect"}, []order.ModelNames{{}}, ""},
		{outage.Figures{Error: "timeout"}, []order.ModelNames{{}}, "fallback"},
		{withdrawn, []order.ModelNames{hasFallback}, "on_withdrawn"},
		{withdrawn, []order.ModelNames{hasAll}, ""},
	} {
		if got := strings.Join(tc.figures.ListMissingSettings(tc.reports), " "); got != tc.want {
			t.Errorf("%+v with %+v: got %q, want %q", tc.figures, tc.reports, got, tc.want)
		}
	}
}
