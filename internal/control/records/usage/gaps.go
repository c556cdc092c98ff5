package usage

import (
	"cmp"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
	"andon/order"
	"andon/signaltype"
)

const (
	allGateways = "(all)"          // It stands for the gateway in a gap that concerns no single one.
	maxGaps     = 200              // Beyond this, the oldest gaps are merged.
	reportDelay = 15 * time.Second // A connected gateway reports a request within this time.
)

// The causes of a gap. They are stored.
const (
	causeLost     = "lost"
	causeDeparted = "departed"
	causeLostDisk = "lost_disk"
	causeRestored = "restored"
	causeBehind   = "behind"
)

// gap is a period of which the table may permanently lack requests.
type gap struct {
	Gateway string    `json:"gateway"`
	Cause   string    `json:"cause"`
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
}

// describe returns the gap as the API shows it.
func (g gap) describe() api.MissingRecord {
	missing := api.MissingRecord{Gateway: g.Gateway, Kind: api.GapOther, Until: g.To.UTC()}
	requests := "requests"
	if !g.From.IsZero() {
		requests += " since " + g.From.UTC().Format(time.RFC3339)
	}
	switch g.Cause {
	case causeDeparted:
		missing.Kind = api.GapDeparted
		missing.Why = "the gateway left without reporting its " + requests
	case causeLostDisk:
		missing.Kind = api.GapLostDisk
		missing.Why = "the gateway lost its disk before it reported its " + requests
	case causeBehind:
		missing.Why = "the usage table cannot be updated, so it lacks the " + requests
	case causeRestored:
		missing.Why = "the control plane was restored from a copy that lacks the " + requests
	default:
		missing.Why = "the totals of some " + requests + " were lost"
	}
	return missing
}

// widen makes the gap include the period of another.
func (g *gap) widen(other gap) {
	if other.From.Before(g.From) {
		g.From = other.From
	}
	g.To = timex.Later(g.To, other.To)
}

// addGap adds a gap. Adding it again changes nothing.
func (p *progress) addGap(g gap) {
	isCovered := slices.ContainsFunc(p.Gaps, func(known gap) bool {
		return (known.Gateway == g.Gateway || known.Gateway == allGateways) && !g.From.Before(known.From) && !g.To.After(known.To)
	})
	if isCovered || !g.To.After(p.Since) {
		return
	}
	for i, known := range p.Gaps {
		if known.Gateway == g.Gateway && known.Cause == g.Cause && !g.From.After(known.To) && !g.To.Before(known.From) {
			p.Gaps[i].widen(g)
			return
		}
	}
	p.Gaps = append(p.Gaps, g)
	if len(p.Gaps) > maxGaps {
		slices.SortFunc(p.Gaps, func(a, b gap) int { return a.To.Compare(b.To) })
		p.Gaps[1].widen(p.Gaps[0])
		p.Gaps[1].Gateway = allGateways
		p.Gaps[1].Cause = causeLost
		p.Gaps = p.Gaps[1:]
	}
}

// forgetBefore notes that the requests before a time are being deleted.
func (p *progress) forgetBefore(t time.Time) {
	p.Since = timex.Later(p.Since, t)
	p.Gaps = slices.DeleteFunc(p.Gaps, func(g gap) bool { return !g.To.After(p.Since) })
}

// listGaps returns what the table permanently lacks of a period.
func (p *progress) listGaps(since, until time.Time) []api.MissingRecord {
	var missing []api.MissingRecord
	if since.Before(p.Since) {
		missing = append(missing, api.MissingRecord{Gateway: allGateways, Kind: api.GapNotKept, Why: "the usage table starts at that time", Until: p.Since})
	}
	for _, g := range p.Gaps {
		if !g.To.Before(since) && !g.From.After(until) {
			missing = append(missing, g.describe())
		}
	}
	return missing
}

// noteDeletedSignals adds a gap for the totals that the signal log has deleted before they were read. writing is held.
func (c *Service) noteDeletedSignals() {
	p := &c.progress
	unread := gap{Gateway: allGateways, Cause: causeLost, From: p.Received}
	if c.signals.First() > p.Signal+1 {
		unread.To = c.signals.Since()
	}
	for _, g := range c.signals.Gaps(p.Received, c.Cfg.Now()) {
		if g.Cause == signallog.GapEvicted {
			unread.To = timex.Later(unread.To, g.To)
		}
	}
	if unread.To.After(unread.From) {
		p.addGap(unread)
	}
}

// noteGaps copies the losses that the signal log and the ledger know, because the table outlasts the log. records are
// the signals that were just read. writing is held.
func (c *Service) noteGaps(records []signallog.Record) {
	for _, g := range c.signals.Gaps(c.progress.Since, c.Cfg.Now()) {
		if hidesCustomers(g, records) {
			c.progress.addGap(gap{Gateway: cmp.Or(g.Gateway, allGateways), Cause: causeLost, From: g.From, To: g.To})
		}
	}
	c.View(c.noteLostGateways)
}

// hidesCustomers reports whether a gap in the signal log has lost requests, or their organizations.
func hidesCustomers(g signallog.Gap, records []signallog.Record) bool {
	switch {
	case g.Type != "" && g.Type != signaltype.TrafficCalls, g.Cause == signallog.GapEvicted:
		return false
	case g.Cause != order.GapOverload || g.Lost > 0 || g.Gateway == "":
		return true
	}
	// A busy gateway leaves out end users. Only those of 0.5 and earlier go on to leave out organizations and keys.
	return slices.ContainsFunc(records, func(r signallog.Record) bool {
		isAnonymous := len(r.Subject.Orgs)+len(r.Subject.Keys) == 0
		return isAnonymous && r.IsTraffic() && r.Gateway() == g.Gateway &&
			r.ObservedAt.After(g.From.Add(-reportDelay)) && r.ObservedAt.Before(g.To.Add(reportDelay))
	})
}

// noteLostGateways checks the gateways that have left or lost their disk since the last call.
func (c *Service) noteLostGateways(s *state.State) {
	p := &c.progress
	for i, d := range paged.Backward(&s.Fleet.Departures) {
		if i < p.Departures || d.Left.Before(p.Since) {
			break
		}
		returned := s.Points[d.Gateway]
		if returned == nil || d.RecordStore == "" || returned.RecordStore != d.RecordStore {
			c.noteUndelivered(gap{Gateway: d.Gateway, Cause: causeDeparted, From: d.Joined, To: d.Left})
		}
	}
	p.Departures = paged.Len(&s.Fleet.Departures)
	checked := p.LostDisk
	for name, lost := range s.Fleet.LostDisks {
		if lost.Until.After(checked) {
			c.noteUndelivered(gap{Gateway: name, Cause: causeLostDisk, From: lost.Since, To: lost.Until})
			p.LostDisk = timex.Later(p.LostDisk, lost.Until)
		}
	}
}

// noteUndelivered adds the part of a lost gateway's lifetime that it has not reported. The state's lock is held.
func (c *Service) noteUndelivered(lifetime gap) {
	successor := c.registry.Points[lifetime.Gateway]
	var last signallog.Delivery
	for _, d := range c.signals.ListDeliveries(lifetime.Gateway) {
		isOfSuccessor := successor != nil && successor.Boot() == d.Boot
		if !isOfSuccessor && !d.At.Before(lifetime.From.Add(-reportDelay)) && d.At.Sub(lifetime.To) < time.Millisecond {
			last = d
		}
	}
	if !last.IsFinal {
		lifetime.From = timex.Later(lifetime.From, last.Complete)
		c.progress.addGap(lifetime)
	}
}
