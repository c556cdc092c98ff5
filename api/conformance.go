package api

import "andon/order"

// GatewayReport summarizes the requests that one gateway has recorded.
type GatewayReport = order.Report

// NewConformanceRun starts a conformance check, which stops the model andon-check.
type NewConformanceRun struct {
	URL string `json:"url"` // OpenAI base URL of the gateway under test, without credentials
}

// ConformanceRun is a conformance check that has started.
type ConformanceRun struct {
	Drill      string `json:"drill"`      // ID of the drill that records the check
	Correction string `json:"correction"` // ID of the stop of andon-check
}

// ConformanceTest is the outcome of one test of a conformance check.
type ConformanceTest struct {
	Name   string `json:"name"`   // such as refuses_requests
	Level  int    `json:"level"`  // the lowest level that requires this test
	Passed bool   `json:"passed"` // whether the gateway passed the test
	Detail string `json:"detail"` // what the test observed
}

// ConformanceOutcome completes a conformance check. The control plane computes the level.
type ConformanceOutcome struct {
	Tests    []ConformanceTest `json:"tests"`     // all tests of the check, in their fixed order
	MinLevel int               `json:"min_level"` // the drill passes at this level or above
}

// ConformanceResult is the result of a conformance check.
type ConformanceResult struct {
	URL   string            `json:"url"`   // OpenAI base URL of the gateway under test
	Level *int              `json:"level"` // 0 to 3; null if the first request did not reach the simulator
	Tests []ConformanceTest `json:"tests"` // the tests that ran

	Drill    string          `json:"drill,omitempty"`    // ID of the drill that records the result
	Gateways []string        `json:"gateways,omitempty"` // Andon's gateways that recorded the check's requests, and now have this level
	Missing  []MissingRecord `json:"missing,omitempty"`  // gateways that could not say whether they handled the requests
}
