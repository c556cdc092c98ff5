package traffic

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/order"
)

const (
	// maxDeparted limits the gateways that an answer names because they have left. One more gap counts the rest.
	maxDeparted = 500

	// openPeriod is how far back departures matter for a question that names no start.
	openPeriod = 24 * time.Hour

	whyDeparted = "the gateway left at that time, and took its request records with it"
	whyLostDisk = "its earlier request records are lost, because it was started with an empty or different disk"
)

// period is the time that a question is about. A zero time leaves that end open.
type period struct{ since, until time.Time }

// findPeriod returns the period of a question. One about a correction starts no earlier than that.
func (c *Service) findPeriod(ask *order.RequestsAsk) period {
	p := period{ask.Start(), ask.Until}
	c.View(func(s *state.State) {
		if r := s.Correction(ask.Correction); r != nil && p.since.IsZero() {
			p.since = r.Created()
		}
	})
	return p
}

// askAbout is askRecords for a period, whose gaps include the gateways that have left during it. since is the start
// that the question itself names.
func askAbout[T any](ctx context.Context, c *Service, within time.Duration, subject string, question any, live []string, since time.Time, p period, add func(*T) answer) ([]api.MissingRecord, error) {
	recordsSince := map[string]time.Time{}
	gaps, err := askRecords(ctx, c, within, subject, question, live, since, func(v *T) answer {
		a := add(v)
		recordsSince[a.gateway] = a.since
		return a
	})
	return addGaps(gaps, c.findDeparted(p, recordsSince)), err
}

// findDeparted returns a gap for each gateway that was listed during a period, and has left or has lost its disk.
// recordsSince says, for the gateways that have answered, when their records start: one that came back with its data
// folder has lost nothing.
func (c *Service) findDeparted(p period, recordsSince map[string]time.Time) (gaps []api.MissingRecord) {
	if p.since.IsZero() {
		p.since = c.Cfg.Now().Add(-openPeriod)
	}
	c.View(func(s *state.State) { gaps = addGaps(listDeparted(s, p, recordsSince), listLostDisks(s, p)) })
	return gaps
}

// listLostDisks returns a gap for each gateway that has lost records of a period with its disk.
func listLostDisks(s *state.State, p period) (gaps []api.MissingRecord) {
	for name, lost := range s.Fleet.LostDisks {
		if lost.Until.Before(p.since) || !p.until.IsZero() && lost.Since.After(p.until) {
			continue
		}
		gaps = append(gaps, api.MissingRecord{Gateway: name, Why: whyLostDisk, Until: lost.Until})
	}
	slices.SortFunc(gaps, byGateway)
	return gaps
}

func listDeparted(s *state.State, p period, recordsSince map[string]time.Time) (gaps []api.MissingRecord) {
	named := map[string]bool{}
	for i, d := range paged.Backward(&s.Fleet.Departures) {
		if d.Left.Before(p.since) {
			break
		}
		start := recordsSince[d.Gateway]
		keptRecords := !start.IsZero() && start.Before(d.Left)
		if named[d.Gateway] || keptRecords || !p.until.IsZero() && d.Joined.After(p.until) {
			continue
		}
		if len(gaps) == maxDeparted {
			first := paged.Search(&s.Fleet.Departures, func(d state.Departure) bool { return !d.Left.Before(p.since) })
			why := "up to " + words.Plural(int64(i+1-first), "more gateway") + " left before that time"
			return append(gaps, api.MissingRecord{Gateway: "(others)", Why: why, Until: d.Left})
		}
		named[d.Gateway] = true
		gaps = append(gaps, api.MissingRecord{Gateway: d.Gateway, Why: whyDeparted, Until: d.Left})
	}
	return gaps
}

// addGaps appends the gaps of the gateways that have none yet.
func addGaps(gaps, more []api.MissingRecord) []api.MissingRecord {
	known := len(gaps)
	for _, m := range more {
		if !slices.ContainsFunc(gaps[:known], func(have api.MissingRecord) bool { return have.Gateway == m.Gateway }) {
			gaps = append(gaps, m)
		}
	}
	return gaps
}
