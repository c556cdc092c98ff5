// Package runner makes the calls of a regression case through a gateway, and counts the runs that fail. A
// run is one call for each request of the case, and fails if one of their answers does.
//
// Guarantees:
//   - A run counts only if the version that was asked for has answered and the judge has given a verdict.
//     Errors, refusals by other corrections and answers of only white space never count as passed. Neither does a response of the
//     fix that was cut off or names another known version, but it still fails if it is bad.
//   - The number of runs is fixed before the fix gets its first call, and any failure fails the fix.
//   - No call is sent unless what is left of the bounds covers the most that its tokens can cost.
//   - Results and their texts quote no request and no answer.
package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"andon/api"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/guard"
	"andon/internal/lib/words"
	"andon/internal/wire/sample"
	"andon/order"
)

const (
	atOnce       = 4 // runs
	keptRequests = 5 // ids of failed calls, for each version
)

// Job is one evaluation of a case.
type Job struct {
	File  *casefile.File
	Calls []sample.Request // of one run
	// Send signs a call and sends it to the gateway. It must be safe for concurrent use.
	Send func(context.Context, call.Call) (*http.Response, error)

	Old, Fix, Fallback api.EvaluationCount // what is called. Fallback may be zero; an Old with runs is reused
	OldServed          bool

	Standard      evaluation.Standard
	FixIsCurrent  bool // the model's name stands for the fix, so the fix is requested by that name, as callers do
	FixIsObserved bool // the fix is not configured, so it is requested by the provider's own name
	OldIsObserved bool // the same for the old version

	Names       evaluation.Names
	EarlierPass *api.EvaluationResult // of the fix's version, or nil
	Clamps      []string              // the corrections in Keep that cut off callers' responses too

	// PassBehindAlias still counts if a few runs show that the provider responds with the version that has passed.
	PassBehindAlias *api.EvaluationResult

	Except []string        // the corrections of the exception; those in Keep apply to the fix all the same
	Keep   map[string]bool // the fix's corrections that are in force, and whether each is a filter

	MostCalls   int
	MostDollars float64 // counts only if Priced
	Priced      bool

	Progress func(api.EvaluationCounts) // called after each group of runs
	// FixFailed, if set, is called when the fix has failed and the fallback is still to be tested.
	FixFailed func(old, fix api.EvaluationCount)
}

// trial is the state of a Job.
type trial struct {
	*Job
	api.EvaluationCounts
}

// Run carries out the job until ctx ends. The result has no Ref.
func (j *Job) Run(ctx context.Context) evaluation.Finished {
	t := &trial{Job: j, EvaluationCounts: api.EvaluationCounts{Old: j.Old, Reused: j.Old.Runs > 0, Fix: j.Fix, MaxFailureRate: float64(j.Standard.Rate)}}
	state, why := t.decide(ctx)
	if k := &t.EvaluationCounts; j.Fallback.Model != "" && k.Needed > 0 && ctx.Err() == nil {
		if k.Fix.Failed > 0 && j.FixFailed != nil {
			j.FixFailed(k.Old, k.Fix)
		}
		k.Fallback = j.Fallback
		g := exactly(evaluation.Needed(k.Old.Failed, k.Old.Runs))
		g.isFix = true
		t.count(ctx, &k.Fallback, g)
	}
	return evaluation.Finished{State: state, Why: why, EvaluationCounts: t.EvaluationCounts}
}

func (t *trial) decide(ctx context.Context) (state, why string) {
	k := &t.EvaluationCounts
	gone := words.Join(" ", "the old version", k.Old.Version) + " is not served, so the eval cannot reproduce the incident and an operator must judge the fix"
	if !k.Reused {
		if !t.OldServed {
			return evaluation.Unknown, gone
		}
		if t.Standard.IsRequired {
			if err := t.checkCalls(t.File.Runs + t.Standard.Rate.Runs()); err != nil {
				return evaluation.Unknown, err.Error()
			}
		}
		t.count(ctx, &k.Old, exactly(t.File.Runs))
		if k.Old.Why != "" {
			return evaluation.Unknown, "the old version could not be tested, because " + k.Old.Why
		}
	}
	if k.Old.Failed == 0 {
		return evaluation.Unknown, "the eval does not reproduce the incident, because the old version never failed; change its requests or its judge, or increase runs"
	}
	g := t.planFix()
	k.Needed = g.runs
	if k.Fix.Version == k.Old.Version && len(t.Keep) == 0 { // more runs could only pass by chance
		return evaluation.Failed, errNoFix.Error()
	}
	if t.confirmPass(ctx, g) {
		return evaluation.Passed, "those runs were before the deployment, and the provider now responds with the same version"
	}
	if k.Fix.Why == "" {
		t.count(ctx, &k.Fix, g)
	}
	switch {
	case t.isAliasOf(k.Fix.FailedAs), k.Fix.Obstacle == evaluation.NoFix:
		k.Fix = t.Job.Fix // Those responses were not of a fix.
		k.Fix.FailedAs = k.Old.Version
		return evaluation.Failed, errNoFix.Error()
	case k.Fix.FailedAs != "":
		return evaluation.Failed, explainOtherVersion(k.Fix.FailedAs)
	case k.Fix.Failed > 0:
		return evaluation.Failed, evaluation.FailureStands
	case k.Fix.Why != "":
		return evaluation.Unknown, "the new version could not be tested, because " + k.Fix.Why
	case !t.OldServed:
		return evaluation.Unknown, gone
	case k.Fix.Runs < t.Standard.Rate.Runs():
		k.Needed = k.Fix.Runs
		return evaluation.Passed, fmt.Sprintf("the eval's budget did not cover the %d runs that show a failure rate below %s", t.Standard.Rate.Runs(), t.Standard.Rate)
	case k.Fix.CutOff > 0:
		return evaluation.Passed, "a larger max_tokens in the eval file gives whole responses"
	}
	return evaluation.Passed, ""
}

