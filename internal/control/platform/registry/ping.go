package registry

import (
	"context"
	"strings"
	"time"

	"andon/order"
)

// IsHandling reports whether the process that received a request may still be running as this gateway. The caller
// holds the state's lock.
func (c *Service) IsHandling(gateway, requestID string) bool {
	p := c.Points[gateway]
	return p != nil && (!strings.HasSuffix(p.boot, "-") || strings.HasPrefix(requestID, p.boot))
}

// Ping returns the gateways that answer within a time. It asks about a request, because gateways of earlier releases
// answer that question too.
func (c *Service) Ping(ctx context.Context, within time.Duration, requestID string) map[string]bool {
	question := Question{Subject: order.SubjectExplain, Body: order.ExplainRequest{RequestID: requestID, All: true}, Within: within}
	answers, err := Ask[struct{}](ctx, c, question, nil)
	if err != nil {
		return nil
	}
	answered := map[string]bool{}
	for _, name := range answers.From {
		answered[name] = true
	}
	return answered
}
