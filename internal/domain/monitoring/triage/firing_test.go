package triage

import (
	"testing"
	"time"

	"andon/correction"
	"andon/plan"
	"andon/signaltype"
	"andon/trigger"
)

func TestDescribeFiring(t *testing.T) {
	t.Parallel()
	const failing, calls, matched = signaltype.UpstreamFailing, signaltype.TrafficCalls, signaltype.FilterMatched
	for want, tc := range map[string]struct {
		rule  plan.Trigger
		fired trigger.Fired
	}{
		"SUBJECT is failing for 23% of requests": {plan.Trigger{Signal: failing, Of: calls, Per: "model"}, trigger.Fired{Count: 81, Whole: 360}},
		"0.25% of requests are failing":          {plan.Trigger{Signal: failing, Of: calls}, trigger.Fired{Count: 1, Whole: 400}},
		"SUBJECT had 5 filter matches in 5m (50% of requests)": {
			plan.Trigger{Signal: matched, Of: calls, Per: "key"}, trigger.Fired{Count: 5, Whole: 10}},
		"SUBJECT had 20 filter matches in 5m (trigger x, reported late)": {
			plan.Trigger{Signal: matched, When: "score >= 0.9", Per: "user"}, trigger.Fired{Count: 20, Late: true}},
		"SUBJECT spent $1,500 in 5m":                   {plan.Trigger{Signal: calls, Sum: "spend", Per: "key"}, trigger.Fired{Count: 1500}},
		"Andon saw filter matches from 25 users in 5m": {plan.Trigger{Signal: matched, Distinct: "user"}, trigger.Fired{Count: 25}},
		"SUBJECT had no finished evaluations in 5m": {
			plan.Trigger{Signal: signaltype.EvaluationFinished, Absent: true, Count: 1, Per: "model"}, trigger.Fired{}},
		"Andon saw 3 refusals by the provider, then a filter match in 5m": {
			plan.Trigger{Signal: signaltype.ProviderRefused, Then: []plan.NextSignal{{Signal: matched}}}, trigger.Fired{Count: 3}},
		`Andon saw a signal of type "ward.call"`: {plan.Trigger{Signal: "ward.call"}, trigger.Fired{Count: 1}},
	} {
		tc.rule.Name = "x"
		tc.rule.Window = correction.Duration(5 * time.Minute)
		if got := DescribeFiring(nil, &tc.rule, &tc.fired, "SUBJECT", nil); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
