package api

import (
	"time"

	"andon/correction"
)

// Appeal is a caller's request to review a restriction. Its texts come from people without an
// account: treat them as untrusted.
type Appeal struct {
	ID         string    `json:"id"`
	Status     string    `json:"status" enum:"waiting,upheld,overturned"` // upheld: the restriction was right. overturned: it was wrong
	ReceivedAt time.Time `json:"received_at"`
	Entry      uint64    `json:"entry"` // number of its ledger entry

	Lookup      string           `json:"lookup" enum:"pending,restricted,served,unknown"` // what the gateways say about the request. served: no correction affected it. unknown: none remembers it
	Call        *AppealedCall    `json:"call,omitempty"`                                  // the request, as its gateway has recorded it. The appellant need not be its caller
	Corrections []string         `json:"corrections"`                                     // ids of the corrections that it is about
	Decision    *AppealDecided   `json:"decision,omitempty"`
	Remedies    []AppealRemedy   `json:"remedies,omitempty"` // of an overturned one: what still has to be done so that the caller is served
	Origins     []AppealedOrigin `json:"origins,omitempty"`  // detectors and triggers for which the outcome counts

	Text    string   `json:"text,omitempty"`    // this and the following are left out in lists
	Request string   `json:"request,omitempty"` // the andon-request-id that the appellant gave
	Contact string   `json:"contact,omitempty"`
	Erased  []string `json:"erased,omitempty"` // which of text and contact were erased
	// Personal has the commitments of text and contact, if they are not erased. Erase them with
	// POST /personal/{commitment}/erase.
	Personal map[string]string `json:"personal,omitempty"`
}

// AppealedCall is the request that an appeal names.
type AppealedCall struct {
	Request string    `json:"request"`
	At      time.Time `json:"at"` // when it was decided
	Model   string    `json:"model,omitempty"`
	Org     string    `json:"org,omitempty"`
	Key     string    `json:"key,omitempty"`  // id
	User    string    `json:"user,omitempty"` // a pseudonym
	Action  string    `json:"action"`         // what the gateway did, such as refused
}

// AppealedOrigin is what led to a correction.
type AppealedOrigin struct {
	Kind string `json:"kind" enum:"detector,trigger"`
	Name string `json:"name"` // of a filter's detector, a source of signals, or a trigger of the plan
}

// AppealDecision decides an appeal, or changes its outcome. It changes no correction.
type AppealDecision struct {
	Outcome    string `json:"outcome" enum:"upheld,overturned"`
	Reason     string `json:"reason"`               // why, for operators and the ledger
	Answer     string `json:"answer,omitempty"`     // shown to the appellant, who may not be the caller; at most 1,024 bytes
	Correction string `json:"correction,omitempty"` // the correction that it is about; default: all that affected the request
}

// AppealDecided is the latest decision about an appeal.
type AppealDecided struct {
	By     string    `json:"by"`
	At     time.Time `json:"at"`
	Reason string    `json:"reason"`
	Answer string    `json:"answer,omitempty"` // what the appellant is told
}

// AppealRemedy proposes how to stop restricting a caller whose appeal was overturned.
type AppealRemedy struct {
	Correction string            `json:"correction"`
	Do         string            `json:"do" enum:"except,lift,remove,other"` // lift: the correction reaches no one else, or allows no exception. remove: from a list. other: no single request does it; see says
	Except     *correction.Scope `json:"except,omitzero"`                    // for POST /corrections/{id}/except
	FromScope  bool              `json:"from_scope,omitzero"`                // to send with except
	List       string            `json:"list,omitempty"`                     // for POST /lists/{name}/remove
	Entry      string            `json:"entry,omitempty"`                    // to remove from that list
	Says       string            `json:"says"`
	Command    string            `json:"command"`
	Action     *Action           `json:"action,omitempty"`   // command as data
	Approval   string            `json:"approval,omitempty"` // id of a request that does this and waits for approval
}

// AppealList is a page of appeals.
type AppealList struct {
	Appeals []Appeal `json:"appeals"`
	Total   int      `json:"total"`           // that match
	After   string   `json:"after,omitempty"` // for the next page; missing: this is the last
}

// AppealOutcomes counts the outcomes of appeals. Appeals of one caller against the same corrections
// count once, with the latest outcome.
type AppealOutcomes struct {
	Waiting    int                  `json:"waiting"`
	Upheld     int                  `json:"upheld"`
	Overturned int                  `json:"overturned"`
	Origins    []AppealOriginCounts `json:"origins"` // the most overturned first
}

// AppealOriginCounts counts the outcomes for one detector or trigger.
type AppealOriginCounts struct {
	AppealedOrigin
	Upheld     int `json:"upheld"`
	Overturned int `json:"overturned"`
}
