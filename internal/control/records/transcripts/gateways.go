package transcripts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/order"
)

const (
	// departureSpan is how far back departures matter for a question that names no start. Gateways keep transcripts
	// for that long by default.
	departureSpan = 72 * time.Hour

	// maxDeparted limits the gateways that a result names because they have left.
	maxDeparted = 100
)

// ListGateways returns the connected gateways that record transcripts, and a gap for each other gateway. The gaps
// include the recording gateways that have left since a time, which may be zero.
func (c *Service) ListGateways(since time.Time) (recording []string, missing []api.MissingRecord) {
	c.View(func(s *state.State) {
		recording, missing = c.listPresent(s)
		missing = append(missing, c.listDeparted(s, since)...)
	})
	sortGaps(missing)
	return recording, missing
}

// listPresent is ListGateways without the gateways that have left.
func (c *Service) listPresent(s *state.State) (recording []string, missing []api.MissingRecord) {
	missing = []api.MissingRecord{}
	now := c.Cfg.Now()
	for name, p := range c.fleet.Points {
		if why := explainAbsence(s, p, now); why != "" {
			missing = append(missing, api.MissingRecord{Gateway: name, Why: why})
		} else {
			recording = append(recording, name)
		}
	}
	slices.Sort(recording)
	return recording, missing
}

// explainAbsence says why a gateway cannot be asked for transcripts, or returns "".
func explainAbsence(s *state.State, p *fleet.Point, now time.Time) string {
	switch {
	case p.Seen.IsZero():
		return "the gateway has not connected since the control plane started"
	case !now.Before(p.Lease):
		return "the gateway has been disconnected since " + p.Seen.UTC().Format(time.RFC3339)
	case p.Knows == nil || p.Knows.Transcripts == "":
		return "the gateway runs an older version of Andon that cannot record transcripts"
	case !p.RecordsTranscripts(s):
		return "the gateway does not record transcripts"
	}
	return ""
}

// listDeparted returns a gap for each recording gateway that has left since a time, and has not come back. The time
// may be zero.
func (c *Service) listDeparted(s *state.State, since time.Time) (gaps []api.MissingRecord) {
	if since.IsZero() {
		since = c.Cfg.Now().Add(-departureSpan)
	}
	named := map[string]bool{}
	for _, d := range paged.Backward(&s.Fleet.Departures) {
		if d.Left.Before(since) {
			break
		}
		if !s.Recording[d.Gateway] || named[d.Gateway] || c.fleet.Points[d.Gateway] != nil {
			continue
		}
		if len(gaps) == maxDeparted {
			return append(gaps, api.MissingRecord{Gateway: "(others)", Why: "more gateways left before that time", Until: d.Left})
		}
		named[d.Gateway] = true
		gaps = append(gaps, api.MissingRecord{Gateway: d.Gateway, Why: "the gateway left at that time, and took its transcripts with it", Until: d.Left})
	}
	return gaps
}

func sortGaps(gaps []api.MissingRecord) {
	slices.SortStableFunc(gaps, func(a, b api.MissingRecord) int { return cmp.Compare(a.Gateway, b.Gateway) })
}

// Ask sends a signed question to one gateway, on its own subject below the given one. If there is no usable answer,
// why says so. An answer must name its gateway in the member gateway.
func Ask[Answer any](ctx context.Context, c *Service, subject, gateway string, signed []byte, within time.Duration) (answer *Answer, why string) {
	replies := c.fleet.GatherFrom(ctx, within, order.Named(subject, gateway), signed, []string{gateway})
	if len(replies) == 0 {
		return nil, "the gateway did not respond within " + within.String()
	}
	answer = new(Answer)
	if json.Unmarshal(replies[0], answer) != nil { // The error could quote a transcript, so it is not logged.
		return nil, "the gateway's response could not be parsed"
	}
	return answer, ""
}
