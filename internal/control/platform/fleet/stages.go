package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/paged"
	"andon/order"
	"andon/playbook"
)

// baselineTime bounds the wait for the answers about recorded calls.
const baselineTime = 2 * time.Second

// stageNotice says that a restoration waits for the gateway to open its stage, or returns "". The caller holds mu.
func stageNotice(s *state.State, p *registry.Point) string {
	if len(p.Stages) == 0 {
		return ""
	}
	for _, r := range s.Restorations.Live() {
		if r.Open && p.Stages[r.Count.Name].IsWaiting() {
			return "the gateway has not confirmed that it opened the current stage of restoration " + r.ID +
				". It opens the stage when it gets a lease, so check that the control plane's replies reach it"
		}
	}
	return ""
}

// NeedsStages reports whether a correction may only be lifted in one step on explicit request: by the plan in
// force, or by the one under which it was applied.
func NeedsStages(s *state.State, r *state.Record, now time.Time) bool {
	return (s.PlanOf(r).RequiresStages() || s.Plan.Current.RequiresStages()) && r.Status(now).EnforcedOrSuspended()
}

// Lapses reports whether a correction ends if it is not ratified in time. It does not if it, or one that was
// applied with it, is part of a restoration that was approved: that would give everything back at once.
// Nor does it if it was waiting when a backup was restored: it may have been ratified since the backup.
// Nor does it while a binding criterion is unmet.
func Lapses(s *state.State, r *state.Record) bool {
	restored := func(id string) bool {
		x := s.Restorations.Of(id)
		return x != nil && x.Live() && x.Last(recovery.TypeAgreed) != nil
	}
	return r.Ratification.Then == authority.Lapse && !r.Ratification.Overdue && !r.Since().Before(s.Restored.Reserved) &&
		!restored(r.ID) && !slices.ContainsFunc(r.Held, restored) && !s.IsHeldByCriteria(r)
}

// Baseline asks the gateways how the recorded calls of some models went in a period; models is nil for all.
// Served, Errors and Latency are set. The caller holds no lock.
func (c *Service) Baseline(ctx context.Context, models []string, from, until time.Time) (sum order.StageCounts, gaps []api.MissingRecord, err error) {
	question := registry.Question{
		Subject: order.SubjectTraffic,
		Body:    order.TrafficAsk{Baseline: &order.BaselineAsk{Models: models, From: from, Until: until}},
		Within:  baselineTime,
		Period:  registry.Period{Since: from, Until: until},
	}
	answers, err := registry.Ask(ctx, c.registry, question, func(_ string, a *order.Traffic) registry.Extent {
		if a.Baseline == nil {
			return registry.Extent{Why: cmp.Or(a.Why, "its answer does not fit the question")}
		}
		sum.Add(a.Baseline)
		return registry.Extent{Why: a.Why}
	})
	return sum, answers.Gaps, err
}

// EndMoves reports whether the control plane moves the expiry of a correction before it is reached: while it
// is a temporary containment that stays until it is decided, or is being restored in stages. Such an expiry
// is not an end that customers or the public may be told. Nor is that of such a containment while the run
// that replaces it is under way: its steps decide how long the restriction lasts.
func EndMoves(s *state.State, r *state.Record) bool {
	if r.EndRecorded() || r.ExpiresAt.IsZero() {
		return false
	}
	if back := s.Restorations.Of(r.ID); back != nil && back.Live() && back.Last(recovery.TypeAgreed) != nil {
		return true
	}
	due, _ := decideBy(s, r)
	return !due.IsZero() || slices.ContainsFunc(s.Open[state.OpenRun].IDs(), func(id string) bool {
		from := paged.Get(&s.Playbook.Runs, paged.Get(&s.Playbook.Runs, id).From)
		return from != nil && from.Gap != nil && from.Gap.Then != playbook.Lapse && slices.Contains(from.Gap.Corrections, r.ID)
	})
}

// decideBy returns when the decision is due about a temporary containment that stays without one, and its run;
// zero for any other correction.
func decideBy(s *state.State, r *state.Record) (due time.Time, run string) {
	if r.EndRecorded() || r.ExpiresAt.IsZero() {
		return time.Time{}, ""
	}
	if run := paged.Get(&s.Playbook.Runs, ContainmentOf(s, r.ID)); run != nil && run.Gap.Then != playbook.Lapse {
		return run.Gap.DecideBy, run.ID
	}
	return time.Time{}, ""
}

// ContainmentOf returns the run of the undecided temporary containment that has applied a correction, or "".
func ContainmentOf(s *state.State, correction string) string {
	for _, id := range s.Open[state.OpenRun].IDs() {
		if g := paged.Get(&s.Playbook.Runs, id).Gap; g != nil && slices.Contains(g.Corrections, correction) {
			return id
		}
	}
	return ""
}

// selectReportedStages returns those of some stages that the gateway's last heartbeat has. The caller holds mu.
func selectReportedStages(p *registry.Point, stages []string) []string {
	return slices.DeleteFunc(slices.Clone(stages), func(name string) bool {
		_, isReported := p.Stages[name]
		return !isReported
	})
}
