package api

import "time"

// The kinds of a RecentChange. Later releases may add more.
const (
	ChangeDeployment    = "deployment"
	ChangePrompt        = "prompt"
	ChangeVersion       = "version"
	ChangeConfiguration = "configuration"
	ChangeFailover      = "failover"
	ChangeOutage        = "outage"
	ChangeCorrection    = "correction"
	ChangePlan          = "plan"
	ChangeList          = "list"
	ChangeKey           = "key"
)

// RecentChanges lists what has changed in a period.
type RecentChanges struct {
	Changes   []RecentChange `json:"changes"`            // oldest first
	Truncated bool           `json:"truncated,omitzero"` // the period has too many records, so earlier changes may be missing
}

// RecentChange is one change that may explain why traffic or responses are different.
type RecentChange struct {
	At         time.Time `json:"at"`
	Kind       string    `json:"kind"`                 // deployment, prompt (also for tool definitions), version, configuration, failover, outage, correction, plan, list or key
	Says       string    `json:"says"`                 // the description
	Model      string    `json:"model,omitempty"`      // missing: the change is not limited to one model
	Correction string    `json:"correction,omitempty"` // ID of the correction that changed
	URL        string    `json:"url,omitempty"`        // a page with the details of a deployment
	By         string    `json:"by,omitempty"`         // who made the change; missing if Andon made or detected it
}

// NewChange describes a deployment, or another change outside Andon.
type NewChange struct {
	At    time.Time `json:"at,omitzero"`     // at most one hour ahead; default: now
	Says  string    `json:"says"`            // the description: one line of at most 1,000 bytes
	Model string    `json:"model,omitempty"` // default: the change can affect every model
	URL   string    `json:"url,omitempty"`   // an http or https address with details
	By    string    `json:"by,omitempty"`    // the pipeline or team that made the change; default: your account
}
