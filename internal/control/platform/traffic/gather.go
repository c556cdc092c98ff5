package traffic

import (
	"context"
	"slices"
	"time"

	"andon/api"
	"andon/order"
)

// Round is a question to all gateways about what they have recorded.
type Round struct {
	Subject  string
	Question any
	Within   time.Duration           // it only passes if a gateway does not answer
	Answers  func(*order.Knows) bool // whether a gateway's release knows the question
	Since    time.Time               // when the period in question starts; zero: it is about the present
	Silent   []string                // gateways that are not waited for
}

// Gather asks the gateways, and passes each answer to add, which returns its gateway and why it is
// empty, if it is. Gather returns the gateways whose answer is empty or missing.
func Gather[T any](ctx context.Context, c *Service, r Round, add func(*T) (gateway, why string)) ([]api.MissingRecord, error) {
	live, missing := c.answering(r.Answers)
	live = slices.DeleteFunc(live, func(name string) bool { return slices.Contains(r.Silent, name) })
	more, err := askRecords(ctx, c, r.Within, r.Subject, r.Question, live, time.Time{}, func(v *T) (a answer) {
		a.gateway, a.why = add(v)
		return a
	})
	missing = append(missing, more...)
	if !r.Since.IsZero() {
		missing = addGaps(missing, c.findDeparted(period{since: r.Since}, nil))
	}
	return missing, err
}