// isAliasOf reports whether the fix is only the model's own name, and a response has named the old version.
func (j *Job) isAliasOf(named string) bool {
	return j.Fix.Version == "" && len(j.Keep) == 0 && named != "" && named == j.Old.Version
}

// confirmPass reports whether PassBehindAlias still counts, and then takes its counts. Otherwise the runs that it has
// made count toward the full goal.
func (t *trial) confirmPass(ctx context.Context, full goal) bool {
	k := &t.EvaluationCounts
	pass := t.PassBehindAlias
	if pass == nil || pass.Fix.Runs < full.least {
		return false
	}
	g := exactly(evaluation.Needed(k.Old.Failed, k.Old.Runs))
	g.isFix = true
	t.count(ctx, &k.Fix, g)
	isNew := func(name string) bool { return !slices.Contains(pass.Fix.ServedAs, name) }
	isSameVersion := len(k.Fix.ServedAs) > 0 && k.Fix.OtherVersion == 0 && !slices.ContainsFunc(k.Fix.ServedAs, isNew)
	if k.Fix.Failed > 0 || k.Fix.Why != "" || !isSameVersion {
		return false
	}
	k.Fix = pass.Fix
	k.Needed = pass.Needed
	return true
}

// count runs a version until it has reached a goal, and sets n.Why if it cannot.
func (t *trial) count(ctx context.Context, n *api.EvaluationCount, g goal) {
	err := t.repeat(ctx, n, g)
	if errors.As(err, new(overBudget)) && n.Runs >= g.least {
		return
	}
	if err != nil {
		cause := cmp.Or(context.Cause(ctx), err)
		known, _ := errors.AsType[obstacle](cause)
		n.Why = cause.Error()
		n.Obstacle = known.kind
	}
}

func (t *trial) repeat(ctx context.Context, n *api.EvaluationCount, g goal) error {
	k := &t.EvaluationCounts
	v := &version{Job: t.Job, fix: g.isFix, expected: n.Version, as: order.Evaluation{Model: n.Model, Version: n.Version}}
	v.isTested = n == &k.Fix
	v.as.Observed = v.isTested && t.FixIsObserved || n == &k.Old && t.OldIsObserved
	if v.isTested && t.FixIsCurrent { // At the provider, the model's name may still lead to the old version.
		v.as.Version = ""
	}
	for _, id := range t.Except {
		if _, kept := t.Keep[id]; !kept || !g.isFix {
			v.as.Except = append(v.as.Except, id)
		}
	}
	if err := v.ask(ctx, call.PricePath, struct{}{}, &v.price); err != nil {
		return err
	}
	if t.Priced && !v.price.Known {
		return errors.New(n.Model + " has no price in the gateway's configuration, so the eval's cost limit cannot be enforced; set a price, or run with --dollars 0")
	}
	for errs := 0; n.Runs < g.runs && !(g.isFix && n.Failed > 0); {
		size, err := t.affordable(v, g, n.Runs)
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
		outcomes := make([]outcome, size)
		var all guard.Group
		for i := range outcomes {
			all.Go(func() { outcomes[i] = v.run(ctx) })
		}
		all.Wait()
		for _, o := range outcomes {
			k.Calls, k.Dollars = k.Calls+o.calls, k.Dollars+o.dollars
			addOutcome(n, o)
			if o.err == nil {
				continue
			}
			errs++
			if errs > evaluation.MaxErrors || errors.As(o.err, new(restricted)) {
				err = o.err
			}
		}
		if t.Progress(*k); err != nil {
			return err
		}
	}
	return nil
}
