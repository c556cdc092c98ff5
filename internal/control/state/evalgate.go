package state

import (
	"cmp"
	"slices"

	"andon/correction"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
)

// EvalTarget is a version that callers will get, and that must therefore pass an eval.
type EvalTarget struct {
	Version string
	Pin     string // the ID of the pin that selects it, if any
}

// StopsModel reports whether a model's failed evals concern the correction, because it is a stop of that model.
func (r *Record) StopsModel(model string) bool {
	isStop := r.Level() > 0 && r.Mode != correction.Shadow && !r.IsFailover() && !r.IsOfAgents()
	return isStop && mayShareValues(r.Scope.Models, []string{model})
}

// FindCurrentVersion returns the version that an eval's model has with its fix.keep, as far as the ledger knows.
func (s *State) FindCurrentVersion(eval *evaluation.Case) string {
	for _, id := range slices.Backward(eval.Keep) {
		if r := s.Correction(id); r != nil && r.Params.Pin != "" && r.Status(s.Last).EnforcedOrSuspended() {
			return r.Params.Pin
		}
	}
	var versions []string
	for _, gateway := range s.Points {
		if version := gateway.Current[eval.Model]; version != "" {
			versions = append(versions, version)
		}
	}
	if len(versions) == 0 {
		return eval.FindLastSetup().Version
	}
	slices.Sort(versions)
	lacksPass := func(version string) bool { return eval.FindPass(version) == nil }
	return versions[max(0, slices.IndexFunc(versions, lacksPass))] // A rollout counts once it is complete.
}

// ListEvalTargets returns the versions that must pass an eval before some corrections end. Without any corrections, it
// assumes those that the incident is about to lift. current is the version that callers get without a pin.
func (s *State) ListEvalTargets(eval *evaluation.Case, current string, ending []string) (targets []EvalTarget) {
	if len(ending) == 0 {
		ending = s.listExpectedLifts(eval)
	}
	pins := slicesx.Filter(s.ListStayingPins(eval.Model, ending), func(pin *Record) bool { return !slices.Contains(eval.Keep, pin.ID) })
	givesCurrent := func(pin *Record) bool { return pin.Params.Pin == current }
	if !slices.ContainsFunc(pins, (*Record).PinsEveryCaller) || slices.ContainsFunc(pins, givesCurrent) {
		targets = append(targets, EvalTarget{Version: current})
	}
	for _, pin := range slices.DeleteFunc(pins, givesCurrent) {
		targets = append(targets, EvalTarget{Version: pin.Params.Pin, Pin: pin.ID})
	}
	return targets
}

// listExpectedLifts returns the corrections of the incident's restoration, or else its active ones. If the model is not
// stopped, its pins count too, because they are then what keeps the fault from callers.
func (s *State) listExpectedLifts(eval *evaluation.Case) (ids []string) {
	root := s.Book().Root(eval.Incident)
	for _, r := range s.Restorations.Live() {
		if s.Book().Root(r.Incident) == root || slices.Contains(s.IncidentsWith(r.Corrections...), root.ID) {
			return r.Corrections
		}
	}
	isStopped := slices.ContainsFunc(s.Unended, func(r *Record) bool { return r.StopsModel(eval.Model) && len(r.Scope.Versions) == 0 })
	for _, r := range s.Unended {
		isExpected := r.Params.Pin != "" && !isStopped || s.Book().Root(s.Book().IncidentOf(r.ID)) == root
		if isExpected && !s.ServesFix(r) {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// ServesFix reports whether a correction is a pin to a version that has passed an eval, while callers could get a
// faulty version without it. Nothing may suggest lifting such a pin.
func (s *State) ServesFix(r *Record) bool {
	return !r.EndRecorded() && s.FindEvalOfFix(&r.Correction) != nil
}

// FindEvalOfFix returns the eval for which a pin serves the fix, or nil. See ServesFix.
func (s *State) FindEvalOfFix(pin *correction.Correction) *evaluation.Case {
	version := pin.Params.Pin
	if version == "" || pin.Mode == correction.Shadow {
		return nil
	}
	isPass := func(v *evaluation.VersionResult) bool { return v.Version == version && !v.HasFailed() }
	for _, eval := range slices.Backward(s.Evaluations.All()) {
		if !slices.Contains(pin.Scope.Models, eval.Model) || !slices.ContainsFunc(eval.ListVersionResults(), isPass) {
			continue
		}
		current := s.FindCurrentVersion(eval)
		// Runs under an observed pin request the version by name, so they say nothing about the model's own name.
		isDefaultTested := eval.FindPass(current) != nil && (current != version || !pin.Params.Observed)
		if !isDefaultTested && s.FindFault(eval.Model, version, nil) == nil {
			return eval
		}
	}
	return nil
}

// GateTargets combines the gates of the versions that callers will get. It holds only if all of them do.
func GateTargets(eval *evaluation.Case, targets []EvalTarget, gate func(version string) (holds, why string)) (holds, why string) {
	for _, target := range targets {
		holds, summary := gate(target.Version)
		pinned := "pin " + target.Pin + " gives callers version " + target.Version
		switch {
		case holds == evaluation.Yes:
			why = cmp.Or(why, summary)
		case target.Pin == "":
			return holds, summary
		case eval.FindResult(target.Version) == nil:
			return evaluation.Unknown, pinned + ", which has not passed the eval"
		default:
			return holds, pinned + ", and " + summary
		}
	}
	return evaluation.Yes, why
}

// AddKeptStops returns the corrections of an eval's exception together with the stops that restorations have kept of
// them. A kept stop is a part of its original, so the same approval covers it.
func (s *State) AddKeptStops(except []string) []string {
	except = slices.Clone(except)
	for _, r := range s.Unended {
		if r.KeptFrom != "" && slices.Contains(except, r.KeptFrom) {
			except = slicesx.AppendUnique(except, r.ID)
		}
	}
	return except
}
