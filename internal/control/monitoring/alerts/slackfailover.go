package alerts

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/internal/control/state"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// partialFailover is the result of a click that has moved only some models. Its text names the others.
type partialFailover struct{ text string }

func (e *partialFailover) Error() string { return e.text }

// failOverUpstream does what "andon failover --upstream" does, and returns the IDs of the new failovers. If it has
// skipped a model, the error is a *partialFailover.
func (c *Service) failOverUpstream(ctx context.Context, operator *client.Client, command commandline.UpstreamFailover, origin string) (ids []string, err error) {
	outsider := &state.Operator{} // The result appears in Slack, so it must not name a confidential stop.
	plan, err := c.Failovers.PlanFailover(outsider, command.NewPlanRequest())
	if err != nil {
		return nil, err
	}
	var firstErr error
	for _, move := range plan.Moves {
		n := command.NewCorrection(move)
		n.Reason += " (" + origin + ")"
		made, err := ops.Do(ctx, operator, ops.Send(ops.CreateCorrection, n))
		if err != nil {
			firstErr = cmp.Or(firstErr, err)
			plan.Skipped = append(plan.Skipped, api.SkippedModel{Model: move.Model, Why: explainClickError(err)})
			continue
		}
		ids = append(ids, made.ID)
	}
	_, isWaiting := errors.AsType[*client.Waiting](firstErr) // Each model has its own approval request.
	if len(plan.Skipped) == 0 || len(ids) == 0 && firstErr != nil && !isWaiting {
		return ids, firstErr
	}
	var text strings.Builder
	text.WriteString("Andon failed over " + words.Plural(int64(len(ids)), "model") + ".")
	for _, skipped := range plan.Skipped {
		text.WriteString(" Skipped " + skipped.Model + ": " + skipped.Why)
		if skipped.Action != nil {
			text.WriteString(" To do that: " + skipped.Action.Command())
		}
	}
	return ids, &partialFailover{text.String()}
}
