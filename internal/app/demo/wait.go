package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"andon/api/client"
	"andon/internal/lib/words"
)

// lookEvery is the time between two looks at a condition.
const lookEvery = 50 * time.Millisecond

// notYet is the error of a condition that does not hold, with what was found instead.
type notYet string

func (n notYet) Error() string { return string(n) }

// unless returns nil if a condition holds, and else a notYet.
func unless(holds bool, found string, args ...any) error {
	if holds {
		return nil
	}
	return notYet(fmt.Sprintf(found, args...))
}

// until looks at a condition until it holds. Any error other than a notYet ends the wait.
func (n size) until(ctx context.Context, condition string, look func() error) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for deadline := time.Now().Add(n.patience); ; {
		err := look()
		var found notYet
		switch {
		case err == nil:
			return nil
		case !errors.As(err, &found):
			return fmt.Errorf("an error occurred while waiting until %s: %w", condition, err)
		case time.Now().After(deadline):
			return fmt.Errorf("timed out after %s while waiting until %s (last state: %s)", words.Span(n.patience), condition, found)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// await reads a path of the API until its answer meets a condition, and returns that answer.
func await[T any](ctx context.Context, p *play, path, condition string, check func(*T) error) (*T, error) {
	var last T
	return &last, p.until(ctx, condition, func() (err error) {
		if last, err = client.Call[T](ctx, p.admin, http.MethodGet, path, nil); err != nil {
			return err
		}
		return check(&last)
	})
}

// post sends a command as an operator.
func post[T any](ctx context.Context, as *client.Client, path string, body any) (T, error) {
	out, err := client.Call[T](ctx, as, http.MethodPost, path, body)
	if err != nil {
		err = fmt.Errorf("POST %s: %w", path, err)
	}
	return out, err
}
