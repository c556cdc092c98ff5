package usage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/usagetable"
	"andon/order"
)

// deliveryTimeout is the default of Query.Within.
const deliveryTimeout = 2 * time.Second

// Query selects requests by when they ended. Its zero value selects all.
type Query struct {
	Since, Until time.Time
	Models       []string // A base model includes its derivatives.
	Orgs         []string

	ByDay bool // Result.Days is wanted.

	// SkipsEarlierBuckets leaves out an hour or a day that began before Since, even if its last requests ended later. Each
	// request then belongs to exactly one month.
	SkipsEarlierBuckets bool

	Within time.Duration // how long to wait for a gateway's latest totals
}

// Total is one caller's use of one version of a model. Gateways of 0.5 and earlier report no versions.
type Total struct {
	Model, Derivative, Version string // as in correction.Request
	ServedVersion              string // the model that the responses named
	Org, Key                   string

	Requests    int64     // all that asked for the model or were moved to it, including refused ones
	Moved       int64     // those that the total of their fallback counts too
	Served      int64     // those to which the model responded
	First, Last time.Time // when the first and the last one ended

	Cost
}

// Result is the answer to a Query. A caller's hour or day counts as a whole if the time from its first to its last
// request overlaps the query's period.
type Result struct {
	Totals        []Total             // sorted by model, version, organization and key
	Days          []Day               // oldest first, without those that have no requests
	From, Until   time.Time           // the query's period, widened to the requests that were counted
	CompleteSince time.Time           // when the table starts; zero if it covers the installation's whole life
	Gaps          []api.MissingRecord // never nil
}

// Sum returns who has used what. It first has the gateways deliver what they still hold of the period. The caller
// holds no lock.
func (c *Service) Sum(ctx context.Context, q Query) (Result, error) {
	result := Result{From: q.Since, Until: cmp.Or(q.Until, c.Cfg.Now()).UTC()}
	undelivered, err := c.requestDelivery(ctx, result.Until, cmp.Or(q.Within, deliveryTimeout))
	if err != nil {
		return result, err
	}
	c.moving.RLock()
	defer c.moving.RUnlock()
	reached, err := c.catchUp(ctx)
	if err != nil { // For example, the disk is full. What the table has is still worth reading.
		reached, err = c.readOutdatedProgress(ctx)
	}
	if err == nil {
		result.Totals, result.Days, err = sumRows(ctx, c.table, q, c.fleet.NewTariffFinder())
	}
	if err != nil {
		return result, fmt.Errorf("cannot read the usage table: %w", err)
	}
	result.CompleteSince = reached.Since
	result.Gaps = registry.MergeGaps(append(undelivered, reached.listGaps(q.Since, result.Until)...))
	for _, total := range result.Totals {
		if result.From.IsZero() || total.First.Before(result.From) {
			result.From = total.First
		}
		result.Until = timex.Later(result.Until, total.Last)
	}
	return result, nil
}

// readOutdatedProgress returns the saved progress, with a gap for all that came later.
func (c *Service) readOutdatedProgress(ctx context.Context) (progress, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	err := c.loadProgress(ctx)
	p := c.progress
	behind := gap{Gateway: allGateways, Cause: causeBehind, From: timex.Later(time.Time{}, p.Received.Add(-reportDelay)), To: c.Cfg.Now()}
	p.Gaps = slices.Concat(p.Gaps, []gap{behind})
	return p, err
}

// sumRows adds up the rows that a query selects.
func sumRows(ctx context.Context, table *usagetable.Table, q Query, findTariff tariffFinder) ([]Total, []Day, error) {
	filter := usagetable.Filter{
		Since:  max(q.Since.UnixMilli(), 0),
		Models: slicesx.Map(q.Models, cleanName),
		Orgs:   slicesx.Map(q.Orgs, cleanName),
	}
	if !q.Until.IsZero() {
		filter.Until = max(q.Until.UnixMilli(), 1)
	}
	sums := map[usagetable.Key]*usagetable.Counts{}
	days := daySums{}
	err := table.Scan(ctx, filter, func(page []usagetable.Row) error {
		for _, row := range page {
			if q.SkipsEarlierBuckets && row.Start < filter.Since {
				continue
			}
			if q.ByDay && !order.ReservedOrg(row.Org) {
				days.add(&row, findTariff)
			}
			if sum := sums[row.Key]; sum != nil {
				sum.Add(row.Counts)
			} else {
				sums[row.Key] = new(row.Counts)
			}
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	totals := make([]Total, 0, len(sums))
	for key, sum := range sums {
		totals = append(totals, Total{
			Model:         key.Model,
			Derivative:    key.Derivative,
			Version:       key.Version,
			ServedVersion: key.ServedVersion,
			Org:           key.Org,
			Key:           key.APIKey,
			Requests:      sum.Requests,
			Moved:         sum.Moved,
			Served:        sum.Served,
			First:         time.UnixMilli(sum.First).UTC(),
			Last:          time.UnixMilli(sum.Last).UTC(),
			Cost:          priceCounts(&key, sum, findTariff),
		})
	}
	slices.SortFunc(totals, compareTotals)
	return totals, days.list(), nil
}

// compareTotals is the order of Result.Totals.
func compareTotals(a, b Total) int {
	return cmp.Or(strings.Compare(a.Model, b.Model), strings.Compare(a.Version, b.Version),
		strings.Compare(a.Org, b.Org), strings.Compare(a.Key, b.Key),
		strings.Compare(a.Derivative, b.Derivative), strings.Compare(a.ServedVersion, b.ServedVersion))
}

// requestDelivery has the gateways deliver their totals up to a time, and returns a gap for each one that has not.
func (c *Service) requestDelivery(ctx context.Context, until time.Time, within time.Duration) ([]api.MissingRecord, error) {
	answers, err := registry.Ask[order.Traffic](ctx, c.registry, registry.Question{
		Subject: order.SubjectTraffic,
		Body:    order.TrafficAsk{Deliver: true},
		Within:  within,
		Skip:    c.listDelivered(until),
	}, nil)
	gaps := answers.Gaps
	c.View(func(*state.State) { // A gateway can have shut down instead of answering.
		gaps = slices.DeleteFunc(gaps, func(g api.MissingRecord) bool { return c.hasDelivered(g.Gateway, until) })
	})
	return gaps, err
}

// listDelivered returns the gateways that have delivered their totals up to a time.
func (c *Service) listDelivered(until time.Time) []string {
	var names []string
	c.View(func(*state.State) {
		for name := range c.registry.Points {
			if c.hasDelivered(name, until) {
				names = append(names, name)
			}
		}
	})
	return names
}

// hasDelivered reports whether a gateway has delivered its totals up to a time. A shutdown counts only briefly,
// because the gateway can start again and serve without a connection. The state's lock is held.
func (c *Service) hasDelivered(gateway string, until time.Time) bool {
	all := c.signals.ListDeliveries(gateway)
	if len(all) == 0 {
		return false
	}
	last := all[len(all)-1]
	point := c.registry.Points[gateway]
	hasShutDown := last.IsFinal && (point == nil || point.Boot() == last.Boot) && until.Sub(last.At) < reportDelay
	return hasShutDown || last.Complete.After(until)
}
