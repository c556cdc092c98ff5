package settings

import (
	"fmt"
	"strings"

	"andon/internal/lib/webhook"
	"andon/order"
)

// Values of a gateway's mode.
const (
	Enforce = "enforce"
	Observe = "observe"
)

// Guardrail is the endpoint that LiteLLM asks about each request and response.
type Guardrail struct {
	// The secret that LiteLLM must send as its guardrail's `api_key`. Setting it turns on
	// `POST /beta/litellm_basic_guardrail_api` on the `listen` address.
	Key string `yaml:"key"`
	// Set this if LiteLLM's requests also pass through this gateway's proxy. The guardrail then blocks only
	// what the proxy would refuse outright, and counts nothing against limits.
	Precheck bool `yaml:"precheck"`
}

// ExtProc is the gRPC server for Envoy's external processing filter.
type ExtProc struct {
	// The host and port on which the gateway accepts connections from Envoy. By default, the server is off.
	Listen string `yaml:"listen"`
	// The TLS settings for that address.
	TLS TLS `yaml:"tls"`
}

// Hooks are the endpoints that agents ask before each prompt and tool call.
type Hooks struct {
	// Turns on `POST /andon/hooks/claude-code`, `/codex`, `/gemini-cli` and `/copilot-cli` on the `listen` address.
	// Callers authenticate as at the proxy, and `max_body` limits the size of a check.
	Agents bool `yaml:"agents"`
	// Set this if all agents also use the proxy. Their hooks then apply only disabled tools, blocks, and stops
	// without a fallback, so an agent that bypasses the proxy escapes filters and pauses.
	// Anthropic's route ignores this setting.
	Precheck bool `yaml:"precheck"`
	// Turns on `POST /andon/hooks/anthropic` on the `listen` address, for the Inference Hooks of Claude Enterprise.
	Anthropic AnthropicHooks `yaml:"anthropic"`
}

// On reports whether the gateway answers any hook.
func (h *Hooks) On() bool { return h.Agents || h.Anthropic.On() }

// AnthropicHooks is the endpoint for Anthropic's Inference Hooks.
type AnthropicHooks struct {
	// The secrets with which Anthropic signs its requests, which begin with `whsec_`. List two while you rotate them.
	Secrets []string `yaml:"secrets"`
	// The organization to which these requests belong in corrections and records. It is required with `secrets`.
	Org string `yaml:"org"`
}

// On reports whether the gateway answers Anthropic's hooks.
func (a *AnthropicHooks) On() bool { return len(a.Secrets) > 0 }

// checkHooks checks the settings of hooks.
func (k *checker) checkHooks() {
	anthropic := &k.Hooks.Anthropic
	if k.Hooks.Precheck && !k.Hooks.On() {
		k.fail("hooks.precheck", "this setting has no effect, because the hooks are off. Set gateway.hooks.agents to true, or remove this setting")
	}
	for i, secret := range anthropic.Secrets {
		if _, err := webhook.DecodeSecret(secret); err != nil {
			k.fail(fmt.Sprintf("hooks.anthropic.secrets[%d]", i), err.Error()+". Copy the whole signing secret from Anthropic's settings")
		}
	}
	switch {
	case anthropic.On() && strings.TrimSpace(anthropic.Org) == "":
		k.fail("hooks.anthropic.org", "is required for hooks.anthropic.secrets. Set it to the name that corrections should use for your organization")
	case !anthropic.On() && anthropic.Org != "":
		k.fail("hooks.anthropic.secrets", "is required for hooks.anthropic. List the signing secret from Anthropic's settings, which begins with whsec_")
	case order.ReservedOrg(anthropic.Org):
		k.fail("hooks.anthropic.org", "this name is reserved for the gateway's own test requests. Choose another name")
	}
}
