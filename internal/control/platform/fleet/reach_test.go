package fleet

import (
	"testing"

	"andon/internal/control/state"
	"andon/plan"
)

func TestDescribeSurface_NamesTheOwnerOfADirectRoute(t *testing.T) {
	t.Parallel()
	l := &reachList{s: state.New()}
	row := l.describeSurface(nil, &plan.Surface{Name: "batch", Route: plan.RouteDirect, Owner: "operations"}, []string{"big"})
	if want := "Its requests pass no gateway. Ask team operations to stop them."; row.Says != want {
		t.Errorf("got %q, want %q", row.Says, want)
	}
}
