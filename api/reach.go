package api

import "time"

// The kinds of routes to a stopped model.
const (
	ReachDerivative = "derivative"
	ReachVersion    = "version"
	ReachFallback   = "fallback"
	ReachPartner    = "partner"
	ReachSurface    = "surface"
)

// The states of a route to a stopped model.
const (
	ReachStopped   = "stopped"   // Every gateway enforces a stop that covers it.
	ReachAsked     = "asked"     // The partner has received the request to stop the model.
	ReachConfirmed = "confirmed" // An operator has completed the partner's task.
	ReachUnknown   = "unknown"   // Nothing shows that it is stopped.
)

// ReachRow is one route by which a stopped model, or something like it, may still be reached.
type ReachRow struct {
	Kind       string    `json:"kind" enum:"derivative,version,fallback,partner,surface"`
	Name       string    `json:"name"`
	Models     []string  `json:"models"`                                       // the stopped models that it leads to
	State      string    `json:"state" enum:"stopped,asked,confirmed,unknown"` // stopped: every gateway enforces a stop that covers it; asked: the partner has received the request; confirmed: the partner's task is done; unknown: nothing shows that it is stopped
	Says       string    `json:"says"`                                         // why it has that state, in complete sentences
	Served     bool      `json:"served,omitzero"`                              // gateways serve it, and no stop covers it
	Correction string    `json:"correction,omitempty"`                         // the stop that covers it
	Task       string    `json:"task,omitempty"`                               // the partner's task
	Notice     string    `json:"notice,omitempty"`                             // the request to the partner
	Due        time.Time `json:"due,omitzero"`                                 // of the partner's open task
	Action     *Action   `json:"action,omitempty"`                             // a command that helps
}

// The kinds of parties that are told of an incident.
const (
	ToldDependent = "dependent_system"
	ToldCustomer  = "customer"
	ToldPartner   = "partner"
	ToldAuthority = "authority"
	ToldPeer      = "peer"
)

// The states of a party's last message.
const (
	ToldNothing      = "untold"
	ToldQueued       = "queued"
	ToldFailed       = "failed"
	ToldSent         = "sent"
	ToldAcknowledged = "acknowledged"
)

// ToldRow says what one party has been told about an incident.
type ToldRow struct {
	Kind     string    `json:"kind" enum:"dependent_system,customer,partner,authority,peer"`
	Name     string    `json:"name"`
	State    string    `json:"state" enum:"untold,queued,failed,sent,acknowledged"` // of the last message; untold also if that message said that the restrictions have ended, and new ones apply
	Message  string    `json:"message,omitempty"`                                   // the last notice, filing or peer bundle
	At       time.Time `json:"at,omitzero"`                                         // when that message was approved or sent
	Draft    string    `json:"draft,omitempty"`                                     // a notice or a filing that has not been sent yet
	Due      time.Time `json:"due,omitzero"`                                        // of the promised notice or update, the partner's task, or the filing
	Urgent   bool      `json:"urgent,omitzero"`                                     // it is safety-critical and restricted, and no notice has reached it
	Action   *Action   `json:"action,omitempty"`                                    // a command that tells it
	Incident string    `json:"incident,omitempty"`                                  // outside an incident's own list: the incident, or the stop that has none

	WithoutContact int64 `json:"without_contact,omitzero"` // if set, the row stands for this many affected customers that have no contact, and name says so
}

// IsTold reports whether the party's last message has reached it.
func (r ToldRow) IsTold() bool { return r.State == ToldSent || r.State == ToldAcknowledged }

// KindName returns the kind as words.
func (r ToldRow) KindName() string {
	if r.Kind == ToldDependent {
		return "dependent system"
	}
	return r.Kind
}

// IsAboutReach reports whether a doubt is about what lies outside a stop's scope, and not about the stop's own effect.
// Such a doubt changes no exit code.
func (c DoubtCode) IsAboutReach() bool {
	return c == DoubtDerivativeServed || c == DoubtPartnerUnconfirmed
}
