package fleet

import (
	"cmp"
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

// GatherWithin asks gateways and collects answers until max have answered or the time is
// over.
func (c *Service) GatherWithin(ctx context.Context, within time.Duration, subject string, data []byte, max int) [][]byte {
	if c.Cfg.Bus == nil || max < 1 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answers, err := c.Cfg.Bus.Gather(ctx, subject, data, max)
	if err != nil {
		c.Log.Warn("cannot send a query to the gateways", "subject", subject, "error", err)
	}
	out := make([][]byte, 0, len(answers))
	for _, a := range answers {
		if name, err := claimedBy(a.Data); err == nil && c.TrustsSender(a.From, cmp.Or(name, a.From)) {
			out = append(out, a.Data)
		}
	}
	return out
}
