package detection

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/failovers"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/timex"
	"andon/internal/wire/sample/plain"
)

// recoveryJob tests the provider of each failover. Only a change of the result is in the ledger, so a new process counts
// the successes from zero, and repeats no alert.
type recoveryJob struct {
	*Service

	mu       sync.Mutex
	progress map[string]outage.Progress // by the ID of each failover that a goroutine is checking
}

// runRecoveryChecks gives each failover its own goroutine, so that a provider that hangs delays no other.
func (c *Service) runRecoveryChecks(ctx context.Context) {
	j := &recoveryJob{Service: c, progress: map[string]outage.Progress{}}
	core.Every(ctx, time.Second, func(ctx context.Context) {
		for id := range core.Read(c.Core, j.listFailovers) {
			if j.claimFailover(id) {
				c.Background("testing a provider", func() { j.followFailover(ctx, id) })
			}
		}
	})
}

// listFailovers returns the models to test, by the ID of their failover. A failover also covers fine-tunes and other
// sellers, which are tested only if they have an outage themselves.
func (j *recoveryJob) listFailovers(s *state.State) map[string][]string {
	if !slices.ContainsFunc(j.Unended(s), (*state.Record).IsFailover) {
		return nil
	}
	models := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(j.registry.ModelNamesLocked().Models)) {
		stop := j.fleet.FindStop(s, nil, name)
		if stop != nil && stop.IsFailover() && !j.avoidsBadAnswers(s, stop, name) && (slices.Contains(stop.Scope.Models, name) || s.Outages[name].IsOpen()) {
			models[stop.ID] = append(models[stop.ID], name)
		}
	}
	return models
}

// claimFailover reports whether no goroutine has been checking a failover until now.
func (j *recoveryJob) claimFailover(id string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	_, isClaimed := j.progress[id]
	if !isClaimed {
		j.progress[id] = outage.Progress{}
	}
	return !isClaimed
}

// publishProgress shows operators how far the checks of a failover are. nil ends the claim.
func (j *recoveryJob) publishProgress(id string, progress *outage.Progress) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if progress == nil {
		delete(j.progress, id)
	} else {
		j.progress[id] = *progress
	}
	j.shownProgress.Store(new(maps.Clone(j.progress)))
}

// followFailover sends checks until the failover ends. After a time in which none may be sent, it counts from zero.
func (j *recoveryJob) followFailover(ctx context.Context, id string) {
	defer j.publishProgress(id, nil)
	var progress outage.Progress
	var budget checkBudget
	for {
		models, interval, err := j.planRound(id)
		if len(models) == 0 {
			return
		}
		pause := time.Second
		switch {
		case failovers.IsInterruption(err, progress):
			progress.Successes = 0
			progress.Interruption = err.Error()
		case err != nil:
			progress = outage.Progress{Obstacle: err.Error()}
		default:
			if !progress.HasTried() { // Any obstacle is gone, and a check can take minutes.
				progress = outage.Progress{}
				j.publishProgress(id, &progress)
			}
			var tokens int64
			progress, tokens = j.checkModels(ctx, models, progress)
			pause = interval * time.Duration(budget.spendTokens(tokens))
			progress.Pause = pause
		}
		if ctx.Err() != nil {
			return
		}
		j.publishProgress(id, &progress)
		j.NoteFault("the result of a recovery check cannot be recorded; retrying", j.recordResult(ctx, id, models, progress))
		if timex.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// planRound returns the models of a failover and the interval of their checks. The error says why one cannot be tested.
func (j *recoveryJob) planRound(id string) (models []string, interval time.Duration, obstacle error) {
	j.View(func(s *state.State) {
		models = j.listFailovers(s)[id]
		for _, model := range models {
			checker, err := j.fleet.FindChecker(s, fleet.ModelCheck{Model: model, IsRecovery: true})
			if err != nil {
				obstacle = err
				return
			}
			interval = max(interval, checker.Interval)
		}
	})
	return models, interval, obstacle
}

// checkModels tests each model, and also returns the output tokens that this has used. The round succeeds only if all
// models work, because one lift returns them all.
func (j *recoveryJob) checkModels(ctx context.Context, models []string, before outage.Progress) (after outage.Progress, tokens int64) {
	for _, model := range models {
		reply, err := j.CheckModel(ctx, fleet.ModelCheck{Model: model, IsRecovery: true})
		tokens += reply.Tokens
		switch {
		case fleet.IsGatewayGone(err): // What is known about the provider still holds.
			before.Interruption = err.Error()
			return before, tokens
		case err != nil: // A rate limit may refuse some checks, which says nothing about the provider.
			return outage.Progress{Successes: before.Successes, Obstacle: err.Error()}, tokens
		case reply.Result == plain.Rejected: // LastStatus takes back an earlier report that the model is back.
			return outage.Progress{LastStatus: reply.Status, Obstacle: reply.ExplainRejection(), IsRejected: true}, tokens
		case reply.Result == plain.Failed:
			return outage.Progress{LastStatus: reply.Status, Failure: reply.Failure}, tokens
		}
	}
	return outage.Progress{Successes: before.Successes + 1}, tokens
}

// recordResult writes an entry for each model that has come back, that was back and has failed again, or that
// turns out to reject its tests.
func (j *recoveryJob) recordResult(ctx context.Context, id string, models []string, progress outage.Progress) error {
	isBack := progress.Successes >= outage.ChecksToRecover
	if !isBack && progress.LastStatus == 0 && !progress.IsRejected {
		return nil
	}
	draftChanges := func(s *state.State) (drafts []core.Draft) {
		for _, model := range j.listFailovers(s)[id] {
			last := s.Recoveries[model]
			isNewObstacle := progress.IsRejected && (last.Correction != id || last.Obstacle == "")
			if !slices.Contains(models, model) || last.IsBackFor(id) == isBack && !isNewObstacle {
				continue
			}
			checked := outage.Checked{Correction: id, Model: model, Provider: j.registry.ModelNamesLocked().Models[model].Upstream, IsBack: isBack}
			if progress.IsRejected {
				checked.Obstacle = progress.Obstacle
			}
			// A server that continues after a hang serves its waiting requests. That ends the outage, but not its case.
			if record := s.Outages[model]; record.IsOpen() || s.Book().Case(record.Case).IsOpen() {
				checked.Provider = record.Provider
				checked.Case = record.Case
			}
			drafts = append(drafts, core.Draft{Kind: outage.TypeChecked, Body: checked})
		}
		return drafts
	}
	if len(core.Read(j.Core, draftChanges)) == 0 {
		return nil
	}
	_, err := j.Execute(ctx, core.System, func(*state.State, time.Time) ([]core.Draft, error) {
		return core.Read(j.Core, draftChanges), nil // The models of gateways may be read only under mu.
	})
	return err
}

// avoidsBadAnswers reports whether a failover has left a model that works, but answers badly. A test request cannot
// show that this is over.
func (j *recoveryJob) avoidsBadAnswers(s *state.State, failover *state.Record, model string) bool {
	isCause := func(p quality.Problem) bool {
		return p.Model == model && (p.Correction == failover.ID || p.Correction == "" && failover.Created().Sub(p.FoundAt).Abs() < regression.ShortSpan)
	}
	return !s.Outages[model].IsOpen() && slices.ContainsFunc(j.ListProblems(), isCause)
}
