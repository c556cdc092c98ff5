package term

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/ops"
)

// RunAndWait is Run for a command that may apply or change corrections, whose IDs changed returns. After it has
// printed the response, it waits like AwaitCorrections for as long as wait, the value of --wait.
func RunAndWait[Out any](c *Command, cmd *cobra.Command, r ops.Request[Out], wait string, print func(*Out) error, changed func(*Out) []string) error {
	out := new(Out)
	return c.runAndWait(cmd.Context(), r.Message, wait, out, func() error { return print(out) }, func() []string { return changed(out) })
}

func (c *Command) runAndWait(ctx context.Context, m *ops.Message, wait string, out any, print func() error, changed func() []string) error {
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	raw, err := cl.doWithJSON(ctx, m, out)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		err = c.JSON(raw)
	} else {
		err = print()
	}
	if err != nil {
		return err
	}
	return c.AwaitCorrections(ctx, cl, changed(), sent, limit)
}

// Await repeats a request until every gateway enforces a change, waiting for the others is pointless, or the deadline
// has passed. It returns the last response. effect returns the state of the gateways in a response, from which
// Pending tells who is still missing.
func Await[Out any](ctx context.Context, cl *Client, r ops.Request[Out], deadline time.Time, effect func(*Out) *api.Effect) (Out, error) {
	var last Out
	err := poll(ctx, deadline, func() (_ *api.Effect, err error) {
		last, err = Do(ctx, cl, r)
		return effect(&last), err
	})
	return last, err
}

func poll(ctx context.Context, deadline time.Time, fetch func() (*api.Effect, error)) error {
	for pause := 2 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		effect, err := fetch()
		if err != nil {
			return err
		}
		if _, hope := Pending(effect); !hope || !time.Now().Before(deadline) {
			return nil
		}
		if err := timex.Sleep(ctx, min(pause, time.Until(deadline))); err != nil {
			return err
		}
	}
}

// AwaitCorrection is Await for a correction. It also returns the gateways that do not enforce it yet.
func AwaitCorrection(ctx context.Context, cl *Client, id string, deadline time.Time) (v api.Correction, pending []string, err error) {
	v, err = Await(ctx, cl, ops.Call(ops.GetCorrection, id), deadline, func(v *api.Correction) *api.Effect { return &v.Effect })
	pending, _ = Pending(&v.Effect)
	return v, pending, err
}

// AwaitCorrections waits until every gateway enforces the current form of the corrections, and prints a line about
// each, except with -o json. If that takes longer than wait, it returns an error with exit code 4.
func (c *Command) AwaitCorrections(ctx context.Context, cl *Client, ids []string, sent time.Time, wait time.Duration) error {
	c.noteAcceptance()
	var late, unknown error
	var results []string // of the corrections that need no further explanation
	idsByResult := map[string][]string{}
	for _, id := range ids {
		v, pending, err := AwaitCorrection(ctx, cl, id, sent.Add(wait))
		if err != nil {
			unknown = errors.Join(unknown, fmt.Errorf("the command for correction %s was accepted, but Andon cannot check which gateways enforce it: %w", id, err))
			continue
		}
		if FallsShort(&v.Effect, pending, wait) {
			late = NotEnforced(&v.Effect)
		}
		if c.Output == "json" {
			continue
		}
		result := c.Took(&v, "")
		if len(pending) == 0 && len(v.Effect.Gaps()) == 0 {
			results = slicesx.AppendUnique(results, result)
			idsByResult[result] = append(idsByResult[result], id)
			continue
		}
		c.Printf("%s: %s\n", id, result)
		c.PrintGaps(&v.Effect)
		c.PrintUnconfirmed(&v.Effect, wait)
	}
	for _, result := range results {
		c.Printf("%s: %s\n", strings.Join(idsByResult[result], ", "), result)
	}
	if unknown != nil {
		return Uncertain(unknown, "")
	}
	return late
}
