package correction

import (
	"fmt"
	"slices"
)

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
