package holds

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/recovery"
	"andon/ledger"
	"andon/order"
)

// A gateway without order.FeatureConfirmedHolds lets a held request pass as soon as its filter no longer applies,
// and it does not confirm decisions. This file does what the control plane can do about that.

const (
	expiryLead = 2*roundPeriod + pingTime // how long before a filter's expiry its holds are rejected
	pingTime   = 500 * time.Millisecond   // how long a gateway may take to show that it is connected
	headStart  = 100 * time.Millisecond   // how long a rejection travels before the order that follows it
)

// looseningEntries are the types of entries after which the corrections that they are about may apply to fewer requests.
var looseningEntries = []string{entry.TypeLifted, entry.TypeExpired, entry.TypeShared, entry.TypeExcepted, entry.TypeRestored, recovery.TypeOpened, recovery.TypeResumed}

// isOlderGateway is called with the state's lock.
func (c *Service) isOlderGateway(name string) bool {
	p := c.registry.Points[name]
	return p != nil && !slices.Contains(p.Features, order.FeatureConfirmedHolds)
}

// RejectBeforeLoosening rejects the requests that older gateways would let pass because of these entries, which are
// about to be written. If they are not written after all, the requests have been refused needlessly.
func (c *Service) RejectBeforeLoosening(s *state.State, entries []ledger.Entry) {
	holds := slices.DeleteFunc(c.reports.listOpen(), func(h heldRequest) bool { return !h.older })
	if len(holds) == 0 {
		return
	}
	loosened, lists, decided := readLoosening(entries)
	rejected := false
	for _, h := range holds {
		filter := s.Correction(h.Correction)
		if filter == nil || decided[h.ID] || !slices.Contains(loosened, h.Correction) && !usesList(&filter.Correction, lists) {
			continue
		}
		c.reports.markNarrowed(h.ID)
		h.narrowed = true
		c.send(*c.findRelease(s, &h))
		rejected = rejected || !c.isSilent(&h)
	}
	if rejected {
		time.Sleep(headStart) // A gateway handles decisions and orders concurrently.
	}
}

// readLoosening returns the corrections that entries may loosen, the lists that they change, and the holds that they
// decide.
func readLoosening(entries []ledger.Entry) (corrections, lists []string, decided map[string]bool) {
	decided = map[string]bool{}
	for _, e := range entries { // Their bodies have just been encoded, so they can be read.
		switch {
		case e.Type == entry.TypeHold:
			body, _ := api.Read[entry.HoldBody](e.Body)
			decided[body.ID] = true
		case e.Type == entry.TypeListPut:
			body, _ := api.Read[entry.ListBody](e.Body)
			lists = append(lists, body.List.Name)
		case slices.Contains(looseningEntries, e.Type):
			about, _ := state.About(e)
			corrections = append(corrections, about.Corrections...)
		}
	}
	return corrections, lists, decided
}

func usesList(filter *correction.Correction, lists []string) bool {
	return slices.ContainsFunc(lists, func(name string) bool { return effect.UsesList(filter, name) })
}

// confirmAtOlderGateways ends the holds whose gateways answer a question that was sent after their decisions. The bus
// delivers messages in order, so these gateways have the decisions too.
func (c *Service) confirmAtOlderGateways(ctx context.Context, holds []heldRequest) {
	if len(holds) == 0 {
		return
	}
	answered := c.registry.Ping(ctx, pingTime, holds[0].RequestID)
	for _, h := range holds {
		if answered[h.Gateway] {
			h.inferred = true
			c.reports.noteEnded(h)
		}
	}
}

// inferOlderOutcome returns the outcome of a hold whose older gateway says only that it ended without a decision.
func (c *Service) inferOlderOutcome(s *state.State, h *heldRequest) string {
	const slack = 3 * time.Second // The first report may have been lost, and the next one follows after two seconds.
	record := findRecord(s, h)
	filterEnded := c.mustReject(s, h)
	switch {
	case filterEnded && h.ClientGone:
		return order.HoldFilterEnded
	case filterEnded && record != nil && record.Decision == order.HoldAllowed:
		return order.HoldAllowed
	case filterEnded:
		return order.HoldEscaped
	case c.reports.find(h.ID) != nil && c.Cfg.Now().Add(slack).After(h.period.Until):
		return order.HoldTimedOut
	}
	return order.HoldUnknown
}
