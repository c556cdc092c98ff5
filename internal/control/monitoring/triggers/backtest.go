package triggers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/timex"
	"andon/plan"
	"andon/signaltype"
	"andon/trigger"
)

const (
	testDefault    = "30d"
	maxTestFirings = 100 // maxTestFirings limits both the firings and the scopes in a result.
	maxTestGaps    = 20

	// assumedDeliveryLag is how long after their observation a backtest assumes that all gateways have delivered
	// their signals.
	assumedDeliveryLag = 30 * time.Second
)

func (c *Service) testTrigger(cl *core.Call) (api.TriggerTest, error) {
	from, err := c.parseSince(cmp.Or(cl.Query().Get("since"), testDefault))
	if err != nil {
		return api.TriggerTest{}, core.BadQuery("since", err.Error())
	}
	p, _, _ := c.readPlan()
	tests, err := c.runBacktest(cl, p, []string{cl.R.PathValue("name")}, from)
	if err != nil {
		return api.TriggerTest{}, err
	}
	return tests[0], nil
}

func (c *Service) testTriggers(cl *core.Call, body api.NewTriggerTest) (api.TriggerTests, error) {
	from, err := c.parseSince(cmp.Or(body.Since, testDefault))
	if err != nil {
		return api.TriggerTests{}, api.BadField("since", err.Error())
	}
	p, _, _ := c.readPlan()
	if len(body.Plan) > 0 {
		p, err = plan.Parse(body.Plan)
		if err == nil {
			err = p.ValidateNew()
		}
		if err != nil {
			return api.TriggerTests{}, api.BadField("plan", err.Error())
		}
	}
	names := body.Triggers
	for i := 0; len(body.Triggers) == 0 && p != nil && i < len(p.Triggers); i++ {
		names = append(names, p.Triggers[i].Name)
	}
	tests, err := c.runBacktest(cl, p, names, from)
	if err != nil {
		return api.TriggerTests{}, err
	}
	return api.TriggerTests{Tests: tests}, nil
}

// backtest counts stored signals for some triggers, with the same kind of engine that counts live signals.
type backtest struct {
	service  *Service
	plan     *plan.Plan
	from     time.Time
	rules    []trigger.Rule
	results  map[string]*backtestResult
	outcomes *outcomeIndex
}

// backtestResult is what a backtest has found for one trigger.
type backtestResult struct {
	api.TriggerTest
	trigger        *plan.Trigger
	containedUntil map[trigger.Subject]time.Time // containedUntil is when each simulated containment would end.
	lastFired      map[trigger.Subject]time.Time
}

// runBacktest returns when some triggers of a plan would have fired after a time. It counts only the signals that the
// operator may read.
func (c *Service) runBacktest(cl *core.Call, p *plan.Plan, names []string, from time.Time) ([]api.TriggerTest, error) {
	now := c.Cfg.Now().UTC()
	reader := core.Read(c.Core, func(s *state.State) incident.Reader {
		return s.ReaderOf(cl.Op)
	})
	c.mu.Lock()
	progress := c.progress
	c.mu.Unlock()
	b := &backtest{service: c, plan: p, from: from, results: map[string]*backtestResult{}}
	for _, name := range names {
		t, err := findTrigger(p, name)
		if err != nil {
			return nil, err
		}
		if b.results[name] != nil {
			continue
		}
		r := p.TriggerRule(t)
		if first := progress.Rules[r.Digest()].First; !first.IsZero() {
			r.First = timex.Later(first, c.signals.Since())
		}
		b.rules = append(b.rules, r)
		b.results[name] = &backtestResult{
			trigger:        t,
			containedUntil: map[trigger.Subject]time.Time{},
			lastFired:      map[trigger.Subject]time.Time{},
			Trigger:        name,
			Condition:      t.Condition(),
			Flaws:          p.TriggerFlaws(t),
			From:           from,
			Until:          now,
		}
	}
	if !c.backtestMu.TryLock() {
		problem := api.NewProblem("rate_limited",
			"Another trigger test is running, and only one can run at a time. Try again when it has finished.")
		problem.Retry = true
		return nil, problem
	}
	defer c.backtestMu.Unlock()
	b.outcomes = c.indexOutcomes(reader)
	if err := b.replaySignals(cl.R.Context(), reader, progress.Down, now); err != nil {
		return nil, fmt.Errorf("cannot test the triggers against stored signals: %w", err)
	}
	var out []api.TriggerTest
	for i := range b.rules {
		out = append(out, b.finishResult(&b.rules[i], progress.Down))
	}
	return out, nil
}

