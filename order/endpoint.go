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

	EndpointAgentHooks     = "agent_hooks"     // coding agents ask the gateway before each prompt and tool call
	EndpointAnthropicHooks = "anthropic_hooks" // Claude Enterprise asks the gateway before each prompt and tool call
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

// CanCheckEveryCall is the capability of a guardrail whose LiteLLM asks before every call to a deployment, which it
// does with Andon's hook. Other endpoints see every call anyway, so they neither list nor lack it.
const CanCheckEveryCall Capability = "check_every_call"

// CanRefuseChecks takes the place of CanRefuse for hooks that are no precheck.
const CanRefuseChecks Capability = "refuse_checks"

// AllCapabilities returns the capabilities of a proxy, in the order in which lists name them.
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
	Type         string       `json:"type" enum:"proxy,ext_proc,guardrail,agent_hooks,anthropic_hooks"`
	Capabilities []Capability `json:"capabilities"`      // what it can do: refuse, inspect, end_streams, rewrite, reroute; for a guardrail, also check_every_call; for hooks, refuse_checks
	Precheck     bool         `json:"precheck,omitzero"` // its requests also pass through a proxy, which enforces the rest
	Org          string       `json:"org,omitempty"`     // for anthropic_hooks: the organization to which all its callers belong
}

// NewAgentHooks returns the endpoint at which coding agents ask.
func NewAgentHooks(precheck bool) Endpoint {
	if precheck {
		return Endpoint{Type: EndpointAgentHooks, Capabilities: []Capability{CanRefuse}, Precheck: true}
	}
	return Endpoint{Type: EndpointAgentHooks, Capabilities: []Capability{CanRefuseChecks}}
}

// NewAnthropicHooks returns the endpoint at which Claude Enterprise asks. It is never a precheck, because those
// requests cannot pass through a proxy.
func NewAnthropicHooks(org string) Endpoint {
	return Endpoint{Type: EndpointAnthropicHooks, Capabilities: []Capability{CanRefuseChecks}, Org: org}
}

// IsHook reports whether the endpoint answers checks of prompts and tool calls, and sees no request to a model.
func (e Endpoint) IsHook() bool {
	return e.Type == EndpointAgentHooks || e.Type == EndpointAnthropicHooks
}

// Lacks reports whether requests through the endpoint miss a capability. A precheck lacks nothing as long as it
// can refuse, because a proxy sees the same requests.
func (e Endpoint) Lacks(c Capability) bool {
	if c == CanCheckEveryCall && e.Type != EndpointGuardrail {
		return false
	}
	if e.Precheck {
		c = CanRefuse
	} else if c == CanRefuse && e.IsHook() {
		c = CanRefuseChecks
	}
	return !slices.Contains(e.Capabilities, c)
}

// Equal reports whether two endpoints are the same.
func (e Endpoint) Equal(other Endpoint) bool {
	return e.Type == other.Type && e.Precheck == other.Precheck && e.Org == other.Org && slices.Equal(e.Capabilities, other.Capabilities)
}

// Limited reports whether one of a gateway's endpoints lacks a capability that has no substitute.
func Limited(endpoints []Endpoint) bool {
	return slices.ContainsFunc(endpoints, func(e Endpoint) bool {
		return e.Lacks(CanRefuse) || e.Lacks(CanInspect) || e.Lacks(CanEndStreams)
	})
}

// Withheld holds the policy of a gateway with limited endpoints, which a Beat has here instead of in its own fields.
type Withheld struct {
	Revision uint64 `json:"revision"`
	Head     Hash   `json:"head"`
	Error    string `json:"error,omitempty"`
}

// Withhold returns the heartbeat as a gateway sends it.
func (b Beat) Withhold() Beat {
	if !Limited(b.Endpoints) {
		return b
	}
	b.Withheld = &Withheld{Revision: b.Revision, Head: b.Head, Error: b.Error}
	b.Revision = 0
	b.Head = Hash{}
	b.Error = ""
	return b
}

// Reveal undoes Withhold.
func (b *Beat) Reveal() {
	if w := b.Withheld; w != nil {
		b.Revision, b.Head, b.Error, b.Withheld = w.Revision, w.Head, w.Error, nil
	}
}
