package term

import (
	"context"
	"errors"

	"andon/api/client"
	"andon/internal/lib/slicesx"
)

// ChangeEach runs a change on each of several records, and then prints the next step of their incidents. change returns
// the ID of the record's incident, or "".
//
// If the control plane refuses one record, the others are still changed, and the command fails with the first refusal.
// Any other error ends the command at once.
func (c *Command) ChangeEach(ctx context.Context, ids []string, change func(id string) (incident string, err error)) error {
	var incidents []string
	var firstRefusal error
	for _, id := range slicesx.AppendUnique([]string(nil), ids...) {
		incident, err := change(id)
		var refusal *client.Problem
		switch {
		case err == nil:
			incidents = append(incidents, incident)
		case !errors.As(err, &refusal) || refusal.Status >= 500:
			return err
		case firstRefusal == nil:
			firstRefusal = err
		}
		if err != nil && len(ids) > 1 {
			c.Eprintf("Skipped %s: %s\n", id, Prose(refusal.Detail))
		}
	}
	c.Next(ctx, incidents...)
	return firstRefusal
}
