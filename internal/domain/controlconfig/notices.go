package controlconfig

import (
	"net/netip"

	"andon/internal/domain/execution/delivery/channel"
)

// Notices configures the messages to the contacts of the plan.
type Notices struct {
	Enabled bool              // notices are written; it needs a store
	URL     string            // base of the links that acknowledge a notice; "": that of the API
	Private []netip.Prefix    // private networks that addresses of the plan may lead to
	Mail    *channel.SMTP     // nil: no mail is sent
	Secrets map[string]string // by the names that channels of the plan give
	Paused  bool              // nothing is sent
}
