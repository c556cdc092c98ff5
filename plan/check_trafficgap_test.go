package plan

import (
	"slices"
	"strings"
	"testing"
)

func TestCheck_IncompleteTrafficCanFailButNotPass(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change    func(*Observed)
		wantFound bool
	}{
		"the rest fits":        {change: func(*Observed) {}},
		"nothing is left":      {change: func(o *Observed) { o.Traffic = nil }},
		"the rest is too much": {change: func(o *Observed) { o.Traffic.Peaks[0].Second = 41 }, wantFound: true},
	} {
		seen := goodSeen()
		seen.TrafficGap = "gateway gw-2 did not respond"
		tc.change(&seen)
		report := Check(loadText(t, goodPlan), seen, checkedAt)
		isFound := len(found(&report, ruleOverload)) > 0
		namesGap := slices.ContainsFunc(report.NotMade, func(n NotMade) bool { return n.Rule == ruleOverload && strings.Contains(n.Why, "gw-2") })
		if isFound != tc.wantFound || namesGap == tc.wantFound {
			t.Errorf("%s: the findings are %+v, and these checks were skipped: %+v", name, report.Findings, report.NotMade)
		}
	}
}
