package term

import (
	"context"
	"errors"

	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// CheckExists returns an error if no record of a kind has an ID. Call it where the control plane accepts an unknown ID,
// so that a typo does not look like an empty result. It ignores an empty ID and any other failure, such as a missing
// permission. The kind must have an operation Get.
func (c *Command) CheckExists(ctx context.Context, kind *kinds.Kind, id string) error {
	if id == "" {
		return nil
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var ignored struct{}
	err = ops.Message{Spec: kind.Get, Args: []string{id}}.Do(ctx, &cl.Client, &ignored)
	problem, isProblem := errors.AsType[*Problem](err)
	if isProblem && problem.Code == "not_found" {
		return err
	}
	return nil
}
