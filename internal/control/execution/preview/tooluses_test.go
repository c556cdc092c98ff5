package preview

import (
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/order"
)

func TestOlderGatewaysAreADoubtForToolsThatTheyDoNotKnow(t *testing.T) {
	disable := func(names ...string) correction.Params { return correction.Params{Disable: names} }
	prefix := func(text string) correction.Params { return correction.Params{DisablePrefixes: []string{text}} }
	hooks := []order.Endpoint{order.NewAgentHooks(false)}
	for _, c := range []struct {
		params    correction.Params
		endpoints []order.Endpoint
		isDoubt   bool
	}{
		{disable("web_search"), nil, true},
		{disable("computer_use"), nil, true},
		{disable("web_search", "tool:webrun", "tool:web__run", "tool:mcp__workspace__web_fetch", "tool:github-mcp-server-web_search"), nil, false},
		{disable("file_search", "tool:send_mail"), hooks, false},
		{disable("tools"), nil, false},
		{disable("tools"), hooks, true},
		{prefix("mcp__github__"), nil, true},
		{prefix("send_"), nil, false},
	} {
		cor := correction.Correction{Kind: correction.Capability, Params: c.params, Scope: correction.Scope{All: true}, Reason: "test"}
		cor.Needs = correction.NeedsOf(&cor)
		hasDoubt := func(features []string) bool {
			p := &registry.Point{Gateway: "gw-1"}
			p.Features = features
			p.Endpoints = c.endpoints
			var found fleet.Findings
			addOlderToolDoubts(&found, &cor, []*registry.Point{p})
			return found.Has(api.DoubtOlderGateway)
		}
		if got := hasDoubt(correction.KnownNeeds()); got != c.isDoubt {
			t.Errorf("%v at an older gateway: the doubt is %v", c.params.ListDisabled(), got)
		}
		if hasDoubt(append(correction.KnownNeeds(), order.FeatureAgentTools)) {
			t.Errorf("%v has a doubt at a current gateway", c.params.ListDisabled())
		}
	}
}
