package decide

import (
	"slices"
	"testing"

	"andon/api"
)

func TestAnOrgIsNamedOnceAmongTheDependants(t *testing.T) {
	p := api.Preview{Dependants: []api.Dependant{{Key: "k-1", Org: "globex", Criticality: "low"}, {Key: "k-2", Org: "globex", Criticality: "high"}, {Key: "k-3", Org: "acme", Criticality: "unknown"}}}
	if got := reachOf(&p).Dependants; !slices.Equal(got, []string{"globex (high)", "acme (unknown)"}) {
		t.Error(got)
	}
}
