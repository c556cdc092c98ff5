package gateway

import (
	"errors"
	"net"
	"time"

	"andon/internal/gateway/refusal"
)

// reportUnreachable shows in the gateway's status that it could not connect to the call's provider, until the provider
// responds again. The report waits for the next heartbeat, so that a single failure among many requests rarely shows.
func (x *exchange) reportUnreachable(c *call, err error) {
	c.model.Endpoint.Unreachable.Renew(time.Now(), func() string {
		if dial, ok := errors.AsType[*net.OpError](err); ok {
			return refusal.Printable(dial.Error())
		}
		return refusal.Printable(err.Error())
	})
}
