package control

import "andon/internal/control/core"

// UsePseudonyms gives the control plane the installation's pseudonyms. They depend on Anchor, so
// they cannot be part of the configuration. Call it before Start.
func (c *Control) UsePseudonyms(p core.Pseudonyms) { c.Cfg.Pseudonyms = p }
