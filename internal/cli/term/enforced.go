package term

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
)

// SendAndWait is Send for a command that may apply or change corrections, whose ids changed returns. After it has
// printed the response, it waits like AwaitCorrections for as long as wait, the value of --wait.
func SendAndWait[T any](c *Command, cmd *cobra.Command, path string, body any, wait string, print func(*T) error, changed func(*T) []string) error {
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent := time.Now()
	var raw jsontext.Value
	if err := c.Call(cmd.Context(), http.MethodPost, path, body, &raw); err != nil {
		return err
	}
	v := new(T)
	if err := Unmarshal(raw, v); err != nil {
		return err
	}
	if c.Output == "json" {
		err = c.JSON(raw)
	} else {
		err = print(v)
	}
	if err != nil {
		return err
	}
	return c.AwaitCorrections(cmd.Context(), cl, changed(v), sent, limit)
}

// AwaitCorrections waits until every gateway enforces the current form of the corrections, and prints a line about
// each, except with -o json. If that takes longer than wait, it returns an error with exit code 4.
func (c *Command) AwaitCorrections(ctx context.Context, cl *Client, ids []string, sent time.Time, wait time.Duration) error {
	var late, unknown error
	for _, id := range ids {
		var v api.Correction
		pending, _, err := Await(ctx, cl, "/corrections/"+url.PathEscape(id), sent.Add(wait), func() (any, func() *api.Effect) {
			v = api.Correction{}
			return &v, func() *api.Effect { return &v.Effect }
		})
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
		c.Printf("%s: %s\n", id, c.Took(&v, ""))
		c.PrintGaps(&v.Effect)
		c.PrintUnconfirmed(&v.Effect, wait)
	}
	if unknown != nil {
		return Uncertain(unknown, "")
	}
	return late
}
