package usage

import (
	"context"
	"maps"
	"slices"
	"time"

	"andon/internal/domain/spend"
	"andon/internal/lib/usagetable"
	"andon/internal/wire"
)

// Cost is what some requests have used.
type Cost struct {
	Input, Output int64 // tokens
	Millionths    int64 // of a US dollar, at the prices of that time

	Priced    int64 // served requests that Millionths covers
	Estimated int64 // requests that had no reported usage, or that have got today's price
	Unpriced  int64 // requests that Millionths lacks
	Uncounted int64 // those of them that an earlier release has served, so that the tokens lack them too
}

// Add includes further requests.
func (c *Cost) Add(more Cost) {
	c.Input += more.Input
	c.Output += more.Output
	c.Millionths += more.Millionths
	c.Priced += more.Priced
	c.Estimated += more.Estimated
	c.Unpriced += more.Unpriced
	c.Uncounted += more.Uncounted
}

// Dollars returns the cost in US dollars, or nil if it is unknown for every request that had one.
func (c *Cost) Dollars() *float64 {
	if c.Unpriced > 0 && c.Priced == 0 && c.Millionths == 0 {
		return nil
	}
	return new(float64(c.Millionths) / 1e6)
}

// tariffFinder returns today's prices of a model.
type tariffFinder func(name, derivative, version string) spend.Tariff

// priceCounts returns the cost of a row. Tokens that had no price get today's, as an estimate.
func priceCounts(key *usagetable.Key, counts *usagetable.Counts, findTariff tariffFinder) Cost {
	cost := Cost{Input: counts.Input, Output: counts.Output, Millionths: counts.Cost, Estimated: counts.Estimated, Unpriced: counts.Unpriced}
	if counts.UnpricedInput > 0 {
		tokens := wire.Usage{Input: counts.UnpricedInput, Output: counts.UnpricedOutput, Cached: counts.UnpricedCached}
		meanPrompt := counts.UnpricedInput / max(counts.Unpriced, 1)
		dollars, isPriced := findTariff(key.Model, key.Derivative, key.Version).CostOfSum(tokens, meanPrompt)
		if isPriced {
			cost.Millionths += int64(dollars*1e6 + 0.5)
			cost.Estimated += cost.Unpriced
			cost.Unpriced = 0
		}
	}
	cost.Priced = max(counts.Measured-cost.Unpriced, 0)
	cost.Uncounted = max(counts.Served-counts.Measured, 0)
	cost.Unpriced += cost.Uncounted
	return cost
}

// Day is the sum of one day in UTC.
type Day struct {
	Start    time.Time
	Requests int64
	Cost
}

// daySums has the days by their start in Unix milliseconds.
type daySums map[int64]*Day

func (d daySums) add(row *usagetable.Row, findTariff tariffFinder) {
	start := usagetable.FindBucket(usagetable.Day, row.Start).Start
	day := d[start]
	if day == nil {
		day = &Day{Start: time.UnixMilli(start).UTC()}
		d[start] = day
	}
	day.Requests += row.Requests - row.Moved
	day.Add(priceCounts(&row.Key, &row.Counts, findTariff))
}

func (d daySums) list() (days []Day) {
	for _, start := range slices.Sorted(maps.Keys(d)) {
		days = append(days, *d[start])
	}
	return days
}

// ReadLastUses returns when the last request of each of some API keys has ended. nil selects all keys. It asks no
// gateway, so it lacks the last seconds.
func (c *Service) ReadLastUses(ctx context.Context, keys []string) (map[string]time.Time, error) {
	stored, err := c.table.ReadLastUses(ctx, keys)
	last := make(map[string]time.Time, len(stored))
	for key, at := range stored {
		last[key] = time.UnixMilli(at).UTC()
	}
	return last, err
}
