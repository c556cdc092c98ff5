package core

import (
	"slices"

	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/order"
)

// MaySeeStoredIDs reports whether an operator may see a provider's own ID of a stored response. Any caller can
// continue a conversation with that ID, so it is as sensitive as a transcript.
func MaySeeStoredIDs(op *state.Operator) bool { return op.MayCall(ops.ReadTranscript.Spec) == nil }

// ConcealStoredIDs returns the requests without the IDs that an operator may not see. It does not change the list.
func ConcealStoredIDs(op *state.Operator, requests []order.RecordedRequest) []order.RecordedRequest {
	if MaySeeStoredIDs(op) {
		return requests
	}
	requests = slices.Clone(requests)
	for i := range requests {
		if requests[i].IsStored {
			requests[i].ProviderID = ""
		}
	}
	return requests
}
