package gateway

import (
	"errors"
	"net"
	"time"

	"andon/internal/gateway/refusal"
	"andon/internal/lib/words"
)

// reportUnreachable shows in the gateway's status that it could not connect to the call's provider, until the provider
// responds again. The report waits for the next heartbeat, so that a single failure among many requests rarely shows.
func (x *exchange) reportUnreachable(c *call, err error) {
	c.model.from.unreachable.Renew(time.Now(), func() string {
		if dial, ok := errors.AsType[*net.OpError](err); ok {
			return refusal.Printable(dial.Error())
		}
		return refusal.Printable(err.Error())
	})
}

// describeUnreachable names the upstreams to which the last attempt to connect has failed, with the error of the first.
func (k *catalog) describeUnreachable(now time.Time) string {
	var names, causes []string
	for _, u := range k.settings.Upstreams {
		if cause := k.endpoints[u.Name].unreachable.Current(now); cause != "" {
			names, causes = append(names, u.Name), append(causes, cause)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "the last request could not reach upstream " + words.And(words.FewItems(names, 5)) + " (" + causes[0] + "). Check the server and its base_url"
}
