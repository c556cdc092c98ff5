package term

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestNotYet_NamesWhatAnOlderControlPlaneLacks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		code, field string
		params      Params
		missing     string // empty if the mistake is the operator's
	}{
		{"unknown_field", "params.pin", Params{"pin": "v1"}, "the verb command"},
		{"unknown_field", "quiet", Params{"mode": "block"}, "--quiet"},
		{"unknown_field", "params.amount", Params{"metric": "spend", "amount": "5"}, "--spend"},
		{"unknown_field", "params.filter.hold_for", Params{"filter": correction.Filter{}}, "--hold-for"},
		{"invalid_field", "params.metric", Params{"metric": "uncached_input_tokens"}, "--uncached-input-tokens"},
		{"invalid_field", "params.filter.detector", Params{"filter": correction.Filter{Detector: "secrets"}}, "the detector secrets"},
		{"invalid_field", "params.filter.detector", Params{"filter": correction.Filter{Detector: "gaurd"}}, ""},
		{"invalid_field", "params.disable[1]", Params{"disable": []string{"tools", "shell"}}, "the feature shell"},
		{"invalid_field", "params.disable[1]", Params{"disable": []string{"shell", "shel"}}, ""},
	} {
		problem := &Problem{}
		problem.Code, problem.Field, problem.Allowed = c.code, c.field, []string{"other"}
		got := NotYet(problem, "verb", c.params).(*Problem)
		if c.missing == "" && got != problem || c.missing != "" && !strings.Contains(got.Detail, "too old to support "+c.missing+".") {
			t.Errorf("%s with %v: got %q, want it to name %q", c.field, c.params, got.Detail, c.missing)
		}
	}
}
