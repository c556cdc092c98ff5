package triggers

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"net/http"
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
	testDefault = "30d"
	shownTest   = 100 // firings, and scopes that would have been restricted
	shownGaps   = 20

	// delivered is how long after their observation a test takes the signals of all gateways to have arrived.
	delivered = 30 * time.Second
)

func (c *Service) getTest(cl *core.Call) error {
	from, err := c.back(cmp.Or(cl.Query().Get("since"), testDefault))
	if err != nil {
		return core.BadQuery("since", err.Error())
	}
	p, _, _ := c.planned()
	tests, err := c.test(cl, p, []string{cl.R.PathValue("name")}, from)
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, tests[0])
}

func (c *Service) postTest(cl *core.Call, b api.NewTriggerTest) error {
	from, err := c.back(cmp.Or(b.Since, testDefault))
	if err != nil {
		return api.BadField("since", err.Error())
	}
	p, _, _ := c.planned()
	if len(b.Plan) > 0 {
		if p, err = plan.Parse(b.Plan); err == nil {
			err = p.ValidateNew()
		}
		if err != nil {
			return api.BadField("plan", err.Error())
		}
	}
	names := b.Triggers
	for i := 0; len(b.Triggers) == 0 && p != nil && i < len(p.Triggers); i++ {
		names = append(names, p.Triggers[i].Name)
	}
	tests, err := c.test(cl, p, names, from)
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, api.TriggerTests{Tests: tests})
}

// backtest counts stored signals for some triggers, with the engine that counts the live ones.
type backtest struct {
	c       *Service
	plan    *plan.Plan
	from    time.Time
	rules   []trigger.Rule
	results map[string]*result
	judge   *judge
}

// result is what a backtest has found for one trigger.
type result struct {
	api.TriggerTest
	trigger *plan.Trigger
	ends    map[trigger.Subject]time.Time // of the containments that would be in force
}

// test returns when triggers of a plan would have fired after a time, by the signals that the caller may read.
func (c *Service) test(cl *core.Call, p *plan.Plan, names []string, from time.Time) ([]api.TriggerTest, error) {
	now := c.Cfg.Now().UTC()
	reader := core.Read(c.Core, func(s *state.State) incident.Reader {
		return s.ReaderOf(cl.Op)
	})
	c.mu.Lock()
	progress := c.progress
	c.mu.Unlock()
	b := &backtest{c: c, plan: p, from: from, results: map[string]*result{}}
	for _, name := range names {
		t, err := named(p, name)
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
		b.results[name] = &result{trigger: t, ends: map[trigger.Subject]time.Time{},
			TriggerTest: api.TriggerTest{Trigger: name, Condition: t.Condition(), Flaws: p.TriggerFlaws(t), From: from, Until: now}}
	}
	if !c.testing.TryLock() {
		x := api.NewProblem("rate_limited", "Another trigger test is running, and only one can run at a time. Try again when it has finished.")
		x.Retry = true
		return nil, x
	}
	defer c.testing.Unlock()
	b.judge = c.judge(reader)
	if err := b.run(cl.R.Context(), reader, progress.Down, now); err != nil {
		return nil, fmt.Errorf("cannot test the triggers against stored signals: %w", err)
	}
	var out []api.TriggerTest
	for i := range b.rules {
		out = append(out, b.finish(&b.rules[i], progress.Down))
	}
	return out, nil
}

