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
		if warning := all[i].LimitsWarning(); warning != "" {
			limits = append(limits, warning)
		}
	}
	return limits
}

var endpointNames = map[string]string{
	order.EndpointProxy:          "Proxy",
	order.EndpointExtProc:        "Envoy ext_proc",
	order.EndpointGuardrail:      "LiteLLM guardrail",
	order.EndpointAgentHooks:     "Agent hooks",
	order.EndpointAnthropicHooks: "Claude Enterprise hook",
}

func nameEndpoint(e order.Endpoint) string {
	switch {
	case e.Precheck && e.IsHook():
		return "Agent hooks (precheck)"
	case e.Precheck:
		return "LiteLLM precheck"
	}
	return cmp.Or(endpointNames[e.Type], e.Type)
}

var capabilityPhrases = map[order.Capability]string{
	order.CanRefuse:         "refuses requests",
	order.CanInspect:        "sees parameters and usage",
	order.CanEndStreams:     "ends streams",
	order.CanRewrite:        "changes requests",
	order.CanReroute:        "uses fallbacks",
	order.CanCheckEveryCall: "checks every call to a deployment",
	order.CanRefuseChecks:   "refuses prompts and tool calls",
}

func describeCapabilities(e order.Endpoint) string {
	switch {
	case len(e.Capabilities) == 0:
		return "Enforces nothing"
	case e.Precheck && e.IsHook():
		return "Applies stops, blocks and disabled tools, and leaves other corrections to the proxy"
	}
	phrases := slicesx.Map(e.Capabilities, func(c order.Capability) string { return cmp.Or(capabilityPhrases[c], string(c)) })
	text := words.Capital(strings.Join(phrases, ", "))
	if e.Org != "" {
		text += " of organization " + e.Org
	}
	return text
}
