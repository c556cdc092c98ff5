package state

import (
	"testing"
	"time"

	"andon/internal/control/entry"
	"andon/internal/lib/paged"
)

func TestDeparture_IsRememberedOnce(t *testing.T) {
	t.Parallel()
	s, joined := New(), time.Unix(1.8e9, 0)
	left := joined.Add(time.Hour)
	s.describeGateway(&entry.PointBody{Name: "pod", Models: []string{"m-own"}, Observes: true}, joined)
	s.removeGateway("pod", left)
	s.removeGateway("pod", left.Add(time.Minute)) // Its credential is forgotten after an operator has deleted it.
	if h := &s.Fleet; paged.Len(&h.Departures) != 1 || paged.At(&h.Departures, 0) != (Departure{Gateway: "pod", Joined: joined, Left: left}) {
		t.Errorf("there are %d departures, and the first is %+v", paged.Len(&h.Departures), paged.At(&h.Departures, 0))
	}
	if !s.Fleet.WasServed("m-own", left.Add(time.Hour)) || s.Fleet.WasServed("m-own", left.Add(ServedRecently)) {
		t.Error("the model is not remembered for exactly ServedRecently")
	}
	if until := s.Limited[0].Until; !until.Equal(left) {
		t.Errorf("its time in observe mode ends at %v", until)
	}
}
