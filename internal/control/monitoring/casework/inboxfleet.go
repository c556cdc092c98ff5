package casework

import "andon/internal/control/platform/fleet"

// Fleet returns the gateways and models by which the inbox resolves names.
func (c *Inbox) Fleet() *fleet.Service { return c.fleet }
