package incident

import (
	"strings"
	"testing"
	"time"
)

func TestTheNextStepKnowsOfAFinishedRestoration(t *testing.T) {
	now := time.Now()
	f := Facts{Corrections: []Held{{ID: "c-1", Since: now, Until: now, RestoredBy: "rs-1"}, {ID: "c-2", Since: now, Stands: true}}}
	if n := f.Next(new(Book), &Incident{ID: "i-1", Kind: Real, Status: StatusContained}); !strings.Contains(n.Says, "rs-1") || !strings.Contains(n.Says, "c-2") {
		t.Errorf("%+v", n)
	}
}

func TestTheNextStepNamesAllThatWasRestoredAndAllThatStays(t *testing.T) {
	now := time.Now()
	f := Facts{Corrections: []Held{{ID: "c-1", Since: now, Stands: true}, {ID: "c-2", Since: now, Until: now, RestoredBy: "rs-1"}, {ID: "c-3", Since: now, Until: now, RestoredBy: "rs-1"},
		{ID: "c-4", Since: now, Until: now, RestoredBy: "rs-2"}, {ID: "c-5", Since: now, Stands: true, With: "c-1"}}}
	n := f.Next(new(Book), &Incident{ID: "i-1", Kind: Real, Status: StatusContained})
	for _, want := range []string{"rs-1 has lifted c-2, c-3", "rs-2 has lifted c-4", "still active: c-1)"} {
		if !strings.Contains(n.Says, want) {
			t.Errorf("%q lacks %q", n.Says, want)
		}
	}
}
