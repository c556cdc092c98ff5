package preview

import (
	"bytes"
	"testing"

	"andon/correction"
)

// A gateway does not answer a question with a member that it does not know.
func TestGatewaysAreAskedWithoutWhatOrdersLeaveOut(t *testing.T) {
	plain := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{All: true}, Reason: "r"}
	full := plain
	full.Ticket, full.PseudonymKey, full.Needs = "https://tickets.example/7", "k-1", correction.KnownNeeds()
	var s Service
	want, _ := encodeQuestion(s.simplify(&plain))
	if got, err := encodeQuestion(s.simplify(&full)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("gateways are asked %s, want %s: %v", got, want, err)
	}
}
