package restrict

import (
	"testing"

	"andon/api"
)

// A missing list would allow every held request, including those that the operator has not seen.
func TestHeldAtLift_SendsAnEmptyListIfNothingIsHeld(t *testing.T) {
	var body api.LiftCorrections
	heldAtLift{release: true}.addTo(&body)
	if !body.ReleaseHeld || body.Held == nil {
		t.Errorf("got %+v", body)
	}
}
