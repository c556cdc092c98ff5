package traffic

import (
	"context"
	"maps"
	"slices"

	"andon/internal/lib/slicesx"
	"andon/order"
)

// FindByIDs returns, for each ID of a request or a response, the requests that have it, newest first. Unless isThorough
// is set, it searches only the gateways' memory. hasGaps says that some records could not be searched.
func (c *Service) FindByIDs(ctx context.Context, ids []string, isThorough bool) (found map[string][]*order.RecordedRequest, hasGaps bool, err error) {
	ask := order.RequestsAsk{IDs: slicesx.SortUnique(slices.Clone(ids)), Limit: order.MaxRecordedRequests}
	if isThorough {
		ask.BudgetMS = defaultBudgetMS
	}
	found = map[string][]*order.RecordedRequest{}
	sealed := map[string]string{}
	gaps, err := c.readRecords(ctx, recordQuery{ask: &ask, isBrief: true, isUrgent: !isThorough}, func(a *order.Requests) {
		maps.Copy(sealed, a.Sealed)
		for i := range a.Requests {
			r := &a.Requests[i]
			r.User = order.Pseudonym(r.User)
			found[r.ID] = append(found[r.ID], r)
			found[r.ProviderID] = append(found[r.ProviderID], r)
		}
	})
	for _, requests := range found {
		slices.SortFunc(requests, func(a, b *order.RecordedRequest) int { return b.At.Compare(a.At) })
	}
	for id, raw := range sealed {
		found[id] = found[raw]
	}
	return found, len(gaps) > 0, err
}

// FindRequestID returns the ID of the newest request whose response has a provider's ID, or "".
func (c *Service) FindRequestID(ctx context.Context, providerID string) (string, error) {
	found, _, err := c.FindByIDs(ctx, []string{providerID}, true)
	if err != nil || len(found[providerID]) == 0 {
		return "", err
	}
	return found[providerID][0].ID, nil
}
