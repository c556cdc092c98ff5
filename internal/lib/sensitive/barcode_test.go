package sensitive

import "testing"

func TestCheckCard_ThirteenDigitsNeedAWordForACard(t *testing.T) {
	t.Parallel()
	for before, want := range map[string]bool{`{"ean": "`: false, "Order ": false, "My Visa is ": true, `{"card_number": "`: true} {
		if got := checkCard([]byte(before), []byte("4091091530084"), nil); got != want {
			t.Errorf("after %q: got %t", before, got)
		}
	}
}
