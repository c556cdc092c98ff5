package correction

import (
	"fmt"
	"slices"
)

// NeedsReturnedJudges is the feature of gateways that know Clause.Judges. On any other gateway, such a clause
// returns nobody until it is proven.
const NeedsReturnedJudges = "returned.judges"

// MaxJudges is the largest number of judges in one clause.
const MaxJudges = 16

// checkJudges leaves the filters to the gateway. One that does not compile there must not fail the whole order, so
// its responses count as unchecked instead.
func (cl *Clause) checkJudges() *FieldError {
	if len(cl.Judges) > MaxJudges {
		return wrong("judges", fmt.Sprintf("The stage has the judges of %d evals, but the maximum is %d.", len(cl.Judges), MaxJudges))
	}
	for i := range cl.Judges {
		err := checkName(fmt.Sprintf("judges[%d].eval", i), cl.Judges[i].Eval, MaxValueBytes)
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Correction) hasJudges() bool {
	return slices.ContainsFunc(c.Returned, func(cl Clause) bool { return len(cl.Judges) > 0 })
}

// WithoutJudges returns the correction for display. Who may read a judge depends on its eval, not on the correction.
func (c *Correction) WithoutJudges() Correction {
	shown := *c
	if !c.hasJudges() {
		return shown
	}
	shown.Returned = slices.Clone(c.Returned)
	for i := range shown.Returned {
		shown.Returned[i].Judges = nil
	}
	return shown
}

// withoutReturnedJudges makes an unproven clause with judges return nobody, because nothing would check its responses.
// The clause stays, because the control plane waits until every gateway has reported on the open stage.
func withoutReturnedJudges(c *Correction) (beyond string) {
	c.Returned = slices.Clone(c.Returned)
	for i := range c.Returned {
		cl := &c.Returned[i]
		if len(cl.Judges) > 0 && !cl.Proven {
			cl.Scope = Scope{When: "false"}
			beyond = "still restricts the callers of a restoration stage until that stage has passed"
		}
		cl.Judges = nil
	}
	return beyond
}
