package incident

import "testing"

func TestNumbersAreNeverGivenTwice(t *testing.T) {
	var n Numbering
	if n.Number(7) != 7 || n.Place(7) != 7 {
		t.Error("without a reservation:", n.Number(7), n.Place(7))
	}
	n.Reserve(7)
	n.Reserve(7) // a restart before anything was added
	n.Reserve(9)
	want := map[int]int{1: 1, 7: 7, 8: 100_000, 9: 100_001, 10: 200_000, 11: 200_001}
	for place, number := range want {
		if got := n.Number(place); got != number {
			t.Errorf("place %d has %d, not %d", place, got, number)
		}
		if got := n.Place(number); got != place {
			t.Errorf("%d is at %d, not %d", number, got, place)
		}
	}
	for number, place := range map[int]int{8: 7, 99_999: 7, 150_000: 9} { // no element has these numbers
		if got := n.Place(number); got != place {
			t.Errorf("%d comes after %d, not %d", number, got, place)
		}
	}
	if got := NextFull(99_950); got != 200_000 { // lost elements may have used the rest of this hundred thousand
		t.Error(got)
	}
}
