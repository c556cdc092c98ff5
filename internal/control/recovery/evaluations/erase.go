package evaluations

import (
	"context"
	"slices"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/order"
)

const erasurePoll = time.Second

// followErasures deletes the files of evals that replay the requests of erased end users, until the control plane stops.
func (c *Service) followErasures(ctx context.Context) {
	core.Every(ctx, erasurePoll, func(ctx context.Context) {
		err := c.deleteErasedReplays(ctx)
		if ctx.Err() == nil {
			c.NoteFault("cannot delete an eval's copy of an erased user's requests; will retry", err)
		}
	})
}

func (c *Service) deleteErasedReplays(ctx context.Context) error {
	if len(core.Read(c.Core, listErasedReplays)) == 0 {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) (drafts []core.Draft, _ error) {
		for _, eval := range listErasedReplays(s) {
			step := incident.Detached{Attachment: eval.Attachment, Reason: "eval " + eval.ID + " had requests of an end user who was erased"}
			event := &incident.On[incident.Detached]{Incident: eval.Incident, Step: step}
			drafts = append(drafts, core.Draft{Kind: event.Type(), Body: event})
		}
		return drafts, nil
	})
	if err != nil {
		return err
	}
	c.casework.DropFiles()
	return nil
}

// listErasedReplays returns the evals whose files have requests of a user who was erased later, and can be deleted now.
func listErasedReplays(s *state.State) (due []*evaluation.Case) {
	var erased order.ErasedUsers
	for _, eval := range s.Evaluations.All() {
		if len(eval.Recorded.Users) == 0 {
			continue
		}
		file := correct.EvalFile(s, eval)
		if !file.RemovedAt.IsZero() {
			continue
		}
		if erased == nil {
			erased = s.Disclosures.MapErasures()
		}
		wasErasedSince := func(user string) bool { return erased.CoversInAny(eval.Recorded.Orgs[user], user, file.At) }
		if slices.ContainsFunc(eval.Recorded.Users, wasErasedSince) && !correct.MustKeepEvalFile(s, eval) {
			due = append(due, eval)
		}
	}
	return due
}
