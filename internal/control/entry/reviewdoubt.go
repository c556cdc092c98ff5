package entry

import (
	"time"

	"andon/api"
	"andon/order"
)

// These types have a ReviewDoubtBody.
const (
	TypeFilterDoubted = "filter.doubted"
	TypeFilterSettled = "filter.settled"
)

// ReviewDoubtBody records that a session filter has not fully reviewed some tool calls, or that this is over. With the
// entry, the doubt outlasts the gateways that have reported it.
type ReviewDoubtBody struct {
	Correction string        `json:"correction"`
	Code       api.DoubtCode `json:"code"` // api.DoubtUnreviewed or api.DoubtPartialReview

	// Only with TypeFilterDoubted.
	Counts    map[order.LapseCause]int64 `json:"counts,omitempty"` // of the last hour
	Gateways  []string                   `json:"gateways,omitempty"`
	Until     time.Time                  `json:"until,omitzero"`     // an hour after the latest lapse
	Continues bool                       `json:"continues,omitzero"` // An earlier entry has sent the alert.
}
