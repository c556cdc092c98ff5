package sim

import "testing"

func TestAShareOfOneVersionGetsTheDirective(t *testing.T) {
	const message = `sim: only=old share=0.3 text="wrong"`
	d, err := ParseDirective(message)
	if err != nil {
		t.Fatal(err)
	}
	var s shares
	for skip := range 10 { // wherever the count begins
		got := map[string]int{}
		for range 20 {
			for _, model := range []string{"old", "new"} {
				if s.narrow(d, model, message).HasText {
					got[model]++
				}
			}
		}
		if got["old"] != 6 || got["new"] != 0 {
			t.Errorf("round %d: %v", skip, got)
		}
		s.narrow(d, "old", message)
	}
	for _, bad := range []string{"share=0", "share=1.5", "share=NaN", "share=x", "only="} {
		if _, err := ParseDirective("sim: " + bad); err == nil {
			t.Errorf("%s is accepted", bad)
		}
	}
}

func TestDirective_AppliesToSeveralVersions(t *testing.T) {
	t.Parallel()
	var s shares
	for version, want := range map[string]bool{"big-1": true, "big-2": true, "big-3": false, "big": false} {
		if got := s.narrow(Directive{Only: "big-1,big-2"}, version, "").Only != ""; got != want {
			t.Errorf("%s: the directive applies: %t, want %t", version, got, want)
		}
	}
}
