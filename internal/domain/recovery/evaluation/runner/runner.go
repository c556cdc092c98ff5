// Package runner makes the calls of a regression case through a gateway, and counts the runs that fail. A
// run is one call for each request of the case, and fails if one of their answers does.
//
// Guarantees:
//   - A run counts only if the version that was asked for has answered and the judge has given a verdict.
//     Errors, refusals by other corrections and empty answers never count as passed.
//   - No call is sent unless what is left of the bounds covers the most that its tokens can cost.
//   - Results and their texts quote no request and no answer.
package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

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
	maxErrors    = 3 // runs without a verdict that are repeated, for each version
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

	Except []string        // the corrections of the exception; those in Keep apply to the fix all the same
	Keep   map[string]bool // the fix's corrections that are in force, and whether each is a filter

	MostCalls   int
	MostDollars float64 // counts only if Priced
	Priced      bool

	Progress func(api.EvaluationCounts) // called after each group of runs
}

// trial is the state of a Job.
type trial struct {
	*Job
	api.EvaluationCounts
}

// Run carries out the job until ctx ends. The result has no Ref.
func (j *Job) Run(ctx context.Context) evaluation.Finished {
	t := &trial{Job: j, EvaluationCounts: api.EvaluationCounts{Old: j.Old, Reused: j.Old.Runs > 0, Fix: j.Fix}}
	state, why := t.decide(ctx)
	if k := &t.EvaluationCounts; j.Fallback.Model != "" && k.Needed > 0 && ctx.Err() == nil {
		k.Fallback = j.Fallback
		t.count(ctx, &k.Fallback, k.Needed, true)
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
		if t.count(ctx, &k.Old, t.File.Runs, false); k.Old.Why != "" {
			return evaluation.Unknown, "the old version could not be tested, because " + k.Old.Why
		}
	}
	if k.Old.Failed == 0 {
		return evaluation.Unknown, "the eval does not reproduce the incident, because the old version never failed; change its requests or its judge, or increase runs"
	}
	k.Needed = evaluation.Needed(k.Old.Failed, k.Old.Runs)
	if k.Fix.Version == k.Old.Version && len(t.Keep) == 0 { // more runs could only pass by chance
		return evaluation.Failed, "there is no fix to test, because callers still get the version that caused the incident"
	}
	switch t.count(ctx, &k.Fix, k.Needed, true); {
	case k.Fix.Failed > 0:
		return evaluation.Failed, ""
	case k.Fix.Why != "":
		return evaluation.Unknown, "the new version could not be tested, because " + k.Fix.Why
	case !t.OldServed:
		return evaluation.Unknown, gone
	}
	return evaluation.Passed, ""
}

// count runs a version until it has so many verdicts, and sets n.Why if it cannot. A fix ends at its first
// failure.
func (t *trial) count(ctx context.Context, n *api.EvaluationCount, runs int, fix bool) {
	if err := t.repeat(ctx, n, runs, fix); err != nil {
		n.Why = cmp.Or(context.Cause(ctx), err).Error()
	}
}

func (t *trial) repeat(ctx context.Context, n *api.EvaluationCount, runs int, fix bool) error {
	k := &t.EvaluationCounts
	v := &version{Job: t.Job, fix: fix, as: order.Evaluation{Model: n.Model, Version: n.Version}}
	for _, id := range t.Except {
		if _, kept := t.Keep[id]; !kept || !fix {
			v.as.Except = append(v.as.Except, id)
		}
	}
	if err := v.ask(ctx, call.PricePath, struct{}{}, &v.price); err != nil {
		return err
	}
	if t.Priced && !v.price.Known {
		return errors.New(n.Model + " has no price in the gateway's configuration, so the eval's cost limit cannot be enforced; set a price, or run with --dollars 0")
	}
	for errs := 0; n.Runs < runs && !(fix && n.Failed > 0); {
		size, err := t.affordable(v, runs-n.Runs)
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
			switch {
			case o.err == nil:
				n.Runs++
			case errors.As(o.err, new(restricted)):
				err = o.err
			default:
				if errs++; errs > maxErrors {
					err = o.err
				}
			}
			if o.failed {
				if n.Failed++; len(n.Requests) < keptRequests {
					n.Requests = append(n.Requests, o.request)
				}
			}
		}
		if t.Progress(*k); err != nil {
			return err
		}
	}
	return nil
}

// affordable returns how many of the missing runs may be sent at once.
func (t *trial) affordable(v *version, missing int) (int, error) {
	k := &t.EvaluationCounts
	if need, left := missing*len(t.Job.Calls), t.MostCalls-k.Calls; need > left {
		return 0, fmt.Errorf("the eval needs %d more requests, but its limit leaves only %d; run it with a larger --calls", need, max(left, 0))
	}
	worst := 0.0
	for _, r := range t.Job.Calls {
		worst += v.worst(r)
	}
	for size := min(missing, atOnce); size > 0; size-- {
		if !t.Priced || k.Dollars+float64(size)*worst <= t.MostDollars {
			return size, nil
		}
	}
	return 0, fmt.Errorf("one more run may cost $%.4f, but the eval's budget has only $%.4f left; run it with a larger --dollars", worst, max(t.MostDollars-k.Dollars, 0))
}
