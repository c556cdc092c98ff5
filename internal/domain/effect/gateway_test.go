package effect

import (
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/lib/golden"
	"andon/order"
)

// newEndpoint returns an endpoint that has all capabilities except some.
func newEndpoint(kind string, lacks ...order.Capability) order.Endpoint {
	all := append(order.AllCapabilities(), order.CanCheckEveryCall)
	isLacking := func(c order.Capability) bool { return slices.Contains(lacks, c) }
	return order.Endpoint{Type: kind, Capabilities: slices.DeleteFunc(all, isLacking)}
}

func newGateway(endpoints ...order.Endpoint) Gateway {
	return Gateway{Name: "gw-1", Endpoints: endpoints}
}

var observingEnvoy = order.Endpoint{Type: order.EndpointExtProc}

func TestGateway_Limits(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name                        string
		gateway                     Gateway
		limited, hasGaps, canRefuse bool
	}{
		{"a proxy", Gateway{}, false, false, true},
		{"observing", Gateway{Observes: true}, true, true, false},
		{"refusals are disproved", Gateway{Disproved: order.CanRefuse}, true, true, false},
		{"a renamed model", Gateway{Escaped: []string{"c-1"}}, true, true, true},
		{"an observing Envoy", newGateway(observingEnvoy), true, true, false},
		{"no rewrites", newGateway(newEndpoint(order.EndpointExtProc, order.CanRewrite)), false, true, true},
	} {
		g := &tc.gateway
		checkEqual(t, tc.name, []bool{g.Limited(), g.MayHaveGaps(), g.CanRefuse()}, []bool{tc.limited, tc.hasGaps, tc.canRefuse})
	}
}

func TestGateway_WorkingEndpoints(t *testing.T) {
	t.Parallel()
	envoy := []order.Endpoint{{Type: order.EndpointExtProc, Capabilities: []order.Capability{order.CanRefuse, order.CanEndStreams}}}
	for _, tc := range []struct {
		name    string
		gateway Gateway
		want    order.Endpoint
	}{
		{"an older gateway", Gateway{}, order.Endpoint{Type: order.EndpointProxy, Capabilities: order.AllCapabilities()}},
		{"observing", Gateway{Endpoints: envoy, Observes: true}, order.Endpoint{Type: order.EndpointExtProc, Capabilities: []order.Capability{}}},
		{"disproved", Gateway{Endpoints: envoy, Disproved: order.CanEndStreams}, order.Endpoint{Type: order.EndpointExtProc, Capabilities: envoy[0].Capabilities[:1]}},
	} {
		checkEqual(t, tc.name, tc.gateway.WorkingEndpoints(), []order.Endpoint{tc.want})
	}
}

func TestIncludesModel(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name  string
		model order.ModelNames
		want  bool
	}{
		{"another model", order.ModelNames{Name: "small"}, false},
		{"an alias", order.ModelNames{Aliases: []string{"big"}}, true},
		{"a model for unknown names", order.ModelNames{Others: true}, true},
		{"a former name", order.ModelNames{Former: &correction.FormerName{Model: "big"}}, true},
		{"another former name", order.ModelNames{Former: &correction.FormerName{Model: "small"}}, false},
	} {
		checkEqual(t, tc.name, IncludesModel(parsed(t, "c-1", stop+onBig), &tc.model), tc.want)
	}
}

func TestListNeeds(t *testing.T) {
	t.Parallel()
	capability := func(params string) string { return `"kind":"capability","scope":{"all":true},"params":` + params }
	for body, want := range map[string]string{
		freezeOn + onAll:                                          "refuse inspect",
		drainOn + onAll:                                           "refuse end_streams",
		`"kind":"stop"`:                                           "refuse end_streams",
		limitOn + `{"when":"stream"}`:                             "refuse inspect",
		limitOn + `{"when":"tier == 'x'"}`:                        "refuse inspect",
		limitOn + `{"when":"org == 'acme'"}`:                      "refuse",
		`"kind":"rate","params":{"metric":"distinct_users"}`:      "refuse",
		`"kind":"rate","params":{"metric":"requests","per":"ip"}`: "refuse inspect",
		capability(`{"disable":["tools"]}`):                       "refuse end_streams",
		capability(`{"clamp":{"context_tokens":5}}`):              "refuse inspect end_streams",
		capability(`{"clamp":{"messages":5}}`):                    "refuse inspect end_streams",
		capability(`{"clamp":{"session_seconds":5}}`):             "refuse inspect end_streams",
	} {
		var got []string
		for _, need := range ListNeeds(parsed(t, "c-1", body)) {
			got = append(got, string(need))
		}
		checkEqual(t, body, strings.Join(got, " "), want)
	}
}

