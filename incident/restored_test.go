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
