package stage

import "testing"

func TestDescribeGate(t *testing.T) {
	t.Parallel()
	for expression, want := range map[string]string{
		DefaultPass:   "probes succeed, errors stay below 5% and no filter or judge matches",
		DefaultBreach: "filter or judge matches reach 5, or errors reach 5 and the error rate exceeds 20%",

		"eval['faces'] && signals['report.customer'] == 0": "eval faces passes and customer reports stay at 0",
		"probes && (cut < 3 || p95_ms <= 900.0)": "probes succeed and " +
			"(responses that are cut off stay below 3, or the p95 latency stays at or below 900 ms)",
		"error_rate < before.error_rate * 2.0": "the error rate stays below the earlier error rate times 2",
		"under(finds, served, 0.001)":          "filter or judge matches are shown to stay below 0.1% of served requests",

		// Words must not drop a part of a condition.
		"probes && !eval['faces']":      "probes && !eval['faces']",
		"errors < (served + cut) / 100": "errors < (served + cut) / 100",
		"every gateway is reporting":    "every gateway is reporting",
	} {
		if got := DescribeGate(expression); got != want {
			t.Errorf("%s reads %q, want %q", expression, got, want)
		}
	}
}

func TestReading_String(t *testing.T) {
	t.Parallel()
	r := Reading{Text: "errors >= 5 && error_rate > 0.2", Is: "errors = 6, error_rate = 0.25"}
	want := "errors reach 5 and the error rate exceeds 20% (measured: errors: 6, the error rate: 25%)"
	if got := r.String(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
