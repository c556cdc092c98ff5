package entry

import (
	"slices"
	"time"

	"andon/order"
)

// Abilities is the part of a PointBody that says what a gateway can enforce. The zero value describes a gateway that
// enforces with one proxy.
type Abilities struct {
	Observes  bool             `json:"observes,omitzero"`
	Endpoints []order.Endpoint `json:"endpoints,omitempty"`
}

// Mode returns the gateway's mode.
func (a Abilities) Mode() string {
	if a.Observes {
		return order.ModeObserve
	}
	return order.ModeEnforce
}

// Same reports whether two gateways can enforce the same.
func (a Abilities) Same(other Abilities) bool {
	return a.Observes == other.Observes && slices.EqualFunc(a.Endpoints, other.Endpoints, order.Endpoint.Equal)
}

// TypeModeChanged is the type of the entry whose body is a ModeBody. A gateway that joins in observe mode has one too.
const TypeModeChanged = "point.mode_changed"

// ModeBody names a gateway and the mode in which it has started.
type ModeBody struct {
	Name string `json:"name"`
	Mode string `json:"mode"`

	Boot string `json:"boot,omitempty"` // of the order.ModeChange; missing if the gateway has reported none

	Usual bool `json:"usual,omitzero"` // It is a new ephemeral gateway in a fleet in which all gateways were observing already.

	// These are set if the control plane has learned of the change late. They are by the gateway's clock.
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"` // when the mode changed again; missing: it has not
}

// Text describes the entry.
func (b ModeBody) Text() string {
	const layout = "2006-01-02 15:04:05 UTC"
	gateway, since := "gateway "+b.Name, b.Since.UTC().Format(layout)
	observes := b.Mode == order.ModeObserve
	switch {
	case observes && b.Since.IsZero():
		return gateway + " now runs in observe mode, so it enforces no corrections"
	case observes && b.Until.IsZero():
		return gateway + " has run in observe mode since " + since + ", so it enforces no corrections"
	case observes:
		return gateway + " ran in observe mode from " + since + " to " + b.Until.UTC().Format(layout) + ", so it enforced no corrections then"
	case b.Since.IsZero():
		return gateway + " has left observe mode, and now enforces corrections"
	}
	return gateway + " left observe mode at " + since
}
