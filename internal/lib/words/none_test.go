package words

import "testing"

func TestNoneOf(t *testing.T) {
	for count, want := range map[int64]string{1: "No recent request", 2: "None of the 2 recent requests"} {
		if got := NoneOf(count, "recent request"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
