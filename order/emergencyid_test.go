package order

import (
	"errors"
	"testing"
)

func TestFollower_KeepsAnEmergencyWhenAnotherWithItsIDIsAdopted(t *testing.T) {
	t.Parallel()
	dir, c := t.TempDir(), chain{t: t}
	f, held := reopen(t, dir), emergencyStop(t)
	signed := sign(t, held, emergency)
	if _, err := f.OfferEmergency(signed, t0); err != nil {
		t.Fatal(err)
	}
	narrower := held
	narrower.Corrections = held.Corrections[:1]
	offer(t, f, c.next(Order{Put: narrower.Corrections, Adopted: []string{narrower.ID, narrower.ContentID()}}), Applied)
	persist(t, f)

	f = reopen(t, dir)
	active := f.Emergencies()
	if len(active) != 1 || active[0].ID != held.ContentID() || active[0].Corrections[1].ID != held.ContentID()+"-2" {
		t.Fatalf("%+v", active)
	}
	if string(f.Signed(active[0].ID)) != string(signed) {
		t.Error("the order cannot be sent to the control plane")
	}
	if _, err := f.OfferEmergency(sign(t, narrower, emergency), t0); !errors.Is(err, ErrAdopted) {
		t.Errorf("the adopted order: %v", err)
	}

	offer(t, f, c.next(Order{Put: active[0].Corrections, Adopted: []string{held.ContentID()}}), Applied)
	persist(t, f)
	if _, err := f.OfferEmergency(signed, t0); len(reopen(t, dir).Emergencies()) != 0 || !errors.Is(err, ErrAdopted) {
		t.Errorf("after its own adoption: %v", err)
	}
}
