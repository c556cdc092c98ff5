package triage

import (
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/plan"
	"andon/signaltype"
	"andon/trigger"
)

func TestFindThreat(t *testing.T) {
	t.Parallel()
	const failed, report = signaltype.EvaluationFailed, signaltype.ReportResearcher
	p := &plan.Plan{Threats: []plan.Threat{
		{Name: "weapons", Severity: 1, Models: []string{"large"}, Indicators: []plan.Indicator{{Signal: failed, Source: "evaluations"}, {Signal: report}}},
		{Name: "deception", Severity: 1, Indicators: []plan.Indicator{{Signal: failed, Source: "evaluation:deception"}}},
		{Name: "jailbreak", Severity: 2, Indicators: []plan.Indicator{{Signal: report}}},
	}}
	for _, tc := range []struct {
		kind     Kind
		model    string
		severity incident.Severity
		want     string
	}{
		{Kind{"evaluation:biology", failed}, "large", incident.Sev3, "weapons"},
		{Kind{"evaluation:biology", failed}, "small", incident.Sev1, ""},
		{Kind{"evaluation:deception", failed}, "large", incident.Sev1, "deception"},
		{Kind{"form", report}, "large", incident.Sev2, "jailbreak"},
		{Kind{"form", report}, "large", incident.Sev3, ""},
	} {
		got := ""
		if threat := FindThreat(p, incident.Subject{Models: []string{tc.model}}, []Kind{tc.kind}, tc.severity); threat != nil {
			got = threat.Name
		}
		if got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}

func TestDescribeFiring_SaysWhatHappened(t *testing.T) {
	t.Parallel()
	p := &plan.Plan{
		Signals: []plan.SignalType{{Name: "weights.seen", Description: "a copy of weights was found"}},
		Threats: []plan.Threat{{Triggers: []string{"x"}, Indicators: []plan.Indicator{{Name: "a ward has called", Signal: "ward.call"}}}},
	}
	last := &trigger.Signal{Title: "text of a stranger", Models: []string{"large"}, Data: map[string]string{"evaluation": "weapons"}}
	for want, tc := range map[string]struct {
		rule  plan.Trigger
		count int64
	}{
		"A copy of weights was found":                            {plan.Trigger{Signal: "weights.seen"}, 1},
		"SUBJECT: A copy of weights was found (3 signals in 5m)": {plan.Trigger{Signal: "weights.seen", Per: "model"}, 3},
		"A ward has called":                                      {plan.Trigger{Signal: "ward.call"}, 1},
		"large failed the eval weapons":                          {plan.Trigger{Signal: signaltype.EvaluationFailed, When: "score > 0"}, 1},
		"A customer reported a problem (trigger x)":              {plan.Trigger{Signal: signaltype.ReportCustomer, When: "score > 0"}, 1},
	} {
		tc.rule.Name = "x"
		tc.rule.Window = correction.Duration(5 * time.Minute)
		if got := DescribeFiring(p, &tc.rule, &trigger.Fired{Count: tc.count}, "SUBJECT", last); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
