package api

// Unreached says what a stop does not reach at its level, and what you can do about that.
type Unreached struct {
	Says   string           `json:"says"`             // a sentence for people
	Offers []UnreachedOffer `json:"offers,omitempty"` // only for a stop of all callers of its models

	Derivatives []string `json:"derivatives,omitempty"` // the plan's derivatives of the stopped models that gateways still serve
}

// UnreachedOffer is an actuator or a notice that reaches beyond the gateways.
type UnreachedOffer struct {
	Says     string   `json:"says"` // the purpose, such as "To also disable large-eu"
	Action   *Action  `json:"action"`
	Actuator string   `json:"actuator,omitempty"` // the actuator to disable
	Notify   []string `json:"notify,omitempty"`   // the partners or contacts of the plan to send a notice to
}
