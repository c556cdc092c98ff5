package controlconfig

import (
	"net/netip"
	"time"
)

// Probes says where the control plane sends probes, and how often.
type Probes struct {
	Points   map[string]string // base URL of a gateway, by its name
	Networks []netip.Prefix    // in which the addresses that gateways announce are called
	Every    time.Duration     // the least time between two rounds for one correction; 0: probes are only sent on request
}
