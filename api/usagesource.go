package api

import "time"

// UsageSourceState says how a usage source's counts compare with those of the gateways.
type UsageSourceState string

// The states of a usage source.
const (
	SourceMatching UsageSourceState = "matching"
	SourceBypassed UsageSourceState = "bypassed"
	SourceUnknown  UsageSourceState = "unknown"
)

// UsageSource is a model server or a provider whose output tokens Andon compares with those of the gateways.
type UsageSource struct {
	Name     string           `json:"name"`
	Type     string           `json:"type" enum:"metrics,openai,anthropic"`
	Upstream string           `json:"upstream"`
	State    UsageSourceState `json:"state" enum:"matching,bypassed,unknown"` // bypassed: another provider key was used in this period, or the case about a bypass is still open
	Why      string           `json:"why"`                                    // why it is not matching, and when it was last bypassed
	Since    time.Time        `json:"since,omitzero"`                         // when the counts begin; later than you asked for if the control plane has no older ones
	Until    time.Time        `json:"until,omitzero"`                         // when the counts end; missing: no period is older than the source's delay yet
	Models   []SourceUsage    `json:"models"`                                 // ordered by model and key

	Case         string    `json:"case,omitempty"`          // the newest open case about a bypass, if the state is bypassed
	FailingSince time.Time `json:"failing_since,omitzero"`  // set once Andon has been unable to read the source for ten minutes
	Error        string    `json:"error,omitempty"`         // why the last attempt to read it failed
	MissedModels []string  `json:"missed_models,omitempty"` // the models of which it misses the gateways' own tokens
}

// SourceUsage compares the output tokens of one model.
type SourceUsage struct {
	Model         string `json:"model"`        // several names, separated by commas, if the source counts these models together
	ProviderKey   string `json:"provider_key"` // the ID of the provider's API key, or several if the gateways used several; empty for a model server
	SourceTokens  int64  `json:"source_tokens"`
	GatewayTokens int64  `json:"gateway_tokens"`
}

// UsageSourceList has the usage sources in the order of the settings.
type UsageSourceList struct {
	Sources []UsageSource `json:"sources"`
}
