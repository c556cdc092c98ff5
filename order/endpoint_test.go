package order

import (
	"slices"
	"testing"
)

func newEndpointWithout(missing Capability) Endpoint {
	isMissing := func(c Capability) bool { return c == missing }
	return Endpoint{Type: EndpointExtProc, Capabilities: slices.DeleteFunc(AllCapabilities(), isMissing)}
}

func TestLimited(t *testing.T) {
	t.Parallel()
	for missing, want := range map[Capability]bool{
		CanRefuse: true, CanInspect: true, CanEndStreams: true, CanRewrite: false, CanReroute: false,
	} {
		expectEqual(t, string(missing), Limited([]Endpoint{newEndpointWithout(missing)}), want)
	}
}

func TestEndpoint_Lacks(t *testing.T) {
	t.Parallel()
	refuse := []Capability{CanRefuse}
	for name, c := range map[string]struct {
		endpoint   Endpoint
		capability Capability
		want       bool
	}{
		"a proxy sees every call":       {Endpoint{Type: EndpointProxy}, CanCheckEveryCall, false},
		"a guardrail without the hook":  {Endpoint{Type: EndpointGuardrail}, CanCheckEveryCall, true},
		"a precheck that can refuse":    {Endpoint{Precheck: true, Capabilities: refuse}, CanRewrite, false},
		"a precheck that cannot refuse": {Endpoint{Precheck: true}, CanRewrite, true},
	} {
		expectEqual(t, name, c.endpoint.Lacks(c.capability), c.want)
	}
}

func TestEndpoint_Equal(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]Endpoint{
		"type":         {Type: EndpointProxy},
		"precheck":     {Precheck: true},
		"capabilities": {Capabilities: AllCapabilities()},
	} {
		expectEqual(t, "with another "+name, other.Equal(Endpoint{}), false)
		expectEqual(t, "with the same "+name, other.Equal(other), true)
	}
}

func TestBeat_WithholdsTheRevisionOfALimitedGateway(t *testing.T) {
	t.Parallel()
	beat := Beat{Revision: 3, Head: Hash{3}, Error: "the disk is full"}
	expectEqual(t, "a complete gateway", beat.Withhold(), beat)

	beat.Endpoints = []Endpoint{newEndpointWithout(CanRefuse)}
	for _, mode := range []string{ModeEnforce, ModeObserve} {
		beat.Mode = mode
		sent := beat.Withhold()
		if sent.Revision != 0 || !sent.Head.IsZero() {
			t.Errorf("%s: the heartbeat is %+v", mode, sent)
		}
		sent.Reveal()
		expectEqual(t, mode, sent, beat)
	}
}