// replaySignals counts the stored signals, and adds the firings to the results.
func (b *backtest) replaySignals(ctx context.Context, reader incident.Reader, down []period, now time.Time) error {
	engine, err := b.service.loadPseudonymizer().newEngine(b.service.makeSecondaryConfig(), b.rules)
	if err != nil || len(b.rules) == 0 {
		return err
	}
	begin := b.from.Add(-3 * findLongestWindow(b.rules))
	signals := map[string]int{}
	for i := range b.rules {
		for _, kind := range b.rules[i].Types() {
			signals[kind] = 0
		}
	}
	readable := func(s *trigger.Signal) bool {
		m, err := parseMarking(s.Marking)
		return err == nil && (m == nil || m.Allows(reader))
	}
	gaps := b.service.listGaps(begin, now)
	gaps = append(gaps, signallog.Gap{Cause: causeNotKept, From: time.Unix(0, 0), To: begin})
	reportGaps(engine, b.rules, gaps, down)
	var advancedAt time.Time
	filter := signallog.Filter{Types: slices.Collect(maps.Keys(signals)), Since: begin}
	err = b.service.replayStored(ctx, filter, func(s *trigger.Signal) error {
		if s.Received.Sub(advancedAt) >= time.Second {
			advancedAt = s.Received
			b.addFirings(ctx, engine.Advance(advancedAt.Add(-assumedDeliveryLag)))
		}
		if readable(s) {
			if !s.Received.Before(b.from) && !s.Repeated {
				signals[s.Type] += int(min(max(s.Count, 1), math.MaxInt32))
			}
			b.addFirings(ctx, engine.Take(s))
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	b.addFirings(ctx, engine.Advance(timex.Later(b.service.signals.Complete(), now.Add(-assumedDeliveryLag))))
	found, err := b.service.recountLate(ctx, engine.Late(), readable)
	b.addFirings(ctx, found)
	for _, r := range b.results {
		r.Signals = signals[r.trigger.Signal]
	}
	return err
}

// addFirings adds firings to the results.
func (b *backtest) addFirings(ctx context.Context, all []trigger.Firing) {
	for i := range all {
		f := &all[i]
		r := b.results[all[i].Trigger]
		if !b.service.admitFiring(r.trigger, f, f.At, r.lastFired[f.Subject]) {
			continue
		}
		if r.trigger.DuringOutage {
			r.lastFired[f.Subject] = f.At
		}
		window := time.Duration(r.trigger.Window)
		same := func(v api.TriggerFiring) bool {
			return v.Subject == f.Subject.String() && f.At.Sub(v.At).Abs() <= window
		}
		if f.Again || f.Subject.Exercise || f.At.Before(b.from) || f.Late && slices.ContainsFunc(r.Firings, same) {
			continue
		}
		v := api.TriggerFiring{
			At:      f.At,
			Subject: trigger.Fired{Subject: f.Subject, Shared: f.Shared}.Whom(),
			Count:   f.Count,
			Whole:   f.Whole,
			Late:    f.Late,
		}
		v.Incident, v.Closing = b.outcomes.findOutcome(f, window)
		v.Verdict = toVerdict(v.Closing)
		r.Verdicts.Add(v.Verdict)
		b.simulateContainment(ctx, r, f, &v)
		r.Total++
		if len(r.Firings) < maxTestFirings {
			r.Firings = append(r.Firings, v)
		}
	}
}

// simulateContainment records what the containment of a firing would have restricted, if the trigger had been allowed
// to apply it.
func (b *backtest) simulateContainment(ctx context.Context, r *backtestResult, f *trigger.Firing, v *api.TriggerFiring) {
	pb := b.plan.Playbook(r.trigger.Playbook)
	counted := f.At
	if pb == nil || pb.StopGap == nil {
		return
	}
	if f.Signal != nil {
		counted = f.Signal.Received
	}
	maps.DeleteFunc(r.containedUntil, func(_ trigger.Subject, end time.Time) bool { return !end.After(counted) })
	v.Why = checkFiring(b.plan, r.trigger, f, false, counted)
	if v.Why == "" {
		var err error
		v.Why, err = b.service.checkKeyShare(ctx, b.plan, r.trigger, f)
		if err != nil {
			v.Why = err.Error()
		}
	}
	if v.Why == "" && len(r.containedUntil) >= maxContainments {
		v.Why = fmt.Sprintf("the trigger has reached its limit of %d active containments", len(r.containedUntil))
	}
	if _, contained := r.containedUntil[f.Subject]; v.Why != "" || contained {
		return
	}
	filled, _ := adaptPlaybook(pb, f.Subject).FillPart(plan.TriggerVars(pb, f.Subject))
	if filled == nil {
		v.Why = "the name of the caller or model is not a valid value for the playbook's variable"
		return
	}
	r.containedUntil[f.Subject] = counted.Add(time.Duration(pb.StopGap.For))
	r.Applied++
	if v.Verdict == api.VerdictFalseAlarm {
		r.Wrongly++
	}
	for i := range filled.StopGap.Corrections {
		if scope := filled.StopGap.Corrections[i].Scope.String(); len(r.WouldHit) < maxTestFirings &&
			!slices.Contains(r.WouldHit, scope) {
			r.WouldHit = append(r.WouldHit, scope)
		}
	}
}

// finishResult completes and returns the result for a rule.
func (b *backtest) finishResult(rule *trigger.Rule, down []period) api.TriggerTest {
	const week = 7 * 24 * time.Hour
	r := b.results[rule.Name]
	slices.SortStableFunc(r.Firings, func(a, b api.TriggerFiring) int { return a.At.Compare(b.At) })
	covered := r.Until.Sub(timex.Later(r.From, b.service.signals.Since()))
	r.Noisy = float64(r.Verdicts.FalseAlarms) > max(1, float64(covered)/float64(week))
	if r.trigger.Playbook != "" {
		r.Why = b.plan.NeverApplies(r.trigger)
	}
	for _, g := range b.service.listGaps(r.From, r.Until) {
		if affectsRule(&g, rule) {
			r.NotCovered = append(r.NotCovered, describeGap(&g))
		}
	}
	if (rule.Per == "user" || rule.Distinct == "user") && slices.Contains(rule.Types(), signaltype.TrafficCalls) &&
		r.Until.Sub(r.From) > hour {
		r.NotCovered = slices.Insert(r.NotCovered, 0, api.NotCovered{
			From: r.From,
			To:   r.Until.Add(-hour),
			Why:  "the users in traffic.calls signals are kept for only an hour",
		})
	}
	r.NotCovered = append(r.NotCovered, listDowntimes(rule, down, r.From)...)
	r.NotCovered = r.NotCovered[:min(len(r.NotCovered), maxTestGaps)]
	return r.TriggerTest
}
