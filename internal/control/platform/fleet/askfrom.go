package fleet

import (
	"context"
	"slices"
	"time"

	"andon/internal/lib/bus"
	"andon/internal/lib/slicesx"
)

// GatherFrom is GatherWithin for the answers of the named gateways. It waits for no other, so a question that some
// gateways cannot read causes no delay.
func (c *Service) GatherFrom(ctx context.Context, within time.Duration, subject string, data []byte, gateways []string) [][]byte {
	if c.Cfg.Bus == nil || len(gateways) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answers, err := c.Cfg.Bus.GatherWanted(ctx, subject, data, len(gateways), func(a bus.Answer) bool {
		name, err := claimedBy(a.Data)
		return err == nil && slices.Contains(gateways, name) && c.TrustsSender(a.From, name)
	})
	if err != nil {
		c.Log.Warn("cannot send a query to the gateways", "subject", subject, "error", err)
	}
	return slicesx.Map(answers, func(a bus.Answer) []byte { return a.Data })
}