func (b *backtest) run(ctx context.Context, reader incident.Reader, down []period, now time.Time) error {
	engine, err := b.c.users().newEngine(b.c.besideLive(), b.rules)
	if err != nil || len(b.rules) == 0 {
		return err
	}
	begin, signals := b.from.Add(-3*longest(b.rules)), map[string]int{}
	for i := range b.rules {
		for _, kind := range b.rules[i].Types() {
			signals[kind] = 0
		}
	}
	readable := func(s *trigger.Signal) bool {
		m, err := markingOf(s.Marking)
		return err == nil && (m == nil || m.Allows(reader))
	}
	gaps := b.c.gaps(begin, now)
	gaps = append(gaps, signallog.Gap{Cause: causeNotKept, From: time.Unix(0, 0), To: begin})
	tellGaps(engine, b.rules, gaps, down)
	var asked time.Time
	err = b.c.replay(ctx, signallog.Filter{Types: slices.Collect(maps.Keys(signals)), Since: begin}, func(s *trigger.Signal) error {
		if s.Received.Sub(asked) >= time.Second {
			asked = s.Received
			b.take(engine.Advance(asked.Add(-delivered)))
		}
		if readable(s) {
			if !s.Received.Before(b.from) && !s.Repeated {
				signals[s.Type] += int(min(max(s.Count, 1), math.MaxInt32))
			}
			b.take(engine.Take(s))
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	b.take(engine.Advance(timex.Later(b.c.signals.Complete(), now.Add(-delivered))))
	found, err := b.c.look(ctx, engine.Late(), readable)
	b.take(found)
	for _, r := range b.results {
		r.Signals = signals[r.trigger.Signal]
	}
	return err
}

// take adds firings to the results.
func (b *backtest) take(all []trigger.Firing) {
	for i := range all {
		f, r := &all[i], b.results[all[i].Trigger]
		window := time.Duration(r.trigger.Window)
		same := func(v api.TriggerFiring) bool {
			return v.Subject == f.Subject.String() && f.At.Sub(v.At).Abs() <= window
		}
		if f.Again || f.Subject.Exercise || f.At.Before(b.from) || f.Late && slices.ContainsFunc(r.Firings, same) {
			continue
		}
		v := api.TriggerFiring{At: f.At, Subject: trigger.Fired{Subject: f.Subject, Shared: f.Shared}.Whom(), Count: f.Count, Whole: f.Whole, Late: f.Late}
		v.Incident, v.Closing = b.judge.find(f, window)
		v.Verdict = verdict(v.Closing)
		r.Verdicts.Add(v.Verdict)
		b.contain(r, f, &v)
		if r.Total++; len(r.Firings) < shownTest {
			r.Firings = append(r.Firings, v)
		}
	}
}

// contain notes what the containment of a firing would have restricted, had the trigger been allowed to apply it.
func (b *backtest) contain(r *result, f *trigger.Firing, v *api.TriggerFiring) {
	pb, counted := b.plan.Playbook(r.trigger.Playbook), f.At
	if pb == nil || pb.StopGap == nil {
		return
	}
	if f.Signal != nil {
		counted = f.Signal.Received
	}
	maps.DeleteFunc(r.ends, func(_ trigger.Subject, end time.Time) bool { return !end.After(counted) })
	if v.Why = obstacle(b.plan, r.trigger, f, false, counted); v.Why == "" && len(r.ends) >= mostApplied {
		v.Why = fmt.Sprintf("the trigger has reached its limit of %d active containments", len(r.ends))
	}
	if _, contained := r.ends[f.Subject]; v.Why != "" || contained {
		return
	}
	filled, _ := automatic(pb, f.Subject).FillPart(plan.TriggerVars(pb, f.Subject))
	if filled == nil {
		v.Why = "the name of the caller or model is not a valid value for the playbook's variable"
		return
	}
	r.ends[f.Subject] = counted.Add(time.Duration(pb.StopGap.For))
	if r.Applied++; v.Verdict == api.VerdictFalseAlarm {
		r.Wrongly++
	}
	for i := range filled.StopGap.Corrections {
		if scope := filled.StopGap.Corrections[i].Scope.String(); len(r.WouldHit) < shownTest && !slices.Contains(r.WouldHit, scope) {
			r.WouldHit = append(r.WouldHit, scope)
		}
	}
}

// finish returns the result for a rule.
func (b *backtest) finish(rule *trigger.Rule, down []period) api.TriggerTest {
	const week = 7 * 24 * time.Hour
	r := b.results[rule.Name]
	slices.SortStableFunc(r.Firings, func(a, b api.TriggerFiring) int { return a.At.Compare(b.At) })
	covered := r.Until.Sub(timex.Later(r.From, b.c.signals.Since()))
	r.Noisy = float64(r.Verdicts.FalseAlarms) > max(1, float64(covered)/float64(week))
	if r.trigger.Playbook != "" {
		r.Why = b.plan.NeverApplies(r.trigger)
	}
	for _, g := range b.c.gaps(r.From, r.Until) {
		if affects(&g, rule) {
			r.NotCovered = append(r.NotCovered, notCovered(&g))
		}
	}
	if (rule.Per == "user" || rule.Distinct == "user") && slices.Contains(rule.Types(), signaltype.TrafficCalls) && r.Until.Sub(r.From) > hour {
		r.NotCovered = slices.Insert(r.NotCovered, 0, api.NotCovered{From: r.From, To: r.Until.Add(-hour), Why: "the users in traffic.calls signals are kept for only an hour"})
	}
	r.NotCovered = append(r.NotCovered, downtimes(rule, down, r.From)...)
	r.NotCovered = r.NotCovered[:min(len(r.NotCovered), shownGaps)]
	return r.TriggerTest
}
