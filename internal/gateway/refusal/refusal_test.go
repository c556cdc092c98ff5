package refusal

import (
	"strings"
	"testing"

	"andon/correction"
)

// A caller who reads "this model" tries another one, and one who reads "this text" changes the prompt.
func TestADetailNamesWhatIsRestricted(t *testing.T) {
	filter := func(direction string) correction.Correction {
		return correction.Correction{Kind: correction.Capability, Params: correction.Params{Filter: &correction.Filter{Direction: direction}}}
	}
	for _, c := range []struct {
		of   correction.Correction
		word string
		want bool
	}{
		{correction.Correction{Kind: correction.Access, Scope: correction.Scope{Orgs: []string{"acme"}}}, "model", false},
		{correction.Correction{Kind: correction.Access, Scope: correction.Scope{Models: []string{"sim-large"}}}, "model", true},
		{correction.Correction{Kind: correction.Rate, Params: correction.Params{Metric: "concurrent", Limit: new(int64(1)), Per: "user"}}, "each user", true},
		{correction.Correction{Kind: correction.Rate, Params: correction.Params{Metric: "spend", Amount: "0.2"}}, "too little left", true},
		{filter("output"), "response", true},
		{filter("input"), "response", false},
	} {
		if got := Detail(&c.of); strings.Contains(got, c.word) != c.want {
			t.Errorf("%s on %v: %s", c.of.Does(), c.of.Scope, got)
		}
	}
}
