package correction

import "testing"

func TestTitle_SaysWhenAFailoverIsSuspended(t *testing.T) {
	for share, want := range map[float64]string{
		0.5: "large failed over to small; access restored for 50% of all callers in scope (by user)",
		1:   "Failover of large to small suspended",
	} {
		c := Correction{Kind: Stop, Params: FailoverParams(), Scope: Scope{Models: []string{"large"}}, Fallback: "small"}
		c.Returned = []Clause{{Scope: Scope{All: true}, Share: share}}
		if got := c.Title(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
