package values_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/values"
)

// night is when the pages of these tests are made.
var night = time.Date(2026, 12, 21, 3, 14, 7, 0, time.UTC)

// A new parameter must be added to the values that approvers see.
func TestCorrectionValues_EveryParameterIsShown(t *testing.T) {
	p := correction.Params{
		Linked: []string{"device"}, Metric: "requests", Limit: new(int64(4)), Window: correction.Window(time.Minute), Per: "key", OnExceed: "queue",
		Disable: []string{"tool:x"}, DisablePrefixes: []string{"mcp__"}, Clamp: map[string]float64{"output_tokens": 5}, Pin: "v1", UseCase: "legal", Basis: "inferred", Action: "acknowledge",
		AcknowledgeBy: night, Detector: "uses", Threshold: 0.7, Level: "L2", Drain: correction.Duration(time.Hour),
		Filter: &correction.Filter{Direction: "both", Detector: "guard", Patterns: []string{"a"}, Regexps: []string{"b+"}, Exact: true, Threshold: 0.9, OnError: "pass", Action: "hold",
			Like: "r-1", ByName: true, In: []string{"tool-calls"}, Arguments: []string{"sql"}, HoldFor: correction.Duration(time.Minute), Lag: 1},
		Instruct: &correction.Instruction{Add: "Be brief."},
		Ready:    []string{"sql"},
		Cause:    correction.CauseOutage,
		Observed: true,
	}
	spend := correction.Correction{Params: correction.Params{Metric: correction.MetricSpend, Amount: "2.5"}}
	if shown := fmt.Sprint(values.ListCorrection(spend)); !strings.Contains(shown, "$2.5") {
		t.Errorf("the amount is not shown: %s", shown)
	}
	show := func() string { return fmt.Sprint(values.ListCorrection(correction.Correction{Params: p})) }
	for _, params := range []reflect.Value{reflect.ValueOf(&p).Elem(), reflect.ValueOf(p.Filter).Elem()} {
		for i := range params.NumField() {
			name, before, value := params.Type().Field(i).Name, show(), params.Field(i).Interface()
			params.Field(i).SetZero()
			if show() == before && name != "Mode" && name != "Amount" && name != "Fingerprint" { // These are shown as the action, the limit and the request.
				t.Errorf("%s is not shown", name)
			}
			params.Field(i).Set(reflect.ValueOf(value))
		}
	}
}

func TestSelectCorrectionIDs_FindsTheCorrectionOfALinkOrAcknowledgement(t *testing.T) {
	if got := values.SelectCorrectionIDs([]string{"c-1", "c-3 acme", "list c-4", "c-5x", "c-1"}); !slices.Equal(got, []string{"c-1", "c-3"}) {
		t.Errorf("got %q", got)
	}
}
