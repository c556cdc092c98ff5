package order

import "time"

// A gateway whose heartbeats reach no leader checks in with the API of every control plane that it knows. That needs
// neither the bus nor the database, so new gateways can start during an outage. A check-in never yields a lease.

// CheckIn is what a gateway tells a control plane while its heartbeats fail, or while it has an emergency order that
// the audit log lacks.
type CheckIn struct {
	Secret      string     `json:"secret,omitempty"`      // the join secret, which the gateway needs if the audit log lacks its credential
	Holds       []Position `json:"holds,omitempty"`       // the revisions from which the gateway enforces something; empty if it has no policy
	Emergencies [][]byte   `json:"emergencies,omitempty"` // its signed emergency orders that the audit log lacks
}

// CheckInAnswer says what a control plane can do for a gateway.
type CheckInAnswer struct {
	Protocol   int    `json:"protocol,omitzero"`    // the control plane's
	Leads      bool   `json:"leads,omitzero"`       // the control plane is the leader
	MustRejoin bool   `json:"must_rejoin,omitzero"` // it is the leader, and the audit log lacks the gateway's credential
	Nodes      []Node `json:"nodes,omitempty"`      // the control planes that it knows

	Policy   Position  `json:"policy"`             // the newest revision that it knows
	IssuedAt time.Time `json:"issued_at,omitzero"` // the time of that revision
	Withheld string    `json:"withheld,omitempty"` // why a new gateway must not serve with that revision yet

	Emergencies [][]byte `json:"emergencies,omitempty"` // the signed emergency orders that gateways have handed in
}

// PolicyRequest asks a control plane's API for something that a gateway usually requests on the bus.
type PolicyRequest struct {
	Secret  string `json:"secret,omitempty"`                                       // as in a check-in
	Subject string `json:"subject" enum:"andon.sync,andon.list,andon.successions"` // the signed policy, a part of a caller list, or the rotations of the signing key
	Data    []byte `json:"data,omitempty"`                                         // the request as on the bus
}

// PolicyAnswer is the answer to a [PolicyRequest].
type PolicyAnswer struct {
	Data []byte `json:"data"` // the answer as on the bus
}
