package restrict

import (
	"context"
	"slices"
	"time"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/ops"
)

// stricter tells whether a gateway of an earlier release would enforce more than
// is asked for, so that a person has to agree to it first. What cannot be found out
// does not stand in the way.
func (c *command) stricter(ctx context.Context, cl *term.Client, d *term.Draft, yes bool) bool {
	if yes || !c.Interactive || c.Output == "json" || d.Mode == correction.Shadow {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	gateways, err := term.Do(ctx, cl, ops.Call(ops.ListPoints))
	if err != nil || !slices.ContainsFunc(gateways.Points, problem.IsOlderGateway) {
		return false
	}
	p, err := fetchPreview(ctx, cl, d)
	if err != nil {
		return false
	}
	if p.Command != nil && p.Command.Problem != nil && p.Command.Problem.Code == "older_gateways" {
		return false // The command asks when it gets this error.
	}
	return slices.ContainsFunc(p.Warnings, term.StandIn)
}
