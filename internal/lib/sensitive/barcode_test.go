package sensitive_test

import "testing"

func TestCards_ThirteenDigitsNeedAWordForACard(t *testing.T) {
	t.Parallel()
	for before, isCard := range map[string]bool{`{"ean": "`: false, "Order ": false, "My Visa is ": true, `{"card_number": "`: true} {
		if matched := findValues(t, before+"4091091530084", 7); isCard != (matched != "") {
			t.Errorf("after %q: matched %q", before, matched)
		}
	}
}
