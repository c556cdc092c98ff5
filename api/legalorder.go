package api

import (
	"time"

	"andon/correction"
)

// LegalOrderTerms say who demands what, on which basis, and by when.
type LegalOrderTerms struct {
	Issuer    string `json:"issuer"`              // the court or authority
	Reference string `json:"reference,omitempty"` // its file number
	Basis     string `json:"basis"`               // the law that it relies on
	Document  string `json:"document,omitempty"`  // SHA-256 of the original document, in hexadecimal

	Kind     correction.Kind   `json:"kind,omitempty"`   // of the restriction that it demands; default: access with the mode block
	Params   correction.Params `json:"params,omitzero"`  // as in a correction
	Scope    correction.Scope  `json:"scope"`            // whom and what it covers
	Except   *correction.Scope `json:"except,omitzero"`  // whom it exempts
	Beyond   []string          `json:"beyond,omitempty"` // demands that no scope can express, such as a user's age
	Deadline time.Time         `json:"deadline"`         // by when it has to be carried out
	Until    time.Time         `json:"until,omitzero"`   // when it ends; missing: when it is closed
	Cite     string            `json:"cite,omitempty"`   // how refusals name it to callers; default: issuer and reference
}

// NewLegalOrder records an order of a court or an authority. It restricts nothing yet.
type NewLegalOrder struct {
	LegalOrderTerms
	Text string `json:"text"` // its wording, at most 256 KiB
}

// LegalOrder is an order of a court or an authority, and how far it is carried out.
type LegalOrder struct {
	ID string `json:"id"`
	LegalOrderTerms
	State       string    `json:"state" enum:"open,scheduled,in_force,ended,closed"` // open: no correction carries it out. ended: until has passed
	Late        bool      `json:"late,omitzero"`                                     // the deadline has passed, and it is open or scheduled
	RecordedAt  time.Time `json:"recorded_at"`
	RecordedBy  string    `json:"recorded_by"`
	Entry       uint64    `json:"entry"`              // number of its ledger entry
	Corrections []string  `json:"corrections"`        // ids of all that were applied for it
	Standing    []string  `json:"standing"`           // those of them that are in force or scheduled
	Proofs      []uint64  `json:"proofs,omitempty"`   // ledger entries of the proofs that were made
	ClosedAt    time.Time `json:"closed_at,omitzero"` // when it was closed
	Closing     string    `json:"closing,omitempty"`  // why

	Differs     bool     `json:"differs,omitzero"`      // corrections stand for it, but none of them does what it demands from its deadline to its end
	Differences []string `json:"differences,omitempty"` // where its corrections differ or have differed from it, as a proof lists them; those that hold now come first
	Differing   []string `json:"differing,omitempty"`   // those of standing whose terms are not what the order demands

	Gaps []string `json:"gaps,omitempty"` // while it is in force or scheduled: a sentence about each gateway that cannot fully enforce it

	Text        string       `json:"text,omitempty"`     // this and the following are left out in lists
	Personal    string       `json:"personal,omitempty"` // commitment of the text, for POST /personal/{commitment}/erase; missing: it was erased
	Feasibility *Feasibility `json:"feasibility,omitempty"`
}

// Feasibility says what of an order gateways can enforce with what they know about callers.
type Feasibility struct {
	Enforceable string      `json:"enforceable" enum:"fully,partly,not,unknown"` // the worst of the conditions, or partly if only some demands cannot be expressed
	Recorded    int64       `json:"recorded"`                                    // number of recorded requests that this is based on
	Reached     int64       `json:"reached"`                                     // those of them in the order's scope
	Conditions  []Condition `json:"conditions"`
	Gaps        []string    `json:"gaps"` // what cannot be enforced or is not known, in sentences
}

// Condition says for how much traffic gateways know the value that a scope asks for.
type Condition struct {
	DimensionView
	Enforceable string `json:"enforceable" enum:"fully,partly,not"`
}

// Comply carries out an order.
type Comply struct {
	Correction string `json:"correction,omitempty"`                     // id of a correction with legal_order that exists already; default: apply the one that the order describes
	Unknown    string `json:"unknown,omitempty" enum:"exclude,include"` // whether it reaches requests of which a value is unknown; default: as in the order's scope
	AtDeadline bool   `json:"at_deadline,omitzero"`                     // it begins at the deadline; default: at once
}

// Complied is the answer to Comply.
type Complied struct {
	Order      LegalOrder `json:"order"`
	Correction string     `json:"correction"`         // id
	Says       string     `json:"says,omitempty"`     // what the correction does, and to whom
	Warnings   []Warning  `json:"warnings,omitempty"` // what may be a mistake in it
}

// LegalOrderList has orders, the newest first.
type LegalOrderList struct {
	Orders []LegalOrder `json:"orders"`
}

// ComplianceProof is a file for the issuer of an order. It can be verified with nothing but the
// ledger's public key.
type ComplianceProof struct {
	Format  string        `json:"format"`         // andon-compliance-proof/1
	Text    string        `json:"text,omitempty"` // the order's wording, whose SHA-256 is in the first entry; missing: it was erased
	Entries []ProvenEntry `json:"entries"`        // the order first, the statement of compliance last
}

// ProvenEntry is a ledger entry with the proof that it is in the ledger.
type ProvenEntry struct {
	Entry string `json:"entry"` // byte for byte as it is hashed
	Proof string `json:"proof"` // C2SP tlog-proof
}
