package related

import (
	"testing"

	"andon/internal/domain/monitoring/incident"
)

func TestDefaultCaseStartsFromItsRequest(t *testing.T) {
	t.Parallel()
	var n named
	n.addObservation("traffic.campaign", &incident.Subject{Keys: []string{"k-1"}}, "traffic", "r-1")
	if asks := n.subject(true).asks; len(asks) != 1 || len(asks[0].Requests) != 1 {
		t.Errorf("the search starts from %+v", asks)
	}
}
