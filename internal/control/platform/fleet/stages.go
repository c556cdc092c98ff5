package fleet

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/paged"
	"andon/order"
	"andon/playbook"
)

// baselineTime bounds the wait for the answers about recorded calls.
const baselineTime = 2 * time.Second

// noteStages applies the stages of a heartbeat. The caller holds mu.
func (p *Point) noteStages(b *order.Beat) {
	p.Stages = nil
	if len(b.Stages) == 0 || len(b.Stages) > order.MaxStages {
		return
	}
	p.Stages = make(map[string]order.Stage, len(b.Stages))
	for name, report := range b.Stages {
		if report.Waiting == nil { // An older gateway does not say, but only a lease makes it open a stage.
			report.Waiting = new(b.Stale && !report.Closed)
		}
		p.Stages[name] = report
	}
}

// reported returns those of some stages that the gateway's last heartbeat has. The caller holds mu.
func (p *Point) reported(stages *[]string) []string {
	if stages == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(*stages), func(name string) bool {
		_, has := p.Stages[name]
		return !has
	})
}

// ListWithheldStages returns the stages of a correction whose callers the gateway may still restrict. why completes a
// sentence that begins with the gateway, and is "" if there are none. The caller holds mu.
func (p *Point) ListWithheldStages(r *state.Record) (names []string, why string) {
	for i := range r.Returned {
		if reason := p.explainWithheld(&r.Returned[i], r.Revision); reason != "" {
			names = append(names, r.Returned[i].Stage)
			why = reason
		}
	}
	return names, why
}

// explainWithheld says why the gateway may not obey a clause of a correction with this revision, or returns "".
func (p *Point) explainWithheld(cl *correction.Clause, revision uint64) string {
	report, hasReported := p.Stages[cl.Stage]
	hasPolicy := p.Revision >= revision
	switch {
	case !p.KnowsStages():
		return "is too old to restore access in stages"
	case p.cannotJudge(cl):
		return "is too old to check responses with an eval's judge"
	case cl.Proven && (hasPolicy || p.Seen.IsZero()): // A stage that has passed needs no control plane.
		return ""
	case report.Closed:
		return "closed the restoration stage after losing contact with the control plane"
	case report.IsWaiting(), !hasReported && (!hasPolicy || p.selfStale):
		return "has not confirmed that it opened the restoration stage"
	}
	return ""
}

// stageNotice says that a restoration waits for the gateway to open its stage, or returns "". The caller holds mu.
func stageNotice(s *state.State, p *Point) string {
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

// KnowsStages reports whether the gateway obeys correction.Clause. The caller holds mu.
func (p *Point) KnowsStages() bool { return slices.Contains(p.Features, correction.NeedsReturned) }

// KnowsJudges reports whether the gateway checks a stage's responses with the judges of evals. The caller holds mu.
func (p *Point) KnowsJudges() bool {
	return slices.Contains(p.Features, correction.NeedsReturnedJudges)
}

func (p *Point) cannotJudge(cl *correction.Clause) bool {
	return len(cl.Judges) > 0 && !cl.Proven && !p.KnowsJudges()
}

// IsTooOldForStage reports whether the gateway keeps restricting the callers of a correction's newest stage because of
// its release. The caller holds mu.
func (p *Point) IsTooOldForStage(r *state.Record) bool {
	return !p.KnowsStages() || len(r.Returned) > 0 && p.cannotJudge(&r.Returned[len(r.Returned)-1])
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
	question := Question{
		Subject: order.SubjectTraffic,
		Body:    order.TrafficAsk{Baseline: &order.BaselineAsk{Models: models, From: from, Until: until}},
		Within:  baselineTime,
		Period:  Period{Since: from, Until: until},
	}
	answers, err := Ask(ctx, c, question, func(_ string, a *order.Traffic) Extent {
		switch {
		case a.Baseline != nil:
			sum.Add(a.Baseline)
		case a.Why == "":
			return Extent{Kind: api.GapTooOld, Why: whyTooOld}
		}
		return Extent{Why: a.Why}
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
