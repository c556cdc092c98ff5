package entry

import (
	"slices"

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
}

// Text describes the entry.
func (b ModeBody) Text() string {
	if b.Mode == order.ModeObserve {
		return "gateway " + b.Name + " now runs in observe mode, so it enforces no corrections"
	}
	return "gateway " + b.Name + " has left observe mode, and now enforces corrections"
}
