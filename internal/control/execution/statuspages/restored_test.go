package statuspages

import (
	"testing"
	"time"

	"andon/correction"
	"andon/internal/control/state"
)

func TestARestrictionThatIsGivenBackNamesNoFallback(t *testing.T) {
	r := &state.Record{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Fallback: "small",
		Returned: []correction.Clause{{Scope: correction.Scope{Orgs: []string{"acme"}}}}}
	if x := restriction(r, "acme", nil, time.Now()); !x.Suspended || x.Restored == "" || x.Instead != "" {
		t.Errorf("%+v", x)
	}
	if x := restriction(r, "globex", nil, time.Now()); x.Suspended || x.Restored != "" || x.Instead != "small" {
		t.Errorf("%+v", x)
	}
}
