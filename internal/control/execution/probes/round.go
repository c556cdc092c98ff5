package probes

import (
	"context"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/guard"
	"andon/order"
)

const (
	answerWithin   = 2 * time.Second // for the probes of one correction at one gateway
	gatewaysAtOnce = 32
	atOnce         = 4           // checks that run at one gateway at the same time
	margin         = time.Second // around the start and the end of a correction, in which clocks may differ
	mostHiding     = 1000        // the newest corrections, which are considered when callers are chosen
)

// result is what the probes of one correction have shown at one gateway.
type result struct {
	boot      string
	via, why  string // why: it is ViaItself, or there are no rows
	at        time.Time
	rows      []probe.Row // shared between gateways for which they are equal
	elsewhere bool        // the gateway serves nothing in the correction's scope
	retry     bool        // an answer is missing
}

// job is a round of probes for one correction.
type job struct {
	correction correction.Correction
	revision   uint64
	gateways   []target
	calls      atomic.Int64 // that were sent

	listWarning string // why the lists of the scope match no known caller; "": they may match one
}

// target is a gateway in a round.
type target struct {
	name, boot string
	probe.Gateway
}

// probeableNow reports whether a correction is in force at every gateway that has it. The caller holds mu.
func (c *Service) probeableNow(r *state.Record) bool {
	now := c.Cfg.Now()
	started := !r.StartsAt.After(r.AppliedAt) || now.Sub(r.StartsAt) > margin
	return !r.EndRecorded() && started && (r.ExpiresAt.IsZero() || r.ExpiresAt.Sub(now) > margin)
}

// waitsFor returns why a gateway that can be probed does not enforce a correction yet; "" if it does. The
// caller holds mu.
func (c *Service) waitsFor(s *state.State, p *registry.Point, r *state.Record) string {
	if p.Revision < r.Revision || p.Diverged {
		return "the gateway has not confirmed that it received the correction"
	}
	if _, why := p.ListWithheldStages(r); why != "" {
		return "the gateway " + why
	}
	return c.fleet.Awaits(s, p, &r.Correction)
}

func targetOf(p *registry.Point) target {
	t := target{name: p.Gateway, boot: p.Boot(),
		Gateway: probe.Gateway{Endpoints: p.Endpoints, Models: p.Names(), Unpriced: p.Unpriced, Detectors: p.Detectors}}
	if k := p.Knows; k != nil {
		t.Knows = order.Knows{Identity: k.Identity, Countries: k.Countries, Surface: k.Surface}
	}
	return t
}

// newJob returns the round for the gateways that enforce a correction and are wanted. The caller holds mu.
func (c *Service) newJob(s *state.State, r *state.Record, wanted func(*registry.Point) bool) *job {
	j := &job{correction: r.Correction, revision: r.Revision}
	for _, p := range c.registry.Ordered() {
		if c.probeable(p) == nil && c.waitsFor(s, p, r) == "" && (wanted == nil || wanted(p)) {
			j.gateways = append(j.gateways, targetOf(p))
		}
	}
	return j
}

// worldNow returns what probes depend on now. It compiles the newest corrections once for each revision.
func (c *Service) worldNow() *probe.World {
	c.compiling.Lock()
	defer c.compiling.Unlock()
	models := c.registry.Catalog()
	var w probe.World
	var revision uint64
	var newest []correction.Correction
	c.View(func(s *state.State) {
		w = probe.World{Now: c.Cfg.Now(), Models: models, Origins: models.Origins(), InForce: c.world.InForce, Lists: c.world.Lists, Examples: map[string]string{}}
		if p := s.Plan.Current; p != nil {
			for _, e := range p.Examples {
				w.Examples[e.Name] = e.Text
			}
		}
		revision = s.Revision
		if revision != c.world.revision {
			w.Lists = map[string]string{}
			for name, l := range s.Lists {
				w.Lists[name] = l.Dimension
			}
			newest = slices.Grow(newest, min(len(s.Unended), mostHiding))
			for _, r := range slices.Backward(s.Unended[max(0, len(s.Unended)-mostHiding):]) {
				newest = append(newest, r.Correction)
			}
		}
	})
	if revision != c.world.revision {
		w.InForce, _ = correction.CompileWith(newest, probe.Lists(w.Lists)) // without it, the answers show what hides a probe
		c.world.World, c.world.revision = w, revision
	}
	return &w
}

