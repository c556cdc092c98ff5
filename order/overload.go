package order

import "time"

// OverloadWindow is how long a gateway keeps reporting an overload after its last refusal.
const OverloadWindow = 5 * time.Minute

// Overload says that a gateway has recently refused requests, because its budget for buffered bytes was used up.
type Overload struct {
	Requests    int64     `json:"requests"`           // how many it has refused since the overload began
	LastAt      time.Time `json:"last_at"`            // the first heartbeat after the last refusal, by the gateway's clock
	MaxBuffered int64     `json:"max_buffered_bytes"` // the size of the budget
}
