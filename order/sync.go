package order

import (
	"slices"
	"time"
)

// SyncRequest is a gateway's request for the whole state.
type SyncRequest struct {
	Protocol int       `json:"protocol,omitzero"`  // the gateway's; see [Protocol]
	Holds    Position  `json:"holds"`              // the gateway's current position, to which the [Descent] refers
	IssuedAt time.Time `json:"issued_at,omitzero"` // time of the state that it has
}

// ListsPseudonyms reports whether a named list may hold pseudonyms.
func (s *State) ListsPseudonyms() bool {
	return slices.ContainsFunc(s.Lists, func(l ListRef) bool { return l.Pseudonyms })
}

// MarkPseudonyms derives o.Pseudonyms, which is part of the order's hash. had says whether a list had pseudonyms
// before the order.
func (o *Order) MarkPseudonyms(had func(list string) bool) {
	o.Pseudonyms = slices.ContainsFunc(o.PutLists, func(l ListRef) bool { return l.Pseudonyms || had(l.Name) })
	for i := range o.Put {
		o.Pseudonyms = o.Pseudonyms || o.Put[i].ListsPseudonyms(had)
	}
}

// Reminder returns an order that changes nothing. A gateway that did not apply revision
// o.Revision sees that it does not match its state, and requests the whole state at once
// instead of after its next heartbeat. It can never be applied, since it names its own
// revision's head as the previous one.
func (o *Order) Reminder(head Hash) Order {
	return Order{Revision: o.Revision, Prev: head, IssuedAt: o.IssuedAt}
}
