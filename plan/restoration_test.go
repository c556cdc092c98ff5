package plan

import (
	"strings"
	"testing"
)

const goodStage = "{share: 1, soak: 10h, samples: 10}"

func TestStagesAreCheckedWithTheirLine(t *testing.T) {
	for stage, want := range map[string]string{
		`{share: 1, pass: "has(signals.x)"}`:                  "steps[0].pass: a gate expression cannot use \"has\"",
		`{share: 1, breach: "'faces' in eval"}`:               "steps[0].breach: a gate expression cannot use \"in\"",
		`{share: 1, pass: "signals['report.costumer'] == 0"}`: "did you mean report.customer?",
		`{share: 1, pass: "before.eror_rate < 0.1"}`:          "did you mean before.error_rate?",
		`{share: 1, pass: "eval['Faces']"}`:                   "no eval can be named",
		`{share: 0}`:                                          "steps[0].share: the share 0 is out of range",
		`{surfaces: [insde]}`:                                 "steps[0].surfaces[0]",
		`{share: 1, cap: {metric: requests, limit: 0}}`:       "steps[0].cap.limit",
		`{who: {sessions: [s-1]}}`:                            "steps[0].who.sessions",
	} {
		for name, text := range map[string]string{
			"restoration.":              strings.Replace(goodPlan, goodStage, stage, 1),
			"playbooks[0].restoration.": strings.Replace(goodPlan, "    exit: [", "    restoration: {steps: ["+stage+"]}\n    exit: [", 1),
		} {
			_, err := Load(folder("plan.yaml", text))
			if faults, _ := err.(Faults); len(faults) != 1 || faults[0].Line == 0 || !strings.HasPrefix(faults[0].Path, name) || !strings.Contains(err.Error(), want) {
				t.Errorf("%s%s: %v\nwant one fault with %q", name, stage, err, want)
			}
		}
	}
}

func TestChangesOfTheWayBackAreMarkedAsLoosening(t *testing.T) {
	required := goodPlan + "way_back: required\n"
	for _, tc := range []struct {
		old, next string
		loosens   bool
	}{{goodPlan, required, false}, {required, goodPlan, true}, {goodPlan, goodPlan + "signal_senders: {report.customer: [desk]}\n", true},
		{goodPlan, strings.Replace(goodPlan, "soak: 10h", "soak: 1h", 1), true}} {
		if changes := Diff(loadText(t, tc.old), loadText(t, tc.next)); len(changes) != 1 || changes[0].Loosens != "" != tc.loosens {
			t.Errorf("%+v; loosens: want %v", changes, tc.loosens)
		}
	}
}

func TestSendersAreNamedForSignalsFromOutside(t *testing.T) {
	for senders, want := range map[string]string{
		"report.costumer: [desk]": "did you mean report.customer?",
		"filter.matched: [desk]":  "produces this signal type itself",
		"report.customer: []":     "signal_senders",
	} {
		_, err := Load(folder("plan.yaml", goodPlan+"signal_senders: {"+senders+"}\n"))
		if faults, _ := err.(Faults); len(faults) != 1 || faults[0].Line == 0 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v\nwant one fault with %q", senders, err, want)
		}
	}
}
