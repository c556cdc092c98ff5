package restrict

import (
	"context"
	"net/http"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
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
	var ps api.PointList
	if err := cl.Do(ctx, http.MethodGet, "/points", nil, nil, &ps); err != nil || !slices.ContainsFunc(ps.Points, term.Older) {
		return false
	}
	var p api.Preview
	if err := cl.Do(ctx, http.MethodPost, "/corrections/preview", nil, d, &p); err != nil {
		return false
	}
	if p.Command != nil && p.Command.Problem != nil && p.Command.Problem.Code == "older_gateways" {
		return false // The command asks when it gets this error.
	}
	return slices.ContainsFunc(p.Warnings, term.StandIn)
}
