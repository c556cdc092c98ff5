package restorations

import (
	"fmt"
	"strings"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/recovery/stage"
)

// shownTo returns the view of a restoration as an operator may see it. If the restoration belongs to an incident that
// is hidden from them, that is only its progress: stages name users, gates name evals, and the history has reasons.
// The members are listed one by one, so that a new member is hidden until it is added here.
func shownTo(s *state.State, op *state.Operator, r *recovery.Record, v *api.Restoration) *api.Restoration {
	if !s.HiddenFrom(op, append([]string{r.Incident}, r.Corrections...)...) {
		return v
	}
	out := &api.Restoration{
		ID: v.ID, State: v.State, Cause: v.Cause, Why: state.ConcealText(v.Why), Step: v.Step, Proven: v.Proven,
		Says:  fmt.Sprintf("%s: %d of %d stages are open", strings.Join(v.Corrections, ", "), v.Step, len(v.Steps)),
		Needs: []string{}, Gates: []stage.Reading{}, Breach: []stage.Reading{}, Next: v.Next, StillRefusing: v.StillRefusing,
		Corrections: v.Corrections, Models: v.Models, Unwatched: v.Unwatched, Source: state.HiddenText, Digest: v.Digest,
		Counts: v.Counts, Breaches: v.Breaches, OnBreach: v.OnBreach, Approval: v.Approval, Command: v.Command,
		Revision: v.Revision, Effect: v.Effect, RequestedBy: v.RequestedBy, RequestedAt: v.RequestedAt,
		AwaitsGateways: v.AwaitsGateways,

		Unmet: v.Unmet, Traffic: v.Traffic, Announce: v.Announce, // These are written for their reader.
	}
	if v.Coverage != nil {
		out.Coverage = &api.RestorationCoverage{CanMatch: v.Coverage.CanMatch}
	}
	if v.ID == "" { // It is a preview.
		out.Says, out.Seed = v.Says, v.Seed
	} else if !r.Live() {
		out.Says = strings.Join(v.Corrections, ", ") + ": the restoration has ended"
	}
	if out.Next.Says = state.HiddenText; len(v.Needs) > 0 {
		out.Needs = []string{state.HiddenText}
	}
	if v.AwaitsTraffic != "" {
		out.AwaitsTraffic = fmt.Sprintf("stage %d is waiting for requests from its callers", v.Step)
	}
	for _, step := range v.Steps {
		step.Stage, step.Whom = stage.Stage{Share: step.Share, Soak: step.Soak, Samples: step.Samples}, state.HiddenText
		out.Steps = append(out.Steps, step)
	}
	for _, change := range v.History {
		change.Says = change.Type
		out.History = append(out.History, change)
	}
	return out
}
