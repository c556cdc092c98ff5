package runner

import (
	"fmt"

	"andon/internal/domain/execution/probe/call"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/wire/sample"
)

// overBudget is the error for runs that the limit of requests or dollars does not cover.
type overBudget struct{ error }

// WorstCost returns the most that the tokens of some calls can cost: no token of their text is shorter than a byte.
func WorstCost(price call.Price, calls ...sample.Request) (dollars float64) {
	for _, r := range calls {
		q, _ := sample.Read(r.Path, r.Body)
		dollars += price.Of(int64(len(r.Body)), q.OutputTokens*max(q.Choices, 1))
	}
	return dollars
}

// goal says how often to run a version.
type goal struct {
	runs  int
	least int // The budget must cover these runs. It may end before the others.
	// spareDollars is the total cost up to which the runs after the least ones may go.
	spareDollars float64
	isFix        bool // The runs end at the first failure, and the corrections of fix.keep apply to them.
}

func exactly(runs int) goal { return goal{runs: runs, least: runs} }

// planFix fixes the number of runs before the first of them is sent. Unless the rate is required, the runs beyond
// 3n/k get only what the fallback leaves of the budget.
func (t *trial) planFix() goal {
	k := &t.EvaluationCounts
	g := goal{
		runs:         t.Standard.FixRuns(k.Old.Failed, k.Old.Runs),
		least:        t.Standard.LeastRuns(k.Old.Failed, k.Old.Runs),
		spareDollars: t.MostDollars,
		isFix:        true,
	}
	fallbackRuns := 0
	if t.Job.Fallback.Model != "" {
		fallbackRuns = evaluation.Needed(k.Old.Failed, k.Old.Runs)
	}
	left := (t.MostCalls - k.Calls) / len(t.Job.Calls)
	g.runs = max(g.least, min(g.runs, left-fallbackRuns))
	if fallbackRuns > 0 {
		g.spareDollars = (k.Dollars + t.MostDollars) / 2
	}
	return g
}

// checkCalls returns an error if the request limit does not cover so many more runs.
func (t *trial) checkCalls(runs int) error {
	need := runs * len(t.Job.Calls)
	left := t.MostCalls - t.EvaluationCounts.Calls
	if need > left {
		return overBudget{fmt.Errorf("the eval needs %d more requests, but its limit leaves only %d; run it with a larger --calls", need, max(left, 0))}
	}
	return nil
}

// affordable returns how many runs may be sent at once, after some are done.
func (t *trial) affordable(v *version, g goal, done int) (int, error) {
	k := &t.EvaluationCounts
	if err := t.checkCalls(max(g.least-done, 1)); err != nil {
		return 0, err
	}
	limit := t.MostDollars
	if done >= g.least {
		limit = g.spareDollars
	}
	worst := WorstCost(v.price, t.Job.Calls...)
	for size := min(g.runs-done, atOnce, (t.MostCalls-k.Calls)/len(t.Job.Calls)); size > 0; size-- {
		if !t.Priced || k.Dollars+float64(size)*worst <= limit {
			return size, nil
		}
	}
	return 0, overBudget{fmt.Errorf("one more run may cost $%.4f, but the eval's budget has only $%.4f left; run it with a larger --dollars", worst, max(limit-k.Dollars, 0))}
}
