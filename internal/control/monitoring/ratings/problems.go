package ratings

import (
	"context"
	"encoding/json/v2"
	"maps"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/signaltype"
)

// This file reports rises, and follows each until a correction has helped.

const (
	// reportingDelay is how long after a response its total has arrived, and a change that it shows is known.
	reportingDelay = 15 * time.Second

	followedFor = 3 * 24 * time.Hour
)

// judge looks for new problems, and follows the known ones.
func (j *job) judge(ctx context.Context) error {
	facts, ok := j.readFacts()
	if !ok {
		return nil
	}
	now := j.Cfg.Now()
	gaps := j.listGaps(now)
	j.change(func(s *stored) {
		s.Table.Gaps = gaps
		s.Table.FindProblems(facts, now)
	})
	defer j.publishProblems()
	for _, p := range j.stored.Table.Problems {
		if p.Signal == "" {
			if err := j.sendSignal(p, facts); err != nil {
				return err
			}
		}
		age := now.Sub(timex.Later(p.FoundAt, p.CorrectedAt))
		isDue := age < regression.ShortSpan || now.Unix()%60 < int64(judgeEvery.Seconds()) // Each look reads the keys again.
		if age > followedFor || !isDue {
			continue
		}
		if err := j.follow(ctx, p, facts); err != nil {
			return err
		}
	}
	return nil
}

// readFacts reports false while a gateway has not reported since the start.
func (j *job) readFacts() (*quality.Facts, bool) {
	complete := j.signals.Complete()
	facts := &quality.Facts{Until: j.Cfg.Now().Add(-reportingDelay).Truncate(10 * time.Second)}
	if complete.Before(facts.Until) {
		facts.Until = complete.Truncate(10 * time.Second)
	}
	facts.Changes = core.Read(j.Core, func(s *state.State) []change.Trace {
		return slicesx.Filter(s.Changes.Traces, func(t change.Trace) bool { return facts.Until.Sub(t.At) < 2*regression.LongSpan })
	})
	facts.ListDeployments = j.registry.ModelNames().ListOtherDeployments
	return facts, !complete.IsZero()
}

func (j *job) listGaps(now time.Time) (periods []quality.Period) {
	for _, gap := range j.signals.Gaps(now.Add(-keptFor), now) {
		isOfResponses := gap.Type == "" || gap.Type == signaltype.TrafficCalls || gap.Type == signaltype.ResponseRated
		if isOfResponses && gap.Cause != signallog.GapEvicted && (gap.Lost > 0 || gap.Unnamed == 0) {
			periods = append(periods, quality.Period{From: gap.From, To: gap.To})
		}
	}
	return periods
}

// sendSignal sends the signal that triggers and default cases act on.
func (j *job) sendSignal(p *quality.Problem, facts *quality.Facts) error {
	fields := p.Rise().FormatData()
	record := signallog.Record{Type: signaltype.TrafficRegressed, Source: "traffic", Via: core.System}
	if t := slicesx.FindPointer(facts.Changes, func(t *change.Trace) bool { return t.ID == p.Change }); t != nil {
		record.Type = signaltype.ChangeRegressed
		record.Source = "changes"
		maps.Copy(fields, map[string]string{"change": t.ID, "kind": t.Kind})
	}
	list := func(name string) []string {
		return slicesx.Filter([]string{name}, func(name string) bool { return name != "" })
	}
	record.Subject = incident.Subject{Orgs: list(p.Caller.Org), Keys: list(p.Caller.Key), Models: list(p.Model)}
	record.Data, _ = json.Marshal(fields, json.Deterministic(true)) // It has only strings.
	records := []signallog.Record{record}
	if err := j.signals.Append(records); err != nil {
		return err
	}
	j.change(func(*stored) { p.Signal = records[0].ID() })
	j.hasNews = true
	j.savedAt = time.Time{} // Otherwise, a restart would repeat the signal.
	return nil
}

// follow finds a problem's newest correction. It alerts once if that has not helped, or if the problem has returned.
func (j *job) follow(ctx context.Context, p *quality.Problem, facts *quality.Facts) error {
	id, appliedAt := core.ReadPair(j.Core, func(s *state.State) (string, time.Time) { return j.FindCorrection(s, p) })
	j.change(func(s *stored) {
		j.hasNews = p.NoteCorrection(id, appliedAt) || j.hasNews
		s.Table.Follow(p, facts)
	})
	relapse := &triage.Observed{Relapse: true, Alerts: true, NotHelped: p.Repair == regression.NotHelped}
	if p.HasReturned && p.Correction == "" && j.Cfg.Now().Sub(p.FoundAt) >= judgeEvery { // Its signal has reached its case.
		relapse.ServedAt = facts.Until.UTC()
	}
	if p.HasAlerted || !relapse.NotHelped && relapse.ServedAt.IsZero() {
		return nil
	}
	j.publishProblems() // The alert shows the result.
	_, err := j.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		copied := s.Book().Keyed(core.System, "", p.Signal)
		if copied == nil || !s.Book().Active(s.Book().Case(copied.Case)) {
			return nil, nil
		}
		if problem, _ := s.Triage().FindProblem(s.Book(), copied.Case); problem.State == triage.ProblemOpen && problem.BeganAt.After(p.CorrectedAt) {
			return nil, nil // The case has alerted already.
		}
		relapse.Case = copied.Case
		return []core.Draft{{Kind: relapse.Kind(), Body: relapse}}, nil
	})
	j.change(func(*stored) { p.HasAlerted = err == nil })
	j.hasNews = true
	return err
}

// FindCorrection returns the newest enforced correction that changes what a problem's key gets from its model. The
// caller holds the state's lock.
func (c *Service) FindCorrection(s *state.State, p *quality.Problem) (id string, appliedAt time.Time) {
	for _, r := range c.Unended(s) {
		isRemedy := r.RollsBack != "" || r.Params.Pin != "" || r.Params.Instruct != nil || r.Kind == correction.Stop
		has := func(values []string, value string) bool { return len(values) == 0 || slices.Contains(values, value) }
		covers := has(r.Scope.Models, p.Model) && has(r.Scope.Orgs, p.Caller.Org) && has(r.Scope.Keys, p.Caller.Key) &&
			r.Scope.HasOnly(correction.DimModels|correction.DimVersions|correction.DimOrgs|correction.DimKeys)
		if isRemedy && covers && r.Created().After(p.Since) && r.Created().After(appliedAt) && r.Status(c.EarliestNow()).Enforced() {
			id = r.ID
			appliedAt = r.Created()
		}
	}
	return id, appliedAt
}

func (j *job) publishProblems() {
	j.problems.Store(new(slicesx.Map(j.stored.Table.Problems, func(p *quality.Problem) quality.Problem { return *p })))
}

// ListProblems returns the known rises, oldest first. It takes no lock, and the result must not be changed.
func (c *Service) ListProblems() []quality.Problem {
	if all := c.problems.Load(); all != nil {
		return *all
	}
	return nil
}
