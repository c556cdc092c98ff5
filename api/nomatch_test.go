package api

import "testing"

func TestHasNoMatchYet_NeedsACompleteCountOfZero(t *testing.T) {
	t.Parallel()
	newUnused := func() Correction {
		return Correction{CurrentStatus: CorrectionStatus{Phase: PhaseEnforced}, Assessment: &Assessment{Verdict: VerdictVerified}, Hits: &Hits{}}
	}
	if !newUnused().HasNoMatchYet() {
		t.Error("a verified correction without hits has a match")
	}
	for name, change := range map[string]func(*Correction){
		"a hit":              func(c *Correction) { c.Hits.Calls = 1 },
		"an observed hit":    func(c *Correction) { c.Hits.Observed = 1 },
		"no count":           func(c *Correction) { c.Hits = nil },
		"a partial count":    func(c *Correction) { c.Hits.Partial = true },
		"a silent gateway":   func(c *Correction) { c.Hits.Unheard = 1 },
		"a dependent's stop": func(c *Correction) { c.Held = []string{"c-2"} },
		"a freeze":           func(c *Correction) { c.Params.Level = "L0" },
		"a doubt":            func(c *Correction) { c.Assessment.Verdict = VerdictDoubtful },
		"an end":             func(c *Correction) { c.CurrentStatus.Phase = PhaseEnded },
	} {
		c := newUnused()
		change(&c)
		if c.HasNoMatchYet() {
			t.Errorf("with %s, Andon claims that no request has matched", name)
		}
	}
}
