package correction

import (
	"fmt"
	"slices"
)

func (cl *Clause) checkExceptOrgs() *FieldError {
	for i, org := range cl.ExceptOrgs {
		err := checkName(fmt.Sprintf("except_orgs[%d]", i), org, MaxValueBytes)
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Correction) hasExceptedOrgs() bool {
	return slices.ContainsFunc(c.Returned, func(cl Clause) bool { return len(cl.ExceptOrgs) > 0 })
}
