package evaluation

import (
	"cmp"
	"fmt"
	"slices"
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

// Candidate returns the version that is tested as the fix while callers get served: the one that the file or an
// operator named last. Deploying a version names it too, unless it is the one that caused the incident.
func (c *Case) Candidate(served string) string {
	isNewDeployment := served != c.chosenWhile && served != c.IncidentVersion && served != ""
	if isNewDeployment {
		return served
	}
	return cmp.Or(c.chosenFix, served)
}

// findEnded returns the newest matching result that is no longer open, or nil.
func (c *Case) findEnded(matches func(*api.EvaluationResult) bool) *api.EvaluationResult {
	for _, r := range slices.Backward(c.Results) {
		if r != c.Open() && matches(r) {
			return r
		}
	}
	return nil
}

// hasStarted reports whether a run got as far as to choose its gateway and version.
func hasStarted(r *api.EvaluationResult) bool { return r.Gateway != "" }

// FindResult returns the newest ended run that has tested a version as the fix, or nil.
func (c *Case) FindResult(version string) *api.EvaluationResult {
	return c.findEnded(func(r *api.EvaluationResult) bool { return hasStarted(r) && r.FixVersion == version })
}

// FindPass returns the result of FindResult if it has passed, and otherwise nil.
func (c *Case) FindPass(version string) *api.EvaluationResult {
	if r := c.FindResult(version); r != nil && r.State == Passed {
		return r
	}
	return nil
}

// FindEarlierPass returns the newest run in which a version has passed, even if later ones have not, or nil.
func (c *Case) FindEarlierPass(version string) *api.EvaluationResult {
	return c.findEnded(func(r *api.EvaluationResult) bool { return r.State == Passed && r.FixVersion == version })
}

// Gate says whether the case passes for the version and setup that callers get, also after the corrections in
// lifts have ended. planned is the failure rate that the plan demands, or 0.
func (c *Case) Gate(now api.EvaluationSetup, lifts []string, planned plan.FailureRate) (holds, why string) {
	candidate := c.Candidate(now.Version)
	awaitsFix := candidate != now.Version && c.FindPass(now.Version) == nil
	if summary, hasFailed := c.explainFailure(candidate, now); hasFailed && awaitsFix {
		return No, summary
	}
	if awaitsFix && c.FindPass(candidate) != nil {
		return Unknown, "the eval passed on version " + candidate + ", but callers get " + cmp.Or(now.Version, "whichever version the provider chooses")
	}
	if summary, hasFailed := c.explainFailure(now.Version, now); hasFailed {
		return No, summary
	}
	r := cmp.Or(c.FindResult(now.Version), c.findEnded(func(*api.EvaluationResult) bool { return true }))
	switch {
	case r == nil && c.Open() != nil:
		return Unknown, "the eval's first run has not finished"
	case r == nil:
		return Unknown, "the eval has not run yet (to run it: andon evals run " + c.ID + ")"
	case !hasStarted(r), awaitsFix && r.FixVersion == candidate:
		return Unknown, r.Summary
	}
	switch change := describeChange(r, now.Version, now); {
	case change != "":
		return Unknown, "the eval's last result is out of date, because " + change
	case r.State == Failed:
		return No, r.Summary
	case r.State != Passed:
		return Unknown, r.Summary
	case !Proves(r, planned):
		return Unknown, fmt.Sprintf("the eval's last pass had %d runs of the fix, but the plan demands a failure rate below %s, which needs a new pass with %d runs",
			r.Fix.Runs, planned, planned.Runs())
	}
	for _, id := range c.Keep {
		if slices.Contains(lifts, id) {
			return Unknown, "the eval passed with correction " + id + " as part of the fix, and that correction would be lifted"
		}
	}
	return Yes, r.Summary
}

// automaticPerHour bounds the ledger entries that a setup causes if it changes back and forth.
const automaticPerHour = 10

// Rerun returns the entry that runs the case again because the setup of its Candidate has changed; nil if none is due.
// While the allowance lasts, the run draws on what is left of it, or waits for its end. Afterwards it gets
// the same bounds anew, without any exception.
func (c *Case) Rerun(setup api.EvaluationSetup, planned plan.FailureRate, now time.Time) *Requested {
	version := c.Candidate(setup.Version)
	tested := cmp.Or(c.FindResult(version), c.findEnded(hasStarted))
	recent := 0
	for _, r := range c.Results {
		if r.Automatic && now.Sub(r.AskedAt) < time.Hour {
			recent++
		}
	}
	if c.budget == nil || c.Open() != nil || tested == nil || recent >= automaticPerHour {
		return nil
	}
	b := &Requested{Ref: c.Ref(), Automatic: true, Reason: describeChange(tested, version, setup)}
	hasTestedPin := tested.FixVersion != version && tested.Setup.Version == setup.Version
	if b.Reason == "" || hasTestedPin {
		return nil
	}
	runs := c.Runs
	if c.Baseline.Failed > 0 {
		runs = c.Standard(c.AskedRate, planned).LeastRuns(c.Baseline.Failed, c.Baseline.Runs)
	}
	if pass := c.FindPassBehindAlias(version, setup); pass != nil {
		runs = Needed(pass.Old.Failed, pass.Old.Runs)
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
		Calls: max(0, u.Calls-u.UsedCalls), Dollars: max(0, u.Dollars-u.UsedDollars)}
	if r := c.Open(); r.Fix.Failed > 0 {
		b.State = Failed
		b.Why = FailureStands + "; " + b.Why
		b.Old = r.Old
		b.Fix = r.Fix
	}
	return b
}