// round sends the probes of a job, stores what they show, and writes a changed verdict to the ledger.
func (c *Service) round(ctx context.Context, j *job) {
	if cor := &j.correction; cor.Action() != correction.ActionAllowOnly && cor.Scope.Unknown != "include" {
		j.listWarning = c.lists.MatchNoKey(cor.Scope.Lists) // Verdicts are computed under locks, and cannot read lists.
	}
	w := c.worldNow()
	type planned struct {
		of *probe.Gateway
		probe.Plan
	}
	var plans []planned // one for each kind of gateway
	var all guard.Group
	all.Go(func() { c.checkTraffic(ctx, j) })
	all.Go(func() { c.checkToolNames(ctx, &j.correction) })
	all.Go(func() { c.checkSuspects(ctx, &j.correction) })
	all.Go(func() { c.checkSpellings(ctx, &j.correction) })
	places := make(chan struct{}, gatewaysAtOnce)
	for i := range j.gateways {
		t := &j.gateways[i]
		n := slices.IndexFunc(plans, func(p planned) bool { return reflect.DeepEqual(p.of, &t.Gateway) })
		if n < 0 {
			n, plans = len(plans), append(plans, planned{&t.Gateway, probe.For(&j.correction, &t.Gateway, w)})
		}
		plan := plans[n].Plan
		places <- struct{}{}
		all.Go(func() {
			defer func() { <-places }()
			if r := c.probeGateway(ctx, j, t, &plan); ctx.Err() == nil {
				c.store(j, t.name, r)
			}
		})
	}
	all.Wait()
	c.record(ctx, j.correction.ID)
}

// probeGateway runs a plan at a gateway.
func (c *Service) probeGateway(ctx context.Context, j *job, t *target, plan *probe.Plan) result {
	res := result{boot: t.boot, why: plan.Why, elsewhere: plan.Elsewhere, at: c.Cfg.Now().UTC().Round(0)}
	if len(plan.Checks) == 0 {
		return res
	}
	route, err := c.Route(ctx, t.name)
	if err != nil {
		res.why, res.retry = err.Error(), true
		return res
	}
	res.via, res.why = route.Via, route.Why
	outcomes := make([]probe.Outcome, len(plan.Checks))
	var unanswered atomic.Bool
	run := func(again bool) {
		ctx, cancel := context.WithTimeout(ctx, answerWithin)
		defer cancel()
		var next atomic.Int64
		var workers guard.Group
		for range atOnce {
			workers.Go(func() {
				for i := int(next.Add(1)) - 1; i < len(outcomes); i = int(next.Add(1)) - 1 {
					if !again || verdict.Failed(outcomes[i].State) {
						var answered bool
						if outcomes[i], answered = c.check(ctx, j, route, &plan.Checks[i]); !answered {
							unanswered.Store(true)
						}
					}
				}
			})
		}
		workers.Wait()
	}
	run(false)
	if slices.ContainsFunc(outcomes, func(o probe.Outcome) bool { return verdict.Failed(o.State) }) {
		run(true)
	}
	res.rows = plan.Rows(outcomes)
	res.retry = unanswered.Load()
	if len(res.rows) == 0 {
		res.why = probe.NotServed
	}
	return res
}

// check sends the calls of a check, and judges their answers. answered is false if one is missing.
func (c *Service) check(ctx context.Context, j *job, r *Route, k *probe.Check) (o probe.Outcome, answered bool) {
	c.Priority.Yield(ctx)
	signed, err := c.sign(k, r.Gateway, r.boot)
	if err != nil {
		return probe.Outcome{State: verdict.Unknown, Text: "the control plane cannot sign the test request"}, false
	}
	j.calls.Add(int64(len(signed)))
	began := time.Now()
	answers := call.Send(ctx, r.by, r.base, signed)
	o = k.Want.Judge(signed[len(signed)-1].Path, answers, j.revision, time.Since(began))
	if k.Want.Unproven && o.State == verdict.Unknown { // a gateway that has just started opens the stage with its first lease
		return o, false
	}
	isMissing := func(a call.Answer) bool {
		return a.Error != "" || a.Revision < j.revision || k.Want.IsReviewRunning(&a)
	}
	return o, !slices.ContainsFunc(answers, isMissing)
}

// sign signs the calls of a check, as a run of their own.
func (c *Service) sign(k *probe.Check, gateway, boot string) ([]call.Signed, error) {
	var all []call.Signed
	for _, one := range k.Fresh() {
		signed, err := call.Sign(one, gateway, boot, c.Cfg.Now(), c.signer())
		if err != nil {
			return nil, err
		}
		all = append(all, signed)
	}
	return all, nil
}
