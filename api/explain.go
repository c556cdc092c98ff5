package api

// Explanation says what the corrections in force do to a caller.
type Explanation struct {
	Caller      ExplainedCaller  `json:"caller"`      // what is known of the caller
	Models      []ExplainedModel `json:"models"`      // what each model does for the caller, by name
	Depends     []Depending      `json:"depends"`     // corrections that may reach the caller, too
	Corrections []Correction     `json:"corrections"` // those that models and depends name
	Notes       []string         `json:"notes"`
	Caveats     []string         `json:"caveats"` // those of the notes that say why the caller may be refused although no listed correction refuses it
}

// ExplainedCaller is a caller as far as the request, and the keys that fit it, tell.
type ExplainedCaller struct {
	Org        string   `json:"org,omitempty"`
	User       string   `json:"user,omitempty"`
	Key        string   `json:"key,omitempty"` // id
	Tier       string   `json:"tier,omitempty"`
	Surface    string   `json:"surface,omitempty"`
	IP         string   `json:"ip,omitempty"`
	Country    string   `json:"country,omitempty"`
	Attributes []string `json:"attributes,omitempty"`
	UseCases   []string `json:"use_cases,omitempty"`
	Session    string   `json:"session,omitempty"`
}

// ExplainedModel is the decision about a caller's requests to one model. A model's entry is followed
// by one for known sessions and one for each version, if they are decided differently.
type ExplainedModel struct {
	Model         string   `json:"model"`                                             // the name of a model or version, or "unknown model" for checks at hooks that name none
	KnownSessions bool     `json:"known_sessions,omitempty"`                          // it is about the sessions that a stop at L1 lets go on; the entry before it is about new ones
	Depends       []string `json:"depends,omitempty"`                                 // ids of corrections that may apply, too. If there are any, the outcome is that without them
	Outcome       string   `json:"outcome" enum:"served,restricted,fallback,refused"` // restricted: served, but limited, filtered or changed. fallback: another model answers
	By            string   `json:"by,omitempty"`                                      // the model that answers instead
	Refuse        []string `json:"refuse,omitempty"`                                  // ids of corrections that refuse the model
	Change        []string `json:"change,omitempty"`                                  // ids of corrections that limit, filter or change requests

	// Channels says which requests the entry is about, if they fare differently: proxy, ext_proc, guardrail,
	// agent_hooks, anthropic_hooks, bedrock_invoke, vertex_native or not_chat. Missing: all of them.
	Channels []string `json:"channels,omitempty"`

	Failover string `json:"failover,omitempty" enum:"withdrawn,failing"` // why the provider's errors send requests to the fallback

	Unenforced bool `json:"unenforced,omitzero"` // no gateway enforces these corrections, so requests are served whatever the outcome says
}

// Depending is a correction that reaches the caller if values that are not known fit.
type Depending struct {
	ID     string   `json:"id"`
	On     []string `json:"on"`     // dimensions of a scope: orgs, tiers
	Models []string `json:"models"` // at which it would reach the caller
}
