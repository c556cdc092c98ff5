package limits

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/counts"
	"andon/internal/domain/limit"
	"andon/internal/domain/monitoring/limitalert"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/ops"
	"andon/order"
)

const (
	maxFullest = 5
	askTimeout = 300 * time.Millisecond
)

// gauge is one limit with its counts.
type gauge struct {
	correction.Correction
	counter string // the name under which it counts now
	history limitalert.History

	buckets map[[16]byte]counts.Use
	gap     string  // why the buckets are incomplete, as a clause
	callers []count // the fullest first
}

// count is what one caller has used.
type count struct {
	limitalert.Caller
	until time.Time
}

// namesCallers reports whether a limit counts organizations, API keys or models separately.
func namesCallers(p *correction.Params) bool {
	return p.Per == "org" || p.Per == "key" || p.Per == "model"
}

// isShared reports whether a limit has one count for its whole scope.
func isShared(p *correction.Params) bool { return p.Per == "" || p.Per == "global" }

// isSaved reports whether gateways save the counts of a limit at the control plane.
func isSaved(p *correction.Params) bool { return time.Duration(p.Window) >= counts.MinWindow }

// listGauges returns the active limits that a function wants, without their counts.
func (c *Service) listGauges(isWanted func(*state.State, *state.Record) bool) (gauges []*gauge) {
	now := c.EarliestNow()
	c.View(func(s *state.State) {
		for _, r := range s.Unended {
			if r.Kind == correction.Rate && r.Status(now).Active() && isWanted(s, r) {
				gauges = append(gauges, &gauge{Correction: r.Correction, counter: r.NameCounter(now), history: s.Alert.Limits[r.ID]})
			}
		}
	})
	return gauges
}

// measure fills in the counts of some limits. The caller holds no lock.
func (c *Service) measure(ctx context.Context, gauges []*gauge) {
	if len(gauges) == 0 {
		return
	}
	counters := map[string]bool{}
	for _, g := range gauges {
		counters[g.counter] = true
	}
	saved := c.counts.SumUse(counters)
	for _, g := range gauges {
		g.buckets = saved[g.counter]
		if !isSaved(&g.Params) {
			c.askGateways(ctx, g)
		}
	}
	c.findNames(ctx, gauges)
	now := c.EarliestNow()
	for _, g := range gauges {
		c.mu.Lock()
		g.sumCallers(c.names, now)
		g.markRefused(c.refusals[g.ID], now)
		c.mu.Unlock()
		slices.SortFunc(g.callers, func(a, b count) int { return cmp.Or(cmp.Compare(b.Used, a.Used), strings.Compare(a.Name, b.Name)) })
	}
}

// askGateways fills in the counts of a limit whose window is too short to be saved.
func (c *Service) askGateways(ctx context.Context, g *gauge) {
	question := registry.Question{Subject: order.SubjectTraffic, Body: order.TrafficAsk{Counter: g.counter}, Within: askTimeout}
	answers, err := registry.Ask[order.Traffic](ctx, c.registry, question, nil)
	if err != nil {
		c.Log.Debug("cannot ask the gateways about the use of a limit", "error", err)
	}
	g.gap = recordgap.Summarize(answers.Gaps)
	g.buckets = map[[16]byte]counts.Use{}
	for _, answer := range answers.All {
		for _, b := range answer.Buckets {
			g.buckets[b.Hash] = counts.Use{Used: g.buckets[b.Hash].Used + b.Used}
		}
	}
}

// sumCallers adds what a budget has started from to the counts of the gateways.
func (g *gauge) sumCallers(names map[limit.Hash]bucketName, now time.Time) {
	month := correction.NameMonth(now)
	isCounted := map[string]bool{}
	for hash, use := range g.buckets {
		name := names[hash]
		used := use.Used
		if isShared(&g.Params) || name.isOwn {
			used += g.Opening.Find(month, name.text)
			isCounted[name.text] = true
		}
		g.callers = append(g.callers, count{Caller: limitalert.Caller{Name: name.text, Used: used}, until: use.Until})
	}
	if g.Opening == nil || g.Opening.Month != month {
		return
	}
	for name, used := range g.Opening.Used {
		if !isCounted[name] {
			g.callers = append(g.callers, count{Caller: limitalert.Caller{Name: name, Used: used}})
		}
	}
}

// describe returns the use of a limit as the API shows it.
func (g *gauge) describe(showsNames bool, now time.Time) *api.LimitUsage {
	p := &g.Params
	usage := &api.LimitUsage{Limit: limitalert.ConvertAmount(p, p.Maximum()), Incomplete: g.gap}
	if len(g.callers) > 0 {
		usage.Used = limitalert.ConvertAmount(p, g.callers[0].Used)
		usage.ResetsAt = g.callers[0].until
	}
	if g.IsBudget() {
		usage.ResetsAt = correction.FindMonthEnd(now)
	}
	if g.Opening != nil && g.Opening.Month == correction.NameMonth(now) {
		usage.Incomplete = g.Opening.Incomplete
	}
	if !isShared(p) {
		usage.Callers = len(g.callers)
	}
	for _, caller := range g.callers {
		isExhausted := caller.IsRefused || caller.Used >= p.Maximum()
		if isExhausted {
			usage.Exhausted++
		}
		if showsNames && caller.Name != "" && len(usage.Fullest) < maxFullest {
			usage.Fullest = append(usage.Fullest, api.CallerUsage{Name: caller.Name, Used: limitalert.ConvertAmount(p, caller.Used), IsExhausted: isExhausted})
		}
	}
	return usage
}

// maySeeCallers reports whether an operator may know who has used how much.
func maySeeCallers(op *state.Operator) bool { return op.MayCall(ops.GetUsage.Spec) == nil }

// AddUsage sets the use of the active limits among some corrections. It asks the gateways about a short window only if
// there is one correction. The caller holds no lock.
func (c *Service) AddUsage(ctx context.Context, op *state.Operator, views ...*api.Correction) {
	byID := map[string]*api.Correction{}
	for _, v := range views {
		if v.Kind == correction.Rate && (len(views) == 1 || isSaved(&v.Params)) {
			byID[v.ID] = v
		}
	}
	if len(byID) == 0 {
		return
	}
	gauges := c.listGauges(func(s *state.State, r *state.Record) bool { return byID[r.ID] != nil && !s.HiddenFrom(op, r.ID) })
	c.measure(ctx, gauges)
	for _, g := range gauges {
		byID[g.ID].Usage = g.describe(maySeeCallers(op), c.EarliestNow())
	}
}

// listLimits returns the limits whose use can need attention.
func (c *Service) listLimits(cl *core.Call) (api.LimitList, error) {
	gauges := c.listGauges(func(s *state.State, r *state.Record) bool { return isAnnounced(r) && !s.HiddenFrom(cl.Op, r.ID) })
	c.measure(cl.R.Context(), gauges)
	list := api.LimitList{Limits: []api.ActiveLimit{}}
	for _, g := range gauges {
		hasOneCaller := isShared(&g.Params) || g.Params.Per == "org" && len(g.Scope.Orgs) == 1 || g.Params.Per == "key" && len(g.Scope.Keys) == 1
		usage := g.describe(maySeeCallers(cl.Op), c.EarliestNow())
		list.Limits = append(list.Limits, api.ActiveLimit{
			ID:          g.ID,
			Title:       g.Title(),
			Params:      g.Params,
			IsShadow:    api.IsShadow(&g.Correction),
			IsPerCaller: !hasOneCaller,
			Usage:       *usage,
			Raise:       limitalert.SuggestRaise(&g.Correction, usage.Used),
		})
	}
	return list, nil
}
