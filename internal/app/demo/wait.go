package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"andon/api/client"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// pollInterval is the time between two checks of a condition.
const pollInterval = 50 * time.Millisecond

// notYet is the error of a condition that does not hold yet. Its text describes the current state.
type notYet string

func (n notYet) Error() string { return string(n) }

// notYetUnless returns nil if a condition holds, and a notYet otherwise.
func notYetUnless(holds bool, found string, args ...any) error {
	if holds {
		return nil
	}
	return notYet(fmt.Sprintf(found, args...))
}

// pollUntil calls check until it returns nil. Any error other than a notYet ends the wait.
func (n scale) pollUntil(ctx context.Context, condition string, check func() error) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for deadline := time.Now().Add(n.timeout); ; {
		err := check()
		var found notYet
		switch {
		case err == nil:
			return nil
		case !errors.As(err, &found):
			return fmt.Errorf("an error occurred while waiting until %s: %w", condition, err)
		case time.Now().After(deadline):
			return fmt.Errorf("timed out after %s while waiting until %s (last state: %s)",
				words.Span(n.timeout), condition, found)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// awaitResponse repeats a query of the API until its response meets a condition, and returns that response.
func awaitResponse[T any](
	ctx context.Context, p *player, request ops.Request[T], condition string, check func(*T) error,
) (*T, error) {
	var last T
	return &last, p.pollUntil(ctx, condition, func() (err error) {
		last, err = ops.Do(ctx, p.admin, request)
		if err != nil {
			return err
		}
		return check(&last)
	})
}

// sendCommand sends a request with an operator's client. Its error names the request.
func sendCommand[T any](ctx context.Context, as *client.Client, request ops.Request[T]) (T, error) {
	out, err := ops.Do(ctx, as, request)
	if err != nil {
		err = fmt.Errorf("%s %s: %w", request.Message.Spec.Method(), request.Message.Target(), err)
	}
	return out, err
}
