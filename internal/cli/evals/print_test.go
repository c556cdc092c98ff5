package evals

import (
	"testing"

	"andon/api"
)

func TestUsage_IsAnUpperLimitAfterACrash(t *testing.T) {
	const crashed = "the control plane stopped; the eval's remaining request and cost budget counts as spent"
	for summary, want := range map[string]string{
		crashed:                       "The eval sent at most 275 requests through gateway gw-1, which cost at most $0.5000.",
		"the fix failed 0 of 59 runs": "The eval sent 275 requests through gateway gw-1, which cost $0.5000.",
	} {
		result := api.EvaluationResult{Summary: summary, Gateway: "gw-1", Calls: 275, Dollars: 0.5}
		if got := describeUsage(&result); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
