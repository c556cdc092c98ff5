package outcomes

import (
	"time"

	"andon/order"
)

// MinStall is how long a request must have made no progress for its caller's departure to count against it.
const MinStall = 10 * time.Second

// Trouble is what has gone wrong with a request although nobody has reported an error.
type Trouble string

// The troubles. A gateway cannot know whether a stall was longer than usual, so the control plane decides that.
const (
	Empty   Trouble = order.TroubleEmpty   // The response has ended normally, but has no content.
	Stalled Trouble = order.TroubleStalled // The provider had made no progress for MinStall when the caller left.
)

// Lane sets apart requests whose results say nothing about those of other callers. It is empty for all others.
type Lane string

// The lanes.
const (
	BestEffort Lane = "best_effort" // The caller has chosen a tier such as flex, which waits or fails by design.
	OwnKey     Lane = "own_key"     // The caller has used its own account at the provider.
)
