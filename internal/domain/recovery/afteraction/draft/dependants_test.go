package draft

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/recovery/measure"
)

// A stop excepts the dependent systems that get a stop of their own. A review that named only the
// first would say that they were spared.
func TestAReviewNamesTheStopsOfDependentSystems(t *testing.T) {
	f := late(t, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"except":{"orgs":["globex"]},"reason":"r"}`)
	d := Dependant{Correction: f.Corrections[0].Correction, Times: &measure.Restriction{ID: "c-2", From: minute(134)}, Entry: 42}
	var none correction.Correction
	d.ID, d.Scope.Orgs, d.Except = "c-2", []string{"globex"}, none.Except
	f.Corrections[0].Dependants = []Dependant{d}

	v := Make(f)
	for part, all := range map[string][]api.Sentence{"summary": v.Summary, "restrictions": v.Restrictions} {
		if !slices.ContainsFunc(all, func(s api.Sentence) bool {
			_, rest, _ := strings.Cut(s.Text, d.ID)
			return strings.Contains(rest, d.Title()) && strings.Contains(rest, f.describeDuration(d.Times)) && slices.Contains(s.Entries, d.Entry)
		}) {
			t.Errorf("%s: c-2 is missing, or its scope, time or entry: %v", part, all)
		}
	}
}
