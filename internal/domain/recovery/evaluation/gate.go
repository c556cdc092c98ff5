package evaluation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
)

// The values of a gate, beside Unknown.
const (
	Yes = "yes"
	No  = "no"
)

// Needed returns how many runs the fix has to pass if the old version has failed k of n, with k > 0. A fix
// that fails as often as the old version passes so many with a probability below 5 %.
func Needed(k, n int) int { return (3*n + k - 1) / k }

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
// lifts have ended.
func (c *Case) Gate(now api.EvaluationSetup, lifts []string) (holds, why string) {
	if summary, failed := c.failed[now]; failed {
		return No, summary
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
func (c *Case) Rerun(setup api.EvaluationSetup, now time.Time) *Requested {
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
		runs = Needed(c.Baseline.Failed, c.Baseline.Runs)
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

// LeastCalls returns the calls of the shortest run that an operator can ask for and that passes.
func (c *Case) LeastCalls() int { return (c.Runs + Needed(c.Runs, c.Runs)) * c.Requests }

// Interrupted returns the entry that ends the running result if its counts were lost. It is charged with
// all that was left of its bounds.
func (c *Case) Interrupted(why string) Finished {
	u := c.spends
	return Finished{Ref: c.Ref(), State: Unknown, Why: why + "; the eval's remaining request and cost budget counts as spent",
		EvaluationCounts: api.EvaluationCounts{Calls: max(0, u.Calls-u.UsedCalls), Dollars: max(0, u.Dollars-u.UsedDollars)}}
}
