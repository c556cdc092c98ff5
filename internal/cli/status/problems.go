package status

import (
	"context"
	"io"
	"slices"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
)

// fetchProblems returns what needs attention, as andon status lists it.
func (c *command) fetchProblems(ctx context.Context, cl *term.Client) ([]api.WaitingItem, error) {
	s, err := c.readForScreen(ctx, cl)
	if err != nil {
		return nil, err
	}
	return s.Waiting, nil
}

// warnOfProblems prints problems below a table, for the commands that have no list of what needs attention.
func (c *command) warnOfProblems(w io.Writer, items []api.WaitingItem) {
	for _, item := range items {
		c.Fprintf(w, "%s %s\n", term.Warning, term.Prose(term.Tidy(item.Says)))
	}
}

// warnOfExceptions prints the control plane's warnings about exceptions that exempt nobody.
func (c *command) warnOfExceptions(w io.Writer, corrections []api.Correction) {
	for i := range corrections {
		v := &corrections[i]
		for _, text := range v.Unspared() {
			c.Fprintf(w, "%s Correction %s: %s\n", term.Warning, v.ID, term.Prose(term.Tidy(text)))
		}
	}
}

// warnOfEmergencyOrders prints what the control plane says about the emergency orders that gateways report.
func (c *command) warnOfEmergencyOrders(ctx context.Context, gateways []api.Point) error {
	hasOrders := slices.ContainsFunc(gateways, func(p api.Point) bool { return len(p.Emergencies) > 0 })
	if !hasOrders { // The list of problems is much slower than that of gateways.
		return nil
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	items, err := c.fetchProblems(ctx, cl)
	if err != nil { // For example, an API token may read the gateways and nothing else.
		items = problem.FindInFleet(gateways, nil)
	}
	isEmergency := func(item api.WaitingItem) bool { return item.Kind == problem.Emergency.Name }
	c.warnOfProblems(c.Stdout, slicesx.Filter(items, isEmergency))
	return nil
}
