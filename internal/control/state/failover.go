package state

import (
	"maps"

	"andon/internal/control/entry"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/words"
	"andon/ledger"
	"andon/order"
)

// failoverState is what the ledger says about failovers, by model.
type failoverState struct {
	Open    map[string]entry.FailoverBody
	Retries map[string]uint64 // for order.Lease.Retries; replaced, never changed
}

var failoverEvents = []declared{
	&Event[entry.FailoverBody]{Type: entry.TypeFailoverBegan, Text: entry.FailoverBody.DescribeBeginning,
		Fold: func(s *State, _ ledger.Entry, b entry.FailoverBody, _ *order.Order) (func(), error) {
			return func() { s.Failovers.Open = copyWith(s.Failovers.Open, b.Model, b) }, nil
		},
		Alert: func(_ *State, _ ledger.Entry, b entry.FailoverBody) []Alert {
			text := makeSentence(b.DescribeBeginning()) + " To see whether they are served, run: " + words.ListRequests.With("--model", b.Model).Command()
			return []Alert{{Event: alertevent.Failover, Key: b.Model, Text: text, Failover: b}}
		}},
	&Event[entry.FailoverBody]{Type: entry.TypeFailoverEnded, Text: entry.FailoverBody.DescribeEnd,
		Fold: func(s *State, _ ledger.Entry, b entry.FailoverBody, _ *order.Order) (func(), error) {
			return func() { delete(s.Failovers.Open, b.Model) }, nil
		},
		Alert: func(_ *State, _ ledger.Entry, b entry.FailoverBody) []Alert {
			return []Alert{{Event: alertevent.Failover, Key: b.Model, Text: makeSentence(b.DescribeEnd()), Failover: b, Over: true}}
		}},
	&Event[entry.RetriedBody]{Type: entry.TypeModelRetried,
		Text: func(b entry.RetriedBody) string {
			return "gateways were told to send requests to " + b.Model + " again"
		},
		Fold: func(s *State, e ledger.Entry, b entry.RetriedBody, _ *order.Order) (func(), error) {
			return func() { s.Failovers.Retries = copyWith(s.Failovers.Retries, b.Model, e.Seq+1) }, nil
		}},
}

func copyWith[V any](m map[string]V, key string, value V) map[string]V {
	out := make(map[string]V, len(m)+1)
	maps.Copy(out, m)
	out[key] = value
	return out
}
