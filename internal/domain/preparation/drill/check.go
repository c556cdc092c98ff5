package drill

import (
	"fmt"
	"reflect"
	"time"

	"andon/correction"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/order"
)

// Conformance is the kind of drill that tests another gateway from outside. It is not in
// plan.DrillKinds, because a plan cannot schedule it.
const Conformance = "conformance"

// Lifted removes the stop of a conformance check, which then tests that access returns.
type Lifted struct {
	ID string `json:"id"`
}

// Text describes the entry.
func (b Lifted) Text() string { return "drill " + b.ID + " lifted its stop of " + conformance.Model }

// Conformed is the result of a conformance check that ran to its end.
type Conformed struct {
	Level    int      `json:"level"`
	Gateways []string `json:"gateways,omitempty"` // those that recorded the check's requests
}

// Check is the last completed conformance check of one of Andon's gateways.
type Check struct {
	Level int
	URL   string
	At    time.Time
	Drill string
}

// LastCheck returns the last completed conformance check whose requests a gateway recorded, or nil.
func (k *Book) LastCheck(gateway string) *Check { return k.checks[gateway] }

// FailedCheck is a conformance check in which a gateway did not reach the highest level.
type FailedCheck struct {
	Check
	Gateway  string
	Replaced time.Time // when the gateway's next check ended; zero if there is none
}

// ListFailedChecks returns all failed conformance checks, oldest first. The result is read-only.
func (k *Book) ListFailedChecks() []FailedCheck { return k.failed }

// CheckStopID returns the ID of the stop that a conformance check applies.
func CheckStopID(drill string) string { return drill + "-stop" }

// CheckStop returns the only correction that a conformance check may apply.
func CheckStop(drill string, now time.Time) correction.Correction {
	return correction.Correction{ID: CheckStopID(drill), Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Fallback: "none",
		Scope: correction.Scope{Models: []string{conformance.Model}}, ExpiresAt: now.Add(Lasts).UTC(), Reason: "a conformance check tests another gateway"}
}

// isCheckStop reports whether c stops only the model of conformance checks, and expires.
func isCheckStop(c *correction.Correction) bool {
	return c.Kind == correction.Stop && reflect.DeepEqual(c.Scope, correction.Scope{Models: []string{conformance.Model}}) &&
		!c.ExpiresAt.IsZero() && c.Params.Linked == nil && c.Links == nil
}

// Lift is the fold of TypeLifted. It adds its change to o.
func (k *Book) Lift(b Lifted, o *order.Order) (apply func(), err error) {
	if _, err := k.open(b.ID, Conformance); err != nil {
		return nil, err
	}
	if k.InForce == nil {
		return nil, inconsistent("drill %q has no stop to lift", b.ID)
	}
	o.Drop = []string{k.InForce.ID}
	return func() { k.InForce = nil }, nil
}

// recordCheck makes a completed conformance check the last check of its gateways.
func (k *Book) recordCheck(d *Drill) {
	if k.checks == nil {
		k.checks = map[string]*Check{}
	}
	for _, name := range d.Result.Conformed.Gateways {
		k.checks[name] = &Check{Level: d.Result.Conformed.Level, URL: d.Subject, At: d.EndedAt, Drill: d.ID}
		for i := range k.failed {
			if f := &k.failed[i]; f.Gateway == name && f.Replaced.IsZero() {
				f.Replaced = d.EndedAt
			}
		}
		if d.Result.Conformed.Level < conformance.MaxLevel {
			k.failed = append(k.failed, FailedCheck{Check: *k.checks[name], Gateway: name})
		}
	}
}

func (d *Drill) summarizeCheck() string {
	return fmt.Sprintf("%s reached level %d of %d", d.Subject, d.Result.Conformed.Level, conformance.MaxLevel)
}
