package restrict

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

// awaitHoldEnd returns the status of a hold once it has ended, or when the deadline has passed. It retries errors,
// because the leader may be changing.
func awaitHoldEnd(ctx context.Context, cl *term.Client, id string, deadline time.Time) (api.HoldStatus, error) {
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		status, err := term.Do(ctx, cl, ops.Call(ops.GetHold, id))
		if status.Outcome != "" || isNotFound(err) || !time.Now().Before(deadline) {
			return status, err
		}
		if err := timex.Sleep(ctx, pause); err != nil {
			return status, err
		}
	}
}

func isNotFound(err error) bool {
	p, ok := errors.AsType[*term.Problem](err)
	return ok && p.Status == http.StatusNotFound
}

// wasRefused reports whether a held request has certainly not reached its destination.
func wasRefused(status api.HoldStatus) bool {
	return slices.Contains([]string{order.HoldRejected, order.HoldTimedOut, order.HoldFilterEnded, order.HoldAbandoned}, status.Outcome)
}

// heldAtLift is what a lift does with the requests that its filters are holding.
type heldAtLift struct {
	release bool // --release-held
	holds   []order.Hold
}

// findHeld lists the requests that these corrections are holding. Without --release-held, a failure does not stand in
// the way of the lift, which refuses them anyway.
func (c *command) findHeld(ctx context.Context, ids []string, release bool) (heldAtLift, error) {
	list, err := c.FetchHolds(ctx, ids...)
	if err != nil && release {
		return heldAtLift{}, err
	}
	holds := slices.DeleteFunc(list.Holds, func(h order.Hold) bool { return !slices.Contains(ids, h.Correction) })
	return heldAtLift{release: release, holds: holds}, nil
}

// printHeld names the requests and the paused sessions, and says what the lift does with them.
func (c *command) printHeld(held heldAtLift) {
	if len(held.holds) == 0 || c.Output == "json" {
		return
	}
	for _, h := range held.holds {
		c.printHold(&h)
	}
	var paused []api.PausedSession
	for _, h := range held.holds {
		if h.Paused {
			paused = append(paused, api.NewPausedSession(h.Session, h.Org, h.Key))
		}
	}
	requests := int64(len(held.holds) - len(paused))
	switch {
	case requests == 0:
	case held.release:
		c.Printf("The lift allows %s.\n", words.Plural(requests, "held request"))
	default:
		c.Printf("The lift refuses %s. To allow held requests instead, add --release-held.\n", words.Plural(requests, "held request"))
	}
	if held.release && len(paused) > 0 {
		c.Printf("The lift allows the tool calls above, and %s will continue.\n", words.Plural(int64(len(paused)), "paused agent session"))
		return
	}
	c.PrintPausedSessions(paused)
}

// confirmHeld asks in a terminal before a lift decides on held requests.
func (c *command) confirmHeld(held heldAtLift, yes bool) error {
	c.printHeld(held)
	if len(held.holds) == 0 || yes || !c.Interactive || c.Output == "json" || c.Confirm("Continue?") {
		return nil
	}
	return c.reportCanceled()
}

// addTo adds --release-held to the body of a lift. It allows only the requests that the operator was shown.
func (held heldAtLift) addTo(body *api.LiftCorrections) {
	if !held.release {
		return
	}
	body.ReleaseHeld = true
	body.Held = []string{} // An empty list allows no request, but a missing one allows all.
	for _, h := range held.holds {
		body.Held = append(body.Held, h.ID)
	}
}

// reportHeld prints what has become of the held requests after a lift.
func (c *command) reportHeld(ctx context.Context, held heldAtLift, wait string) error {
	cl, limit, err := c.Waiter(wait)
	if err != nil || limit == 0 {
		return err
	}
	deadline := time.Now().Add(limit)
	for _, h := range held.holds {
		status, readErr := awaitHoldEnd(ctx, cl, h.ID, deadline)
		text := status.Describe()
		switch {
		case readErr != nil:
			text = "Andon cannot tell what has become of the request: " + readErr.Error()
		case status.IsWaiting() && h.Paused:
			text = "The pause ends with its filter, so the session can continue."
		case status.IsWaiting():
			text = "Gateway " + h.Gateway + " has not confirmed yet that it refused the request."
		}
		if c.Output != "json" {
			c.Printf("%s  %s\n", h.ID, text)
		}
		if !status.IsConfirmed() && (held.release || !wasRefused(status)) {
			err = term.Exits(term.ExitPending, "not every gateway has confirmed the end of its held requests")
		}
	}
	return err
}
