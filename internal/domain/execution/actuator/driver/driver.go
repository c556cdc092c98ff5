// Package driver disables, enables and observes the targets of actuators.
//
// Every operator can read a driver's errors and descriptions. They therefore never contain headers, tokens, bodies,
// the path of a webhook, or the arguments and output of a program.
package driver

import (
	"context"
	"errors"
	"time"

	"andon/api"
	"andon/internal/lib/netx"
)

// Driver switches one target. Disable and Enable are idempotent, and their success proves nothing. All retries of one
// action have the same key.
type Driver interface {
	// Observe returns the state, and the snapshot with which Enable restores it. With an error, the state is unknown.
	// saved is the snapshot from before the target was disabled, if there is one.
	Observe(ctx context.Context, saved []byte) (state api.ActuatorState, snapshot []byte, err error)
	Disable(ctx context.Context, key string) error
	Enable(ctx context.Context, key string, snapshot []byte) error
	// Describe says in a sentence how the driver reaches a state.
	Describe(desired api.ActuatorState) string
}

var (
	// ErrNoSnapshot marks a failed check after which disabling could not be undone.
	ErrNoSnapshot = errors.New("cannot read the current state")
	// ErrIncomplete marks an action that must be repeated even if the desired state is observed.
	ErrIncomplete = errors.New("the action is incomplete")
)

// callLimit is the timeout of one request or program.
const callLimit = 10 * time.Second

// New returns the driver for settings that have passed Check. It does no I/O.
func New(network netx.Network, s *Settings) Driver {
	switch s.Kind() {
	case "kubernetes":
		return newWorkload(network, s.Kubernetes)
	case "http":
		return &webhook{network: network, settings: s.HTTP}
	}
	return &program{s.Command}
}
