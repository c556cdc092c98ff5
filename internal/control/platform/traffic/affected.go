package traffic

import (
	"context"

	"andon/order"
)

// ListAffectedUsers returns the pseudonyms of the most active users whose recorded requests a correction has affected.
// Users are missing if a gateway does not answer. The caller holds no lock.
func (c *Service) ListAffectedUsers(ctx context.Context, correctionID string) (users []string) {
	const oneRequest = 2 // see list
	page, err := c.list(ctx, recordQuery{ask: &order.RequestsAsk{Correction: correctionID, Limit: oneRequest}, isUrgent: true})
	if err != nil {
		c.Log.Warn("cannot list the users that a correction has affected", "correction", correctionID, "error", err)
		return nil
	}
	for _, caller := range page.Callers {
		if caller.User != "" {
			users = append(users, order.Pseudonym(caller.User))
		}
	}
	return users
}
