package transcripts

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
)

// departureSpan is how far back losses matter for a question that names no start. Gateways keep transcripts for that
// long by default.
const departureSpan = 72 * time.Hour

// findPeriod returns the period that starts at a time, which may be zero.
func (c *Service) findPeriod(since time.Time) registry.Period {
	if since.IsZero() {
		since = c.Cfg.Now().Add(-departureSpan)
	}
	return registry.Period{Since: since}
}

// listGateways returns the connected gateways that record transcripts, and what their transcripts lack since a time,
// which may be zero.
func (c *Service) listGateways(since time.Time) (recording []string, gaps []api.MissingRecord) {
	return c.registry.ListAskable(registry.Question{About: registry.Transcripts, Period: c.findPeriod(since)})
}

func sortGaps(gaps []api.MissingRecord) {
	slices.SortStableFunc(gaps, func(a, b api.MissingRecord) int { return cmp.Compare(a.Gateway, b.Gateway) })
}

// whyUnsigned is the reason for a gap whose details are in the log.
const whyUnsigned = "the control plane could not sign its request to the gateway"
