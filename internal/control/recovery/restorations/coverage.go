package restorations

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/recovery/stage"
	"andon/signaltype"
)

// The functions of this file say what a restoration cannot see. Their texts name evals only by ID, because an eval can
// be need-to-know. The caller holds the core's lock.

// addCoverage adds to the view of a restoration what stays stopped, what watches it, and the warnings about what nothing does.
func (c *Service) addCoverage(s *state.State, op *state.Operator, r *recovery.Record, v *api.Restoration) {
	v.KeptStopped = c.viewKept(s, op, r)
	v.Coverage = &api.RestorationCoverage{CanMatch: correct.CanMatch(s, r, &r.Stages), Judges: recovery.ListEvals(r.Judges)}
	switch {
	case r.Live():
		v.Coverage.UntestedModels = c.listUntestedModels(s, r, v.KeptStopped)
		v.Coverage.Dependents = listDependentReturns(s, r)
		for _, warning := range c.warnOfCoverage(s, op, r, v.KeptStopped) {
			if warning.Code == "untested_model" && r.Agreed && endsOnlyFailovers(s, r) { // An outage needs no eval.
				continue
			}
			v.Warnings = append(v.Warnings, warning.Detail)
		}
	case r.State == recovery.Done && r.Cause != recovery.Overtaken:
		if which := nameUnwatchedStages(s, r); which != "" {
			v.Warnings = append(v.Warnings, words.Capital(which)+" passed regardless of what the responses said, so this result does not show that the problem is fixed.")
		}
		for _, warning := range c.warnOfKnownFaults(s, op, r, v.KeptStopped) {
			v.Warnings = append(v.Warnings, warning.Detail)
		}
	}
}

// warnOfCoverage returns the warnings that the requester and the approvers of a restoration both get.
func (c *Service) warnOfCoverage(s *state.State, op *state.Operator, r *recovery.Record, kept []api.KeptStop) (warnings []api.Warning) {
	add := func(code string, details ...string) {
		for _, detail := range details {
			warnings = append(warnings, api.Warning{Code: code, Detail: detail})
		}
	}
	warnings = c.warnOfKnownFaults(s, op, r, kept)
	if which := nameUnwatchedStages(s, r); which != "" {
		add("not_watched", words.Capital(which)+" can pass even if the problem continues, because passing does not depend on what the responses say."+suggestWatcher(s, r))
	}
	add("not_watched", c.warnOfIdleJudges(s, r)...)
	add("not_watched", c.warnOfGatewaysWithoutJudges(r)...)
	untested := append(c.listUntestedModels(s, r, kept), c.listUntestedVersions(s, op, r, kept)...)
	if len(untested) > 0 {
		add("untested_model", "This restoration gives back access to "+words.And(untested)+", which no eval covers.")
	}
	add("untested_model", warnOfEmptyRestoration(s, r, kept)...)
	add("return_together", warnOfSharedKeys(s, r)...)
	return warnings
}

// warnOfKnownFaults warns of the versions that a restoration gives back although they are known to misbehave.
func (c *Service) warnOfKnownFaults(s *state.State, op *state.Operator, r *recovery.Record, kept []api.KeptStop) []api.Warning {
	warnings := c.warnOfEarlierMatches(s, r)
	active, _ := standing(s, r, c.EarliestNow())
	if !r.Live() && len(active) > 0 { // A revert has undone the restoration.
		return warnings
	}
	warnings = append(warnings, c.warnOfNamesLeftBehind(s, op, r, kept)...)
	return append(warnings, c.warnOfFaultyVersions(s, op, r, kept)...)
}

// suggestWatcher returns a further sentence on how to watch for the problem. It returns "" if an eval has a suitable
// judge that is not used, because another warning explains that.
func suggestWatcher(s *state.State, r *recovery.Record) string {
	if endsOnlyFailovers(s, r) {
		return " To watch for it, add a condition such as error_rate < 0.05 to the gates."
	}
	if correct.CanMatch(s, r, &r.Stages) {
		return " To watch for it, add a condition such as finds == 0 to the gates."
	}
	for _, eval := range correct.ListEvals(s, r.Corrections, r.Incident) {
		if eval.Judge != "cel" {
			return ""
		}
	}
	return " To watch for it, create an eval whose judge is a filter or a detector."
}

// endsOnlyFailovers reports whether the problem behind a restoration is an outage, which shows as errors.
func endsOnlyFailovers(s *state.State, r *recovery.Record) bool {
	return !slices.ContainsFunc(r.Corrections, func(id string) bool { return !s.Correction(id).IsFailover() })
}

// nameUnwatchedStages names the stages whose gates cannot see the problem itself, or returns "" if there are none.
func nameUnwatchedStages(s *state.State, r *recovery.Record) string {
	witnesses := []string{stage.Key(stage.Signals, signaltype.MonitorFlagged), stage.Key(stage.Signals, signaltype.FilterMatched)}
	if correct.CanMatch(s, r, &r.Stages) {
		witnesses = append(witnesses, stage.Finds)
	}
	if endsOnlyFailovers(s, r) {
		witnesses = append(witnesses, stage.Errors, stage.ErrorRate)
	}
	var numbers []string
	for i := range r.Stages.Steps {
		if !slices.ContainsFunc(r.Stages.Steps[i].Reads(), func(name string) bool { return slices.Contains(witnesses, name) }) {
			numbers = append(numbers, strconv.Itoa(i+1))
		}
	}
	switch len(numbers) {
	case 0:
		return ""
	case len(r.Stages.Steps):
		return "this restoration"
	case 1:
		return "stage " + numbers[0]
	}
	return "stages " + words.And(numbers)
}

