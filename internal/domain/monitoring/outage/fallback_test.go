package outage_test

import (
	"testing"
	"time"

	"andon/internal/domain/monitoring/outage"
)

func TestOmitOneCallersFailovers(t *testing.T) {
	t.Parallel()
	zero := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	until := zero.Add(time.Minute)
	moved := outage.Failure{At: zero, Count: 30, Caller: "a", FallbackFor: "large"}
	for name, tc := range map[string]struct {
		servedAtFirst string // "": the first model has an outage
		more          outage.Failure
		isFailing     bool
	}{
		"the first model serves another key": {"b", moved, false},
		"the first model has an outage":      {"", moved, true},
		"there is only one key":              {"a", moved, true},
		"a second key fails":                 {"b", outage.Failure{Count: 1, Caller: "b", FallbackFor: "large"}, true},
		"one direct request fails":           {"b", outage.Failure{Count: 1, Caller: "a"}, false},
		"many direct requests fail":          {"b", outage.Failure{Count: 20, Caller: "a"}, true},
		"the fallback has no credit":         {"b", outage.Failure{Count: 20, Caller: "a", FallbackFor: "large", Error: outage.ErrorNoCredit}, true},
	} {
		var fallback outage.History
		tc.more.At = zero
		fallback.AddFailure(moved)
		fallback.AddFailure(tc.more)
		var first *outage.History
		if tc.servedAtFirst != "" {
			first = new(outage.History)
			first.AddServed(zero, tc.servedAtFirst, 1)
		}
		rest := fallback.OmitOneCallersFailovers(zero, until, func(string) *outage.History { return first })
		if _, isFailing := rest.FindStart(zero, until, false); isFailing != tc.isFailing {
			t.Errorf("%s: failing is %t", name, isFailing)
		}
		if failed := fallback.Measure(zero, until).Failed; failed != moved.Count+tc.more.Count {
			t.Errorf("%s: the history itself now has %d failures", name, failed)
		}
	}
}
