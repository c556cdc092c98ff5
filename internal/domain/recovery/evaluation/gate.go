package evaluation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/plan"
)

// The values of a gate, beside Unknown.
const (
	Yes = "yes"
	No  = "no"
)

// Candidate returns the version that is tested as the fix while callers get served: the one that the case
// names, until another version is served.
func (c *Case) Candidate(served string) string {
	if c.FixVersion != "" && served == c.Served {
		return c.FixVersion
	}
	return served
}

// ended returns the newest result that is no longer open, or nil.
func (c *Case) ended() *api.EvaluationResult {
	for _, r := range slices.Backward(c.Results) {
		if r != c.Open() {
			return r
		}
	}
	return nil
}

// Gate says whether the case passes with the setup that callers get now, also after the corrections in
// lifts have ended. planned is the failure rate that the plan demands, or 0.
func (c *Case) Gate(now api.EvaluationSetup, lifts []string, planned plan.FailureRate) (holds, why string) {
	if summary, failed := c.failed[now]; failed {
		return No, summary
	}
	if failure := c.FindFailure(now); failure != nil {
		return No, failure.Summary(c.ID)
	}
	r := c.ended()
	switch {
	case r == nil && c.Open() != nil:
		return Unknown, "the eval's first run has not finished"
	case r == nil:
		return Unknown, "the eval has not run yet (to run it: andon evals run " + c.ID + ")"
	case r.Gateway != "" && r.Setup != now:
		return Unknown, "the eval's last result is out of date, because " + Change(r.Setup, now)
	case r.State != Passed:
		return Unknown, r.Summary
	case !Proves(r, planned):
		return Unknown, fmt.Sprintf("the eval's last pass had %d runs of the fix, but the plan demands a failure rate below %s, which needs a new pass with %d runs",
			r.Fix.Runs, planned, planned.Runs())
	case r.Fix.Version != now.Version:
		return Unknown, "the eval passed on version " + r.Fix.Version + ", but callers get " + now.Version
	}
	for _, id := range c.Keep {
		if slices.Contains(lifts, id) {
			return Unknown, "the eval passed with correction " + id + " as part of the fix, and that correction would be lifted"
		}
	}
	return Yes, r.Summary
}

// Change words how two setups differ.
func Change(was, is api.EvaluationSetup) string {
	var parts []string
	differs := func(what, a, b string) {
		if a != b {
			parts = append(parts, what+" changed from "+cmp.Or(a, "none")+" to "+cmp.Or(b, "none"))
		}
	}
	differs("the model version", was.Version, is.Version)
	differs("the filters", was.Filters, is.Filters)
	differs("the fallback model", cmp.Or(was.FallbackVersion, was.Fallback), cmp.Or(is.FallbackVersion, is.Fallback))
	switch {
	case was.OldServed && !is.OldServed:
		parts = append(parts, "the old version is no longer served")
	case !was.OldServed && is.OldServed:
		parts = append(parts, "the old version is served again")
	}
	return cmp.Or(strings.Join(parts, ", and "), "the fallback model changed")
}

// automaticPerHour bounds the ledger entries that a setup causes if it changes back and forth.
const automaticPerHour = 10

// Rerun returns the entry that runs the case again because its setup has changed; nil if none is due.
// While the allowance lasts, the run draws on what is left of it, or waits for its end. Afterwards it gets
// the same bounds anew, without any exception.
func (c *Case) Rerun(setup api.EvaluationSetup, planned plan.FailureRate, now time.Time) *Requested {
	var tested *api.EvaluationResult
	recent := 0
	for _, r := range c.Results {
		if r.Gateway != "" {
			tested = r
		}
		if r.Automatic && now.Sub(r.AskedAt) < time.Hour {
			recent++
		}
	}
	if c.budget == nil || c.Open() != nil || tested == nil || tested.Setup == setup || recent >= automaticPerHour {
		return nil
	}
	b := &Requested{Ref: c.Ref(), Automatic: true, Reason: Change(tested.Setup, setup)}
	runs := c.Runs
	if c.Baseline.Failed > 0 {
		runs = c.Standard(c.AskedRate, planned).LeastRuns(c.Baseline.Failed, c.Baseline.Runs)
	}
	if !now.Before(c.budget.Until) {
		b.Allowance, b.For = &api.EvaluationAllowance{Calls: c.budget.Calls, Dollars: c.budget.Dollars, Until: now.Add(c.Lasts)}, correction.Duration(c.Lasts)
	} else if !Left(c.budget, runs*c.Requests, now) {
		return nil
	}
	return b
}

// Left reports whether an allowance still has time, money and so many calls.
func Left(u *api.EvaluationUse, calls int, now time.Time) bool {
	return now.Before(u.Until) && u.UsedCalls+calls <= u.Calls && (u.Dollars == 0 || u.UsedDollars < u.Dollars)
}

// Interrupted returns the entry that ends the running result if its counts were lost. It is charged with
// all that was left of its bounds. A failure of the fix that was already recorded stands.
func (c *Case) Interrupted(why string) Finished {
	u := c.spends
	b := Finished{Ref: c.Ref(), State: Unknown, Why: why + "; " + countsAsSpent,
		EvaluationCounts: api.EvaluationCounts{Calls: max(0, u.Calls-u.UsedCalls), Dollars: max(0, u.Dollars-u.UsedDollars)}}
	if r := c.Open(); r.Fix.Failed > 0 {
		b.State = Failed
		b.Why = FailureStands + "; " + b.Why
		b.Old = r.Old
		b.Fix = r.Fix
	}
	return b
}
