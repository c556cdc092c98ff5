package alerts

import (
	"strings"
	"testing"

	"andon/correction"
)

func TestAPageDoesNotCallASuspendedContainmentInForce(t *testing.T) {
	c := correction.Correction{Kind: correction.Stop, Scope: correction.Scope{Models: []string{"sim-large"}}}
	for want, stages := range map[string][]correction.Clause{
		"is active":    nil,
		"some callers": {{Stage: "s1", Scope: correction.Scope{Orgs: []string{"acme"}}}},
		"suspended by": {{Stage: "s1", Scope: correction.Scope{All: true}}},
	} {
		if c.Returned = stages; !strings.Contains(standing(&c), want) {
			t.Errorf("%v: %s", stages, standing(&c))
		}
	}
}
