package words

import "testing"

func TestDollars_ShowsCentsAndNeverRounds(t *testing.T) {
	t.Parallel()
	for amount, want := range map[string]string{"50": "$50", "0.5": "$0.50", "2.25": "$2.25", "0.000001": "$0.000001"} {
		if got := Dollars(amount); got != want {
			t.Errorf("Dollars(%q) = %q, want %q", amount, got, want)
		}
	}
}
