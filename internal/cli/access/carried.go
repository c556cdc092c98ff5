package access

import (
	"context"
	"fmt"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// measuredWait is how long andon approvals approve waits for the measured time, once a change is enforced.
const measuredWait = time.Second

// sendAnswer approves or declines an approval request. If that carries out the command, it waits for the gateways
// like the command itself, and returns an error with exit code 4 if some do not enforce the change.
func (c *command) sendAnswer(ctx context.Context, id string, how answer, reason, wait string) error {
	limit, err := term.Waiting(wait)
	if err != nil {
		return err
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	answered, raw, err := term.DoWithJSON(ctx, cl, how.request(id, reason))
	if err != nil {
		return err
	}
	a := newAct(answered)
	unknown := settleAct(ctx, cl, a, limit)
	switch {
	case c.Output == "json":
		err = c.JSON(raw)
	case a.State == "carried" && a.Do == evaluation.Act: // The result comes next, even if the run has already ended.
		c.PrintApproved(a)
		c.PrintNext(words.ShowEval.On(a.Subject, "--follow"))
	case how.verb == approve.verb:
		c.PrintApproved(a)
		c.Next(ctx, a.Incidents...)
	default: // The incident's next step would be the change that was just turned down.
		c.PrintAct(a)
	}
	pending, _ := term.Pending(a.Effect)
	switch {
	case err != nil:
		return err
	case unknown != nil:
		return term.Uncertain(fmt.Errorf("approval request %s was applied, but Andon cannot tell which gateways enforce the change: %w", id, unknown), "")
	case a.State == "failed":
		return term.Exits(term.ExitFailed, "the request was approved, but its change can no longer be applied")
	case term.HasGaps(a.Effect):
		return term.NotEnforced(a.Effect)
	case a.Effect != nil && len(pending) > 0 && limit > 0:
		return term.Exits(term.ExitPending, "the change is not yet enforced on every gateway")
	}
	return nil
}

// settleAct waits until an approved and executed request is enforced everywhere, for at most
// wait. It updates a with the latest state.
func settleAct(ctx context.Context, cl *term.Client, a *term.Act, wait time.Duration) error {
	if a.State != "carried" || a.Revision == 0 {
		return nil
	}
	for deadline, pause := time.Now().Add(wait), 2*time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		pending, hope := term.Pending(a.Effect)
		if a.TimeToEffect != nil && len(pending) == 0 || len(pending) > 0 && !hope || !time.Now().Before(deadline) {
			return nil
		}
		if len(pending) == 0 { // the time follows at once, if there is one: only corrections are measured
			if len(a.Corrections) == 0 {
				return nil
			}
			if soon := time.Now().Add(measuredWait); soon.Before(deadline) {
				deadline = soon
			}
		}
		if err := timex.Sleep(ctx, pause); err != nil {
			return err
		}
		now, err := term.Do(ctx, cl, ops.Call(ops.GetApproval, a.ID))
		if err != nil {
			return err
		}
		if now.Effect == nil { // the correction has changed since
			return nil
		}
		*a = *newAct(now)
	}
}

// newAct returns an approval request in the form that term prints.
func newAct(a api.PendingAct) *term.Act {
	return &term.Act{PendingAct: a, Evidence: a.Evidence, Effect: a.Effect}
}
