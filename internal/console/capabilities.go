package console

import (
	"cmp"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// listLimits returns a sentence about each gateway that cannot enforce every correction.
func listLimits(all []api.Point) (limits []string) {
	for i := range all {
		if all[i].Limits != "" {
			limits = append(limits, all[i].Limits)
		}
	}
	return limits
}

func nameEndpoint(e order.Endpoint) string {
	names := map[string]string{order.EndpointProxy: "Proxy", order.EndpointExtProc: "Envoy ext_proc", order.EndpointGuardrail: "LiteLLM guardrail"}
	if e.Precheck {
		return "LiteLLM precheck"
	}
	return cmp.Or(names[e.Type], e.Type)
}

func describeCapabilities(e order.Endpoint) string {
	phrases := map[order.Capability]string{order.CanRefuse: "refuses requests", order.CanInspect: "sees parameters and usage",
		order.CanEndStreams: "ends streams", order.CanRewrite: "changes requests", order.CanReroute: "uses fallbacks",
		order.CanCheckEveryCall: "checks every call to a deployment"}
	all := slicesx.Map(e.Capabilities, func(c order.Capability) string { return cmp.Or(phrases[c], string(c)) })
	return cmp.Or(words.Capital(strings.Join(all, ", ")), "Enforces nothing")
}
