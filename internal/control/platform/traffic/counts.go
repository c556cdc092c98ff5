package traffic

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

// countTime bounds how long gateways may take to count. Pages that show counts wait for it if a
// gateway does not answer.
const countTime = 500 * time.Millisecond

// slotLengths are the lengths of slots to choose from, in seconds: the first that makes at most
// mostSlots of them. For the last hour there are slots of 10 seconds.
var slotLengths = []int{60, 300, 600, 1800, 3600}

const mostSlots = 360

func (c *Service) countRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.GetTraffic, c.getTraffic),
	}
}

// getTraffic counts the requests that have ended.
func (c *Service) getTraffic(cl *core.Call) (api.Traffic, error) {
	q := cl.Query()
	now := c.Cfg.Now().UTC().Round(0)
	since, err := q.Time("since")
	if err != nil {
		return api.Traffic{}, err
	}
	if since.IsZero() {
		since = now.Add(-time.Hour)
	}
	if since.After(now) {
		return api.Traffic{}, core.BadQuery("since", strconv.Quote(api.Short(q.Get("since")))+" is in the future. Use a start time in the past.")
	}
	slot := q.Number("slot", 0)
	if slot == 0 {
		since, slot = slotFor(since, now)
	}
	if slot != 10 && slot%60 != 0 {
		return api.Traffic{}, core.BadQuery("slot", strconv.Itoa(slot)+" is not a valid slot length. Use 10 seconds or a multiple of 60.")
	}
	width := time.Duration(slot) * time.Second
	ask := order.TrafficAsk{Model: q.Get("model"), Since: since.Truncate(width), Slot: slot}
	ask.Slots, err = countSlots(ask.Since, now, width)
	if err != nil {
		return api.Traffic{}, err
	}
	age := max(kept, time.Duration(q.Number("max_age", 0))*time.Second)
	// When a new slot begins, the question is another one, so only the last slot can be out of date.
	v, err := c.recent.get(ask, now, age, func() (*api.Traffic, []api.MissingRecord, error) {
		v, err := c.count(context.WithoutCancel(cl.R.Context()), &ask)
		if err != nil {
			return nil, nil, err
		}
		return v, v.Missing, nil
	})
	if err != nil {
		return api.Traffic{}, err
	}
	return *v, nil
}

// slotFor returns a length for slots, in seconds, and from when on such slots can be counted.
func slotFor(since, now time.Time) (time.Time, int) {
	period := now.Sub(since)
	if period <= time.Hour+time.Minute {
		return since, 10
	}
	for _, slot := range slotLengths {
		if period <= time.Duration(mostSlots*slot)*time.Second {
			return since, slot
		}
	}
	longest := slotLengths[len(slotLengths)-1]
	if earliest := now.Add(-time.Duration((order.MaxTrafficSlots-1)*longest) * time.Second); since.Before(earliest) {
		since = earliest
	}
	return since, longest
}

// count asks the gateways for their counts and adds them up. These counts are ready, so ClickHouse is asked only
// for what the gateways no longer have.
func (c *Service) count(ctx context.Context, ask *order.TrafficAsk) (*api.Traffic, error) {
	v := &api.Traffic{Since: ask.Since, Until: ask.Since.Add(time.Duration(ask.Slots*ask.Slot) * time.Second), Slot: ask.Slot, Models: []order.ModelTraffic{}}
	by := map[string]*order.ModelTraffic{}
	countedSince := order.Cutoffs{}
	question := registry.Question{Subject: order.SubjectTraffic, Body: ask, Within: countTime, Period: registry.Period{Since: ask.Since}}
	answers, err := registry.Ask(ctx, c.registry, question, func(gateway string, a *order.Traffic) registry.Extent {
		v.Lost += a.Lost
		addCounts(by, a.Models, ask.Slots)
		if a.Why == "" {
			countedSince[gateway] = a.Since
		}
		return registry.Extent{Why: a.Why, Since: a.Since, IsDeleted: a.Deleted}
	})
	if err != nil {
		return nil, err
	}
	v.Missing = answers.Gaps
	if c.UsesClickHouse() && !findLatestEnd(v.Missing).IsZero() {
		var stored []order.ModelTraffic
		stored, v.Missing = c.fillCounts(ctx, ask, countedSince, v.Missing)
		addCounts(by, stored, ask.Slots)
	}
	for _, m := range by {
		v.Models = append(v.Models, *m)
	}
	slices.SortFunc(v.Models, func(a, b order.ModelTraffic) int {
		return cmp.Or(cmp.Compare(b.Sum(), a.Sum()), strings.Compare(a.Model, b.Model))
	})
	return v, nil
}

// addCounts adds the counts of one answer to the sums by model.
func addCounts(by map[string]*order.ModelTraffic, models []order.ModelTraffic, slots int) {
	for i := range models {
		m := &models[i]
		if by[m.Model] == nil {
			by[m.Model] = &order.ModelTraffic{Model: m.Model}
		}
		for _, o := range order.Outcomes {
			switch list, sum := *m.Of(o), by[m.Model].Of(o); {
			case len(list) != slots:
			case *sum == nil:
				*sum = list
			default:
				for slot, n := range list {
					(*sum)[slot] += n
				}
			}
		}
	}
}

// fillCounts returns ClickHouse's counts of the requests that no gateway has counted, and the gaps that remain.
// countedSince has the start of each answering gateway's own counts.
func (c *Service) fillCounts(ctx context.Context, ask *order.TrafficAsk, countedSince order.Cutoffs, gaps []api.MissingRecord) ([]order.ModelTraffic, []api.MissingRecord) {
	delivered := c.registry.SplitRecords().Cutoffs
	stored, err := c.countInStore(ctx, ask, countedSince)
	if err != nil {
		return nil, addStoreGap(gaps, registry.NewStoreGap(err))
	}
	var extent order.Requests
	c.setStoreExtent(&extent)
	remaining := listStoreGaps(&extent, ask.Since)
	for _, gap := range gaps {
		gap.Since = delivered[gap.Gateway].UTC()
		if gap.Until.IsZero() || !gap.Kind.IsLoss() && gap.Until.After(gap.Since) {
			remaining = append(remaining, gap)
		}
	}
	c.View(func(s *state.State) {
		remaining = append(remaining, c.registry.ListStoredLosses(s, registry.Period{Since: ask.Since})...)
	})
	return stored, registry.MergeGaps(remaining)
}
