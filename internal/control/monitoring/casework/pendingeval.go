package casework

import (
	"cmp"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// addEvalFacts adds whether these incidents have evals, and the first eval that has not passed.
func addEvalFacts(f *incident.Facts, s *state.State, incidents map[string]bool, now time.Time) {
	for _, eval := range s.Evaluations.All() {
		if incidents[eval.Incident] && eval.ReplacedBy == "" && f.PendingEval == nil {
			f.HasEval = true
			f.PendingEval = findPendingEval(s, eval, now)
		}
	}
}

// findPendingEval says what an eval lacks according to the ledger. It returns nil if the eval has passed for every
// version that callers will get.
func findPendingEval(s *state.State, eval *evaluation.Case, now time.Time) *incident.PendingEval {
	for _, target := range s.ListEvalTargets(eval, s.FindCurrentVersion(eval), nil) {
		if eval.Open() != nil || !hasPassed(s, eval, target.Version) {
			return DescribePendingEval(s, eval, target, now)
		}
	}
	return nil
}

// hasPassed reports whether a version has passed an eval according to the ledger.
func hasPassed(s *state.State, eval *evaluation.Case, version string) bool {
	holds, _ := eval.RecordedGateFor(version, nil, s.PlannedFailureRate(eval.Incident))
	return holds == evaluation.Yes
}

// DescribePendingEval says what keeps an eval from passing for a version that callers will get.
func DescribePendingEval(s *state.State, eval *evaluation.Case, target state.EvalTarget, now time.Time) *incident.PendingEval {
	pending := &incident.PendingEval{ID: eval.ID, Model: eval.Model, Running: eval.Open() != nil, Pin: target.Pin}
	if in := s.Book().Root(eval.Incident); in.Status != incident.StatusClosed {
		pending.Open = in.ID
	}
	pending.IsExercise = s.InExercise(eval.Incident)
	candidate := eval.Candidate(target.Version)
	last := eval.FindResult(candidate)
	pin := s.FindPinOfAll(nil, eval.Model, now)
	switch {
	case pin != nil && pin.Params.Observed && s.FindFault(eval.Model, pin.Params.Pin, nil) != nil:
		pending.Pin = pin.ID
		pending.FixVersion = pin.Params.Pin
		pending.Failed = true
	case target.Pin != "":
		pending.FixVersion = target.Version
		pending.Failed = eval.HasFailed(target.Version) || s.FindFault(eval.Model, target.Version, nil) != nil
	case candidate != target.Version && eval.FindPass(target.Version) != nil: // That pass is out of date.
		pending.FixVersion = target.Version
	case candidate != target.Version && hasPassed(s, eval, candidate):
		pending.Undeployed = candidate
	case eval.HasFailed(candidate), candidate == "" && last != nil && last.Fix.FailedAs != "":
		pending.Failed = true
		for _, result := range s.ListVersionResults(eval.Model) {
			if result.Version != target.Version && hasPassed(s, eval, result.Version) {
				pending.Undeployed = result.Version
			}
		}
		if eval.IncidentVersion != "" || len(eval.Keep) == 0 {
			pending.FixVersion = incident.AnyVersion
		}
	case last == nil && len(eval.Keep) == 0 && eval.MayServeIncident(candidate):
		pending.FixVersion = incident.AnyVersion
		pending.IsAlias = true
	case last == nil:
	case last.Fix.OtherVersion > 0 && last.Setup.Sources == evaluation.ByOwnName: // No setting could change that.
		pending.FixVersion = incident.AnyVersion
		pending.Untestable = "the provider answers requests for " + candidate + " with another version"
	case last.Fix.OtherVersion > 0:
		pending.FixVersion = candidate
		pending.IsMisrouted = true
	case evaluation.IsFixMissing(last):
		pending.FixVersion = incident.AnyVersion
		pending.Untestable = "the provider has no version named " + candidate
	case evaluation.HasBlankFix(last):
		pending.FixVersion = incident.AnyVersion
		pending.Untestable = "the responses of " + cmp.Or(candidate, eval.Model) + " are blank"
	default:
		pending.FileChange = evaluation.DescribeFileChange(last)
	}
	if stop := s.FindStopBlockingEval(eval); stop != nil {
		pending.BlockedBy = stop.ID
	}
	calls := eval.LeastCallsOf(eval.Standard(0, s.PlannedFailureRate(eval.Incident)), pending.FixVersion)
	if u := eval.Allowance(); u != nil && evaluation.Left(u, calls, now) {
		pending.Exempt = u.Except
	}
	return pending
}

// AdviseOnEval returns the step toward a version's pass, with who can take it. The caller holds the core's lock.
func (c *Service) AdviseOnEval(s *state.State, op *state.Operator, eval *evaluation.Case, target state.EvalTarget) *api.Step {
	pending := DescribePendingEval(s, eval, target, c.Cfg.Now())
	next := pending.Suggest()
	if allowance := eval.Allowance(); allowance != nil && pending.Exempt == nil && next.Action.Is(words.RunEval) {
		next.Exempts = slicesx.Filter(allowance.Except, func(id string) bool { return !s.Correction(id).EndRecorded() })
	}
	step := stepFor(s, op, next)
	c.NameNextFix(s, step)
	return step
}

// setNextFix is NameNextFix for the step of an incident. The caller holds no lock.
func (c *Service) setNextFix(v *api.IncidentRow) {
	if v.Step != nil && v.Step.Action.Is(words.RunEval) {
		c.View(func(s *state.State) { c.NameNextFix(s, v.Step) })
		setStep(v, v.Step)
	}
}

// NameNextFix completes a step that runs an eval without a fix to test. It names the newest untested version that
// gateways offer, if that is newer than the incident's. If no gateway can request one of the run's versions, the step
// becomes the edit of the configuration. The caller holds the core's lock.
func (c *Service) NameNextFix(s *state.State, step *words.Step) {
	if !step.Action.Is(words.RunEval) {
		return
	}
	eval := s.Evaluations.Get(step.Action.ID)
	fix := ""
	for _, version := range c.registry.ListNewerVersions(eval.Model, eval.IncidentVersion) {
		if eval.FindPass(version) == nil && !eval.HasFailed(version) && s.FindFault(eval.Model, version, nil) == nil {
			fix = version
		}
	}
	suggested := step.Action.Get("fix-version")
	lacksFix := eval.Candidate(s.FindCurrentVersion(eval)) == eval.IncidentVersion && len(eval.Keep) == 0
	if fix != "" && (suggested == incident.AnyVersion || lacksFix && suggested == "") {
		step.Action = incident.SuggestEvalRun(step.Action.ID, fix, step.Action.Has("lower-stop"))
	}
	var needed []string
	if eval.Baseline.Failed == 0 { // Otherwise, its result is reused.
		needed = append(needed, eval.IncidentVersion)
	}
	if !step.Action.Has("fix-version") { // A version that a step names is configured, pinned or still to be chosen.
		needed = append(needed, eval.Candidate(s.FindCurrentVersion(eval)))
	}
	for _, version := range needed {
		if c.registry.NeedsConfiguring(eval.Model, version) {
			*step = words.Step{Says: c.registry.ModelNamesLocked().ExplainConfiguring(eval.Model, version), Action: words.ReloadConfig.With()}
			return
		}
	}
}
