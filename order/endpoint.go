package order

import "slices"

// The modes of a gateway.
const (
	ModeEnforce = "enforce" // it applies corrections
	ModeObserve = "observe" // it only records what corrections would have done
)

// The types of an Endpoint.
const (
	EndpointProxy     = "proxy"     // callers send their requests through the gateway
	EndpointExtProc   = "ext_proc"  // Envoy carries the requests, and asks the gateway about each
	EndpointGuardrail = "guardrail" // LiteLLM carries the requests, and the gateway allows or blocks them
)

// Capability is something that an Endpoint can do to enforce a correction.
type Capability string

// The capabilities. An endpoint without CanRewrite or CanReroute refuses the request instead, which still
// enforces the correction. The other three have no substitute.
const (
	CanRefuse     Capability = "refuse"      // refuses new requests
	CanInspect    Capability = "inspect"     // sees routes, parameters and token usage
	CanEndStreams Capability = "end_streams" // ends or filters a running response at any time
	CanRewrite    Capability = "rewrite"     // changes a request
	CanReroute    Capability = "reroute"     // sends a request to a fallback
)

// AllCapabilities returns every capability, in the order in which lists name them.
func AllCapabilities() []Capability {
	return []Capability{CanRefuse, CanInspect, CanEndStreams, CanRewrite, CanReroute}
}

// MaxEndpoints limits the endpoints of a gateway, and MaxCapabilities the capabilities of each.
const (
	MaxEndpoints    = 8
	MaxCapabilities = 16
)

// Endpoint is one way in which requests reach a gateway.
type Endpoint struct {
	Type         string       `json:"type" enum:"proxy,ext_proc,guardrail"`
	Capabilities []Capability `json:"capabilities"`      // what it can do: refuse, inspect, end_streams, rewrite, reroute
	Precheck     bool         `json:"precheck,omitzero"` // its requests also pass through a proxy, which enforces the rest
}

// Lacks reports whether requests through the endpoint miss a capability. A precheck lacks nothing as long as it
// can refuse, because a proxy sees the same requests.
func (e Endpoint) Lacks(c Capability) bool {
	if e.Precheck {
		c = CanRefuse
	}
	return !slices.Contains(e.Capabilities, c)
}

// Equal reports whether two endpoints are the same.
func (e Endpoint) Equal(other Endpoint) bool {
	return e.Type == other.Type && e.Precheck == other.Precheck && slices.Equal(e.Capabilities, other.Capabilities)
}
