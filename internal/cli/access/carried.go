package access

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"andon/internal/cli/term"
	"andon/internal/lib/timex"
)

// carriedWait is how long andon approve waits until an approved command is enforced.
const carriedWait = 10 * time.Second

// measuredWait is how long it then waits for the measured time.
const measuredWait = time.Second

// settleAct waits until an approved and executed request is enforced everywhere, for at most
// carriedWait. It updates a with the latest state.
func (c *command) settleAct(ctx context.Context, a *term.Act) error {
	if a.State != "carried" || a.Revision == 0 {
		return nil
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	for deadline, pause := time.Now().Add(carriedWait), 2*time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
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
		var now term.Act
		if err := cl.Do(ctx, http.MethodGet, "/approvals/"+url.PathEscape(a.ID), nil, nil, &now); err != nil {
			return err
		}
		if now.Effect == nil { // the correction has changed since
			return nil
		}
		*a = now
	}
}
