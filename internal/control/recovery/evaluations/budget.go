package evaluations

import (
	"cmp"
	"fmt"
	"math"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/domain/recovery/evaluation/runner"
	"andon/internal/lib/words"
	"andon/order"
	"andon/plan"
)

// budget is what a run that an operator asks for must show, and what it may use.
type budget struct {
	plan.Evaluations
	standard evaluation.Standard
	isOwn    bool // the operator has changed one of the plan's limits
	// reusableFrom is how many requests an earlier allowance must have left to serve for this run.
	reusableFrom int
	fixVersion   string // that the run names, or ""
}

// checkRate refuses a rate that is out of range, or looser than the plan's for an incident. A rate of 0 is not set.
func checkRate(s *state.State, incidentID string, rate plan.FailureRate) error {
	if rate == 0 {
		return nil
	}
	if err := rate.Check(); err != nil {
		return api.BadField("max_failure_rate", err.Error())
	}
	planned := s.PlannedFailureRate(incidentID)
	if planned > 0 && rate > planned {
		p := api.BadField("max_failure_rate", fmt.Sprintf("A failure rate of %s is looser than the %s that the plan demands for incident %s.", rate, planned, incidentID))
		p.Hint = "Set a rate of at most " + planned.String() + ", or set none to use the plan's."
		return p
	}
	return nil
}

// findBudget combines the plan's limits with those of a request.
func findBudget(s *state.State, k *evaluation.Case, x api.RunEvaluation) (budget, error) {
	asked := plan.FailureRate(x.MaxFailureRate)
	if err := checkRate(s, k.Incident, asked); err != nil {
		return budget{}, err
	}
	b := budget{
		Evaluations: plan.DefaultEvaluations,
		standard:    k.Standard(asked, s.PlannedFailureRate(k.Incident)),
		fixVersion:  x.FixVersion,
		isOwn:       x.Calls != 0 || x.For != 0 || x.Dollars != nil,
	}
	if p := core.Planned(s); p != nil && p.Evaluations != nil {
		b.Evaluations = *p.Evaluations
	}
	b.Calls = cmp.Or(x.Calls, b.Calls)
	b.For = cmp.Or(x.For, b.For)
	b.Dollars = *cmp.Or(x.Dollars, &b.Dollars)
	b.reusableFrom = k.LeastCallsOf(b.standard, x.FixVersion)
	if b.Calls == 0 { // Without a limit, the remainder of an earlier allowance is no reason for a weaker bound.
		b.Calls = k.DefaultCalls(b.standard)
		b.reusableFrom = k.LeastCallsOf(evaluation.Standard{Rate: b.standard.Rate, IsRequired: true}, x.FixVersion)
	}
	if field, detail := b.Fault(); field != "" {
		return budget{}, api.BadField(field, detail)
	}
	return b, nil
}

// worstCost returns the most that one run of a model can cost, and false if the model has no known price.
func worstCost(model order.ModelNames, p prepared) (dollars float64, isKnown bool) {
	if model.Price == nil || model.Price.OnlyPerRequest {
		return 0, false
	}
	return runner.WorstCost(call.Price{Input: model.Price.InputPerM, Output: model.Price.OutputPerM}, p.calls...), true
}

// leastDollars returns the cost limit that is sure to cover the runs for a required rate, or 0 without such a rate or a price.
func (b budget) leastDollars(k *evaluation.Case, p prepared) float64 {
	perRun, _ := worstCost(p.model, p)
	if !b.standard.IsRequired {
		return 0
	}
	return perRun * float64(k.LeastCallsOf(b.standard, b.fixVersion)/k.Requests)
}

// hasDollarsIn reports whether an allowance has enough money left for the run.
func (b budget) hasDollarsIn(u *api.EvaluationUse, k *evaluation.Case, p prepared) bool {
	return u.Dollars == 0 || u.UsedDollars+b.leastDollars(k, p) <= u.Dollars
}

// checkLimits refuses limits that are too small for a required rate, before anything is sent or approved.
func (b budget) checkLimits(k *evaluation.Case, p prepared) error {
	if !b.standard.IsRequired {
		return nil
	}
	need := k.LeastCalls(b.standard)
	start := fmt.Sprintf("Eval %s sent nothing, because a failure rate below %s needs %d runs of the fix and %d of the old version. ",
		k.ID, b.standard.Rate, b.standard.LeastRuns(k.Runs, k.Runs), k.Runs)
	if need > plan.MaxEvalCalls {
		problem := api.BadField("max_failure_rate", start+fmt.Sprintf("That is %d requests, but an eval can send at most %d.", need, plan.MaxEvalCalls))
		problem.Hint = "Split the prompts into several evals, or accept a higher rate."
		return problem
	}
	if need > b.Calls {
		problem := api.BadField("calls", start+fmt.Sprintf("That is %d requests, but the limit is %d.", need, b.Calls))
		problem.Hint = fmt.Sprintf("Raise the request limit to at least %d, or to %d to also cover the fallback and one automatic rerun.", need, k.DefaultCalls(b.standard))
		return problem
	}
	dollars := b.leastDollars(k, p)
	if b.Dollars > 0 && dollars > b.Dollars {
		enough := words.Cost(math.Ceil(dollars*100) / 100)
		problem := api.BadField("dollars", start+fmt.Sprintf("They may cost up to %s, but the limit is %s.", enough, words.Cost(b.Dollars)))
		problem.Hint = "Raise the cost limit to at least " + enough + ", or lower the output token limit in the eval file."
		return problem
	}
	return nil
}

// describe tells an approver how many requests the run may send, what they may cost, and what a pass would show.
func (b budget) describe(k *evaluation.Case, p prepared) string {
	text := evaluation.Bounds(b.Calls, b.Dollars) + " within " + b.For.String()
	perRun, isKnown := worstCost(p.model, p)
	perFallbackRun, isFallbackKnown := worstCost(p.fallback, p)
	estimate := max(perRun, perFallbackRun) * float64(b.Calls) / float64(k.Requests)
	if !isKnown {
		text += ", at an unknown cost because " + k.Model + " has no price for tokens"
	} else if b.Dollars == 0 || estimate < b.Dollars {
		text += ", which cost up to " + words.Cost(estimate)
		if p.setup.Fallback != "" && !isFallbackKnown {
			text += " without those to " + p.setup.Fallback + ", whose price is unknown"
		}
	}
	runs := b.standard.Rate.Runs()
	if b.Calls/k.Requests-k.Runs < runs {
		return text + fmt.Sprintf("; that is too few for the %d runs of the fix that show a failure rate below %s", runs, b.standard.Rate)
	}
	return text + fmt.Sprintf("; %d runs of the fix without a failure show a failure rate below %s", runs, b.standard.Rate)
}
