package order

import "time"

// Limits of a Comparison.
const (
	MaxCohorts = 900 // Further requests are pooled under OtherKeys.
	UserGroups = 8   // Users are spread over this many groups by their pseudonyms.
)

// OtherKeys is the API key of the cohorts that pool what does not fit into a Comparison.
const OtherKeys = "*"

// CompareAsk asks how requests ended on both sides of a change. The RequestsAsk around it selects the period and the
// model. Only the requests that the requested model served or failed are counted.
type CompareAsk struct {
	Keys []ChangedKey `json:"keys,omitempty"` // the API keys to count, each with the time of its change; none: all keys

	At      time.Time `json:"at"`                // the time of the change, if there are no Keys
	Version string    `json:"version,omitempty"` // Responses that name this version count as after the change.
}

// FindConstantPrompts returns the key's prompts from before and after the change. It reports false if they vary, are
// unknown, or are the same because only the tools have changed.
func (k ChangedKey) FindConstantPrompts() (earlier, changed PromptHash, ok bool) {
	if len(k.Hashes.Earlier) != 1 || len(k.Hashes.Changed) != 1 || k.Hashes.Earlier[0] == k.Hashes.Changed[0] {
		return 0, 0, false
	}
	return k.Hashes.Earlier[0], k.Hashes.Changed[0], true
}

// Comparison answers a CompareAsk.
type Comparison struct {
	Cohorts []Cohort `json:"cohorts"`
}

// CohortID is what the requests of a Cohort have in common.
type CohortID struct {
	Key         string `json:"key,omitempty"`
	Corrections string `json:"corrections,omitempty"` // the IDs of those that changed the requests, joined by commas
	UserGroup   int    `json:"user_group,omitzero"`   // from 1 to UserGroups; 0: the requests name no user
}

// Cohort counts requests that can be compared with each other.
type Cohort struct {
	CohortID
	Before ResponseCounts `json:"before,omitzero"`
	After  ResponseCounts `json:"after,omitzero"`

	// These count the requests with the key's constant prompts, on either side of the time of the change.
	Earlier ResponseCounts `json:"earlier,omitzero"`
	Changed ResponseCounts `json:"changed,omitzero"`
}

// ResponseCounts says how some requests ended.
type ResponseCounts struct {
	Requests int64 `json:"requests"`
	Failed   int64 `json:"failed,omitzero"` // includes those that the provider rejected, unless they count as declined
	Checked  int64 `json:"checked,omitzero"`
	Declined int64 `json:"declined,omitzero"`
}

// Add adds the counts of other requests.
func (c *ResponseCounts) Add(other ResponseCounts) {
	c.Requests += other.Requests
	c.Failed += other.Failed
	c.Checked += other.Checked
	c.Declined += other.Declined
}
