package order

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/words"
)

// MaxRuleCounts limits the rules in a RuleCounts.
const MaxRuleCounts = 256

// RuleCount says how often a built-in rule has matched.
type RuleCount struct {
	Rule    string    `json:"rule"`
	Calls   int64     `json:"calls"`
	Last    time.Time `json:"last"`
	Request string    `json:"request,omitempty"` // ID of the request with the last of these calls; only in previews
}

// RuleCounts has one entry for each rule, the most frequent first.
type RuleCounts []RuleCount

// Plus returns the sum of the counts. It does not change c.
func (c RuleCounts) Plus(more ...RuleCount) RuleCounts {
	sum := slices.Clone(c)
	for _, added := range more {
		at := slices.IndexFunc(sum, func(r RuleCount) bool { return r.Rule == added.Rule })
		if at < 0 {
			if len(sum) < MaxRuleCounts {
				sum = append(sum, added)
			}
			continue
		}
		sum[at].Calls += added.Calls
		if added.Last.After(sum[at].Last) {
			sum[at].Last = added.Last
			sum[at].Request = added.Request
		}
	}
	slices.SortFunc(sum, func(a, b RuleCount) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), strings.Compare(a.Rule, b.Rule))
	})
	return sum
}

// Describe lists the counts, as in "DROP TABLE (3), git push --force (1)".
func (c RuleCounts) Describe() string {
	var parts []string
	for _, r := range c {
		parts = append(parts, r.Rule+" ("+words.Number(r.Calls)+")")
	}
	return strings.Join(parts, ", ")
}

// RulePreview says what a filter's built-in rules would have found in the recorded tool calls of its scope.
type RulePreview struct {
	Checked   int64      `json:"checked"` // tool calls
	Matched   int64      `json:"matched"` // of Checked; one call can match several rules
	Rules     RuleCounts `json:"rules"`
	Unchecked int64      `json:"unchecked"` // requests with tool calls for which the record cannot tell
}

// Merge adds the counts of other requests.
func (p *RulePreview) Merge(other *RulePreview) {
	p.Checked += other.Checked
	p.Matched += other.Matched
	p.Unchecked += other.Unchecked
	p.Rules = p.Rules.Plus(other.Rules...)
}