func TestFindGap_Wording(t *testing.T) {
	t.Parallel()
	const (
		featureOff = `"kind":"capability","scope":{"all":true},"params":{"disable":`
		freeTier   = `{"tiers":["free"]}`
		sessionCap = `"kind":"capability","params":{"clamp":{"session_steps":5}},"scope":{"all":true}`
	)
	blind := newEndpoint(order.EndpointGuardrail, order.CanInspect, order.CanRewrite, order.CanReroute)
	noRewrite := newEndpoint(order.EndpointExtProc, order.CanRewrite)
	noReroute := newEndpoint(order.EndpointExtProc, order.CanReroute)
	noStreams := newEndpoint(order.EndpointGuardrail, order.CanEndStreams)
	withModel := func(e order.Endpoint, m order.ModelNames) Gateway {
		return Gateway{Name: "gw-1", Endpoints: []order.Endpoint{e}, Models: []order.ModelNames{m}}
	}
	for _, tc := range []struct {
		name    string
		gateway Gateway
		body    string
	}{
		{"an observing Envoy", newGateway(observingEnvoy), stop + onBig + toSmall},
		{"an observing Envoy beside a proxy", newGateway(observingEnvoy, newEndpoint(order.EndpointProxy)), instructOn + onAll},
		{"an endpoint without capabilities", newGateway(order.Endpoint{Type: order.EndpointProxy}), limitOn + onAll},
		{"an Envoy that cannot end streams", newGateway(newEndpoint(order.EndpointExtProc, order.CanEndStreams)), stop + onBig},
		{"observing, with a renamed model", Gateway{Name: "gw-1", Observes: true, Escaped: []string{"c-1"}, Endpoints: []order.Endpoint{blind}}, instructOn + onAll},
		{"refusals are disproved", Gateway{Name: "gw-1", Disproved: order.CanRefuse}, stop + onBig},
		{"cuts are disproved", Gateway{Name: "gw-1", Disproved: order.CanEndStreams}, stop + onBig},
		{"cuts are disproved, but not needed", Gateway{Name: "gw-1", Disproved: order.CanEndStreams}, limitOn + onBig},
		{"cuts are disproved, but not claimed", Gateway{Name: "gw-1", Disproved: order.CanEndStreams, Endpoints: []order.Endpoint{noStreams}}, stop + onBig},
		{"only the hook is missing", newGateway(newEndpoint(order.EndpointGuardrail, order.CanRewrite, order.CanCheckEveryCall)), stop + onBig},
		{"a session cap without inspection", Gateway{Name: "gw-1", Endpoints: []order.Endpoint{blind}}, sessionCap},
		{"an unknown tier is refused", newGateway(blind), instructOn + `{"tiers":["free"],"unknown":"include"}`},
		{"an allowlist refuses unseen tiers", newGateway(blind), allow + freeTier + toSmall},
		{"a tier is seen, but not rewritten", newGateway(noRewrite), instructOn + freeTier},
		{"a tool feature", newGateway(noRewrite), featureOff + `["web_search"]}`},
		{"another feature", newGateway(noRewrite), featureOff + `["streaming"]}`},
		{"a filter that blocks", withModel(blind, order.ModelNames{Name: "big", Fallback: "small"}), filterOn + onBig},
		{"a pin among several versions", withModel(noRewrite, order.ModelNames{Name: "big", Current: "big-2", Versions: map[string]string{"old": "big-1"}}), pinCurrentOn + onBig},
		{"a pin of the only version", withModel(noRewrite, order.ModelNames{Name: "big", Current: "big-2", Versions: map[string]string{"new": "big-2"}}), pinCurrentOn + onBig},
		{"no pin, but a version elsewhere", withModel(noReroute, order.ModelNames{Name: "big", OwnUpstream: []string{"big-1"}}), limitOn + onBig},
		{"a model is not its own fallback", withModel(noReroute, order.ModelNames{Name: "big"}), stop + onAll + toBig},
		{"a session cap at a current gateway", newGateway(noRewrite), sessionCap},
		{"an endpoint that can reroute", newGateway(noRewrite), stop + onBig + toSmall},
	} {
		gap := tc.gateway.FindGap(parsed(t, "c-1", tc.body))
		gap.Why = "" // It repeats the text.
		golden.Record(t, tc.name, formatJSON(t, gap))
	}
}