// warnOfIdleJudges names each eval whose judge does not check the restoration's responses.
func (c *Service) warnOfIdleJudges(s *state.State, r *recovery.Record) (warnings []string) {
	watching := recovery.ListEvals(r.Judges)
	for _, eval := range correct.ListEvals(s, r.Corrections, r.Incident) {
		if slices.Contains(watching, eval.ID) {
			continue
		}
		why := "Andon has not been able to read its file"
		if c.findStoredJudge(correct.EvalFile(s, eval).SHA256).filter != nil {
			why = fmt.Sprintf("a restoration has room for only %d judges with %d KiB of patterns in total", correction.MaxJudges, maxJudgeBytes>>10)
		}
		warnings = append(warnings, "The judge of eval "+eval.ID+" does not check real responses, because "+cmp.Or(c.explainUnusable(s, r, eval), why)+".")
	}
	return warnings
}

// warnOfGatewaysWithoutJudges names the gateways that cannot run the restoration's judges.
func (c *Service) warnOfGatewaysWithoutJudges(r *recovery.Record) (warnings []string) {
	lacking := map[string][]string{} // gateways, by eval
	for _, p := range c.registry.Ordered() {
		for _, judge := range r.Judges {
			detector := judge.Filter.Detector
			if detector != correction.DetectorPatterns && !p.Seen.IsZero() && !p.HasDetector(detector) {
				lacking[judge.Eval] = append(lacking[judge.Eval], p.Gateway)
			}
		}
	}
	for _, eval := range recovery.ListEvals(r.Judges) {
		if len(lacking[eval]) > 0 {
			warnings = append(warnings, "The detector that judges eval "+eval+" is not configured on "+words.Few(lacking[eval], shownNames)+
				", so gates that count its matches (finds) cannot pass.")
		}
	}
	return warnings
}

// listUntestedModels returns the models that a restoration gives back although no eval covers them.
func (c *Service) listUntestedModels(s *state.State, r *recovery.Record, kept []api.KeptStop) []string {
	models := c.registry.ModelNamesLocked().Catalog
	return slices.DeleteFunc(c.listModelsWithoutEval(s, r), func(name string) bool {
		m := models.Model(name)
		return isListed(kept, name, m.Version) || isListed(kept, m.Base, m.BaseVersion) || c.staysStopped(s, r, name)
	})
}

// listModelsWithoutEval returns the models of a restoration's corrections that no eval covers, including fine-tunes. A
// correction of all models, such as the block of a user, has such models only if its incident has an eval.
func (c *Service) listModelsWithoutEval(s *state.State, r *recovery.Record) []string {
	evals := correct.ListEvals(s, r.Corrections, r.Incident)
	named := modelsOf(s, r.Corrections)
	if named == nil && len(evals) == 0 {
		return nil
	}
	var tested []string
	for _, eval := range evals {
		tested = append(tested, eval.Model)
	}
	restored := slices.Clone(named)
	for _, p := range c.registry.Ordered() {
		for _, m := range p.Names() {
			model := cmp.Or(m.SameAs, m.Name)
			if named == nil || slices.Contains(named, m.Base) {
				restored = append(restored, model)
			}
			if slices.Contains(tested, m.Name) {
				tested = slicesx.AppendUnique(tested, append([]string{model}, m.Aliases...)...)
			}
		}
	}
	isUntested := func(model string) bool { return !slices.Contains(tested, model) }
	return slicesx.Filter(slicesx.SortUnique(restored), isUntested)
}

// staysStopped reports whether a stop outside a restoration keeps a model from all callers, and does not expire.
func (c *Service) staysStopped(s *state.State, r *recovery.Record, model string) bool {
	now := c.EarliestNow()
	for _, k := range c.Unended(s) {
		if k.Level() < 2 || k.Mode == correction.Shadow || !k.ExpiresAt.IsZero() || !k.Status(now).Active() || slices.Contains(r.Corrections, k.ID) {
			continue
		}
		whole := preview.WithDependants(s, k, now)
		if whole.CoversWholeModels() && overlap(whole.Scope.Models, []string{model}) {
			return true
		}
	}
	return false
}

// warnOfSharedKeys names each correction of particular users that a stage draws by percentage instead of by name.
func warnOfSharedKeys(s *state.State, r *recovery.Record) (warnings []string) {
	isListOfUsers := func(name string) bool { return s.Lists[name] != nil && s.Lists[name].Dimension == "users" }
	for _, id := range r.Corrections {
		scope := &s.Correction(id).Scope
		if len(scope.Users) == 0 && !slices.ContainsFunc(scope.Lists, isListOfUsers) {
			continue
		}
		for _, x := range r.Stages.Steps[r.Proven:] {
			if x.Clause(id, r.Seed).Share < 1 && x.By != correction.ByClaimedUser {
				warnings = append(warnings, "These stages cannot return the users of "+id+" by name. Users who share an API key return together unless "+
					"their identities are verified, so a stage of "+stage.Percent(*x.Share)+" may serve all of them or none.")
				break
			}
		}
	}
	return warnings
}
