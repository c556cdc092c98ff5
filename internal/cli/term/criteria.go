package term

import (
	"fmt"

	"andon/api"
	"andon/internal/lib/words"
)

// DescribeCriteria returns a line for each of a correction's restoration criteria.
func (c *Command) DescribeCriteria(v *api.Correction) (lines []string) {
	for i, criterion := range v.Criteria {
		line := fmt.Sprintf("[ ] %d  %s", i+1, criterion.Text)
		if !criterion.MetAt.IsZero() {
			line = fmt.Sprintf("[x] %d  %s (%s %s: %s)", i+1, criterion.Text, c.Person(criterion.By), words.Until(criterion.MetAt, c.Now()), criterion.Evidence)
		}
		lines = append(lines, line)
	}
	return lines
}

// SuggestCriteria says how to record restoration criteria, if the plan requires them and a correction has none.
func (c *Command) SuggestCriteria(v *api.Correction) {
	if !v.PostponedExpiry.IsZero() && (v.NeedsCriteria || len(v.Criteria) == 0 && !v.HeldByCriteria && v.CurrentStatus.Scheduled()) {
		c.Printf("Correction %s does not expire until its restoration criteria are recorded and met. To record them: %s\n", v.ID, words.AddCriteria(v.ID))
	} else if v.NeedsCriteria {
		c.Printf("Your plan requires restoration criteria before %s can be lifted. To record them: %s\n", v.ID, words.AddCriteria(v.ID))
	}
}

// DescribeBinding says what unmet binding criteria mean for a correction. It returns "" if there are none.
func DescribeBinding(v *api.Correction) string {
	switch {
	case !v.HeldByCriteria:
		return ""
	case v.PostponedExpiry.IsZero():
		return "Until all criteria are met, a lift needs --override-criteria."
	}
	return "Until all criteria are met, the correction does not expire, and a lift needs --override-criteria."
}
