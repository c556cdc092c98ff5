// Package conformance defines the tests and levels of the conformance check, which finds out what
// another gateway does with Andon's refusals. The package outside runs the tests.
package conformance

import "andon/api"

// Model is the model that the check requests and stops.
const Model = "andon-check"

// MaxLevel is the level of a gateway that passes all tests.
const MaxLevel = 3

// The names of the tests.
const (
	ReachesProvider   = "reaches_provider"
	RefusesRequests   = "refuses_requests"
	RefusesCached     = "refuses_cached"
	RestoresAccess    = "restores_access"
	EndsStreams       = "ends_streams"
	EndsSilentStreams = "ends_silent_streams"
	TypedRefusal      = "typed_refusal"
	TypedStreamEnd    = "typed_stream_end"
)

// Tests returns all tests in the order of their levels. None of them has passed yet.
func Tests() []api.ConformanceTest {
	return []api.ConformanceTest{
		{Name: ReachesProvider, Level: 0},
		{Name: RefusesRequests, Level: 1}, {Name: RefusesCached, Level: 1}, {Name: RestoresAccess, Level: 1},
		{Name: EndsStreams, Level: 2}, {Name: EndsSilentStreams, Level: 2},
		{Name: TypedRefusal, Level: 3}, {Name: TypedStreamEnd, Level: 3},
	}
}

// ComputeLevel returns the highest level whose tests have all passed, along with those of the levels
// below it. A test that is missing counts as failed. The result is nil if not even level 0 is reached.
func ComputeLevel(results []api.ConformanceTest) *int {
	passed := map[string]bool{}
	for _, t := range results {
		passed[t.Name] = t.Passed
	}
	level := MaxLevel
	for _, t := range Tests() {
		if !passed[t.Name] {
			level = min(level, t.Level-1)
		}
	}
	if level < 0 {
		return nil
	}
	return &level
}
