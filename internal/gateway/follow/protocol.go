package follow

import (
	"errors"

	"andon/order"
)

// errOlderControl says why the gateway takes no policy and no lease. It keeps the policy that it has, follows on_stale,
// and takes emergency orders.
var errOlderControl = errors.New("the control plane runs an older release than this gateway, so the gateway takes no policy from it; " +
	"upgrade the control plane, or downgrade the gateway")

// noteProtocol records the protocol in a control plane's answer, and returns errOlderControl if it is too low. Orders
// state no protocol, so the last answer decides whether the gateway takes them.
func (a *Agent) noteProtocol(protocol int) error {
	isOlder := protocol < order.Protocol
	a.isControlOlder.Store(isOlder)
	if isOlder {
		return errOlderControl
	}
	return nil
}

// MaySealIDs reports whether the other gateways can open sealed IDs, as far as this one knows.
func (a *Agent) MaySealIDs() bool { return !a.keepsRawIDs.Load() && !a.isControlOlder.Load() }
