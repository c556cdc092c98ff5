package bypass

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
)

// maxCaveats is how many caveats a confirmation names.
const maxCaveats = 3

// caveat is a time during a stop that a source has neither confirmed nor shown to be a bypass.
type caveat struct {
	span
	reason string             // With usage, it continues "the source counted 5 output tokens". Otherwise it is a clause.
	used   usagesource.Counts // what the source has counted in that time
	origin finding.Origin     // set only if no request of the gateways accounts for the usage
}

func (c caveat) describe() string {
	when := "from " + c.from.UTC().Format(time.DateTime) + " until " + c.to.UTC().Format(time.DateTime) + " UTC, "
	if c.used.IsZero() {
		return when + c.reason
	}
	return when + "the source counted " + finding.DescribeUse(c.used.Generated(), c.used.Input, c.used.Requests) + c.reason
}

// caveats has one caveat for each reason.
type caveats map[string]caveat

// add extends the caveat of the same reason.
func (all caveats) add(c caveat) {
	earlier := all[c.reason]
	c.from = timex.EarlierNonZero(earlier.from, c.from)
	c.to = timex.Later(earlier.to, c.to)
	c.used = c.used.Plus(earlier.used)
	all[c.reason] = c
}

// update takes the caveats of the latest judgment. That covers only the Lookback, so an old caveat shrinks and vanishes
// there, but stays complete here.
func (all caveats) update(latest caveats) {
	for reason, c := range latest {
		earlier := all[reason]
		if c.to.After(earlier.to) || !c.from.After(earlier.from) {
			all[reason] = c
		}
	}
}

// describe returns the most important caveats as clauses, or "" if there are none.
func (all caveats) describe() string { return describeCaveats(slices.Collect(maps.Values(all))) }

// listUnexplained returns the caveats about usage that may be a bypass.
func (all caveats) listUnexplained() []caveat {
	return slicesx.Filter(slices.Collect(maps.Values(all)), func(c caveat) bool { return c.origin != "" })
}

func describeCaveats(list []caveat) string {
	rank := func(c caveat) int {
		if c.origin != "" {
			return 0
		}
		return 1
	}
	slices.SortFunc(list, func(a, b caveat) int {
		return cmp.Or(rank(a)-rank(b), b.to.Compare(a.to), strings.Compare(a.reason, b.reason))
	})
	return strings.Join(slicesx.Map(list[:min(len(list), maxCaveats)], caveat.describe), "; ")
}
