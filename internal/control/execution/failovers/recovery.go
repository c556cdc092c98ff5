package failovers

import (
	"cmp"
	"fmt"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/recovery"
	"andon/internal/lib/words"
)

// This file says what the recovery checks of a failover have found. Its callers hold mu.

// isBack reports whether Andon recommends lifting a stop. It does not once it can no longer test the provider, nor if
// real requests of a restoration know better.
func (c *Service) isBack(s *state.State, model string, stop *state.Record) bool {
	found := s.Recoveries[model]
	if !found.IsBackFor(stop.ID) || c.ReadRecoveryProgress(stop.ID).IsRejected {
		return false
	}
	if restoration := findLiveRestoration(s, stop); restoration != nil {
		setback := restoration.Last(recovery.TypeBreached, recovery.TypeTightened)
		if restoration.State != recovery.Tightened || setback == nil || setback.At.After(found.At) {
			return false
		}
	}
	_, err := c.fleet.FindChecker(s, fleet.ModelCheck{Model: model, IsRecovery: true})
	return err == nil
}

// MayStillFail reports whether a model has an outage or failed its last test, and is not known to be back.
func (c *Service) MayStillFail(s *state.State, model string, failover *state.Record) bool {
	hasFailed := s.Outages[model].IsOpen() || c.ReadRecoveryProgress(failover.ID).LastStatus != 0
	return hasFailed && !c.isBack(s, model, failover)
}

// findLiveRestoration returns the restoration of a stop, or nil if there is none or it has ended.
func findLiveRestoration(s *state.State, stop *state.Record) *recovery.Record {
	restoration := s.Restorations.Of(stop.ID)
	if !slices.Contains(s.Restorations.Live(), restoration) {
		return nil
	}
	return restoration
}

// IsInterruption reports whether an error of FindChecker only means that the gateway which has sent checks is away.
func IsInterruption(err error, progress outage.Progress) bool {
	return fleet.IsGatewayGone(err) && progress.HasTried()
}

// ExplainUntestable returns a clause that says why Andon cannot test whether a model is back, or "" if it knows of no
// such reason.
func (c *Service) ExplainUntestable(s *state.State, model string) string {
	var progress outage.Progress
	if failover := c.fleet.FindStop(s, nil, model); failover != nil {
		progress = c.ReadRecoveryProgress(failover.ID)
	}
	if _, err := c.fleet.FindChecker(s, fleet.ModelCheck{Model: model, IsRecovery: true}); err != nil && !IsInterruption(err, progress) {
		return err.Error()
	}
	if progress.IsRejected {
		return progress.Obstacle
	}
	return ""
}

func describeReturn(v *api.Outage, found outage.Recovery) {
	v.State = api.OutageBack
	v.BackAt = found.At
	v.Says = outage.BackHeadline(v.Model) + ": provider " + v.Provider + " has served " + words.Plural(outage.ChecksToRecover, "test request") + " in a row"
	v.Step = &api.Step{Says: "end the failover", Action: found.SuggestLift()}
}

// describeChecks describes a failover whose provider is not known to be back.
func (c *Service) describeChecks(s *state.State, v *api.Outage, failover *state.Record) {
	progress := c.ReadRecoveryProgress(failover.ID)
	checker, err := c.fleet.FindChecker(s, fleet.ModelCheck{Model: v.Model, IsRecovery: true})
	if IsInterruption(err, progress) {
		progress.Interruption = err.Error()
	} else if err != nil {
		progress.Obstacle = err.Error()
	}
	says := c.describeDiversion(s, v.Model, failover)
	pause := correction.Duration(max(checker.Interval, progress.Pause)) // It begins only when a test has ended.
	promise := "and alerts you when it is back"
	if !c.IsRecoveryAnnounced(s) {
		promise = "but nobody will be told when it is back, because no chat or webhook gets alerts about cases. Add one, or check the status yourself"
	}
	v.Step = &api.Step{
		Says:   "Andon tests provider " + v.Provider + " with " + pause.String() + " between tests, " + promise,
		Action: words.ListRequests.New().Flag("model", v.Model),
	}
	switch {
	case progress.Obstacle != "":
		says += ". Andon cannot test provider " + v.Provider + ", because " + progress.Obstacle
		v.Step = suggestStages(failover)
	case progress.Interruption != "":
		says += ". Andon repeats its last test request, because " + progress.Interruption
	case progress.LastStatus != 0:
		says += ". The last test request got " + progress.Failure
	case progress.Successes > 0:
		says += fmt.Sprintf(". Provider %s has served %d of the %d test requests that show a recovery",
			v.Provider, min(progress.Successes, outage.ChecksToRecover), outage.ChecksToRecover)
	}
	v.Says = cmp.Or(v.Says, says)
}

// DescribeRenewedFailover says that a restoration has sent callers back to the fallback of a failover. It returns ""
// in any other situation.
func DescribeRenewedFailover(stop *state.Record, r *recovery.Record) string {
	if !stop.IsFailover() || r.State != recovery.Tightened {
		return ""
	}
	models := cmp.Or(words.And(stop.Scope.Models), "the model")
	fallback := cmp.Or(stop.Fallback, "the fallback")
	callers := "all"
	if r.Proven > 0 {
		callers = "some"
	}
	if isBreachedByErrors(r) {
		return models + " still fails, so " + callers + " of its callers are back on " + fallback
	}
	return words.Capital(callers) + " callers of " + models + " are back on " + fallback
}

// SuggestAfterFailedFailover says what to do about a failover whose fallback fails. The caller holds mu.
func (c *Service) SuggestAfterFailedFailover(s *state.State, r *state.Record) api.Step {
	if len(r.Scope.Models) != 1 || !fleet.CoversEveryCaller(r) { // A suggested command would move other callers too.
		return api.Step{Says: "repeat the failover with another fallback, or lift it", Action: words.ShowCorrection.On(r.ID)}
	}
	model := r.Scope.Models[0]
	if !c.MayStillFail(s, model, r) && c.ReadRecoveryProgress(r.ID).Successes > 0 {
		says := "end the failover, because " + model + " serves test requests"
		return api.Step{Says: says, Action: words.Lift.On(r.ID).Flag("reason", "the fallback is failing")}
	}
	for _, other := range c.rankFallbacks(s, model) {
		if other.name != r.Fallback {
			return api.Step{Says: "fail over to " + other.describe(), Action: words.Failover.New().Bare("model", model).Flag("to", other.name)}
		}
	}
	return api.Step{Says: "no other working model can serve these requests", Action: words.ListRequests.New().Flag("model", model)}
}
