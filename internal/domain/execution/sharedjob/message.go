// Package sharedjob lets background jobs and batch files outlive the gateway that saw them. It has the messages between
// gateways and the control plane, and the control plane's [Book].
//
// Every gateway has a copy of every shared job, but only the job's keeper applies corrections to it. That is the gateway
// that started the job, until it leaves or falls silent, and the book chooses another one.
//
// A job's state only moves forward, so reports may be late or repeated. If the book has lost something, for example in
// a restored backup, the gateways send it again. A job has no credential, no prompt and no end user's name.
package sharedjob

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"

	"andon/order"
)

// These limits keep a signed message below 1 MiB, which is the default limit of a NATS server.
const (
	MaxDetails = 256 << 10 // bytes of Job.Details
	PageBytes  = 256 << 10 // A message takes no further job once it has this size.
	MaxReport  = 1 << 20   // bytes
)

// ReportInterval is the longest time between two reports of a gateway.
const ReportInterval = 5 * time.Second

// Job is a background job or a batch file, as gateways share it. Only gateways read its JSON values.
type Job struct {
	order.Work
	Keeper     string   `json:"keeper,omitempty"`
	Account    string   `json:"account,omitempty"`    // see Report.Accounts
	Forbidding []string `json:"forbidding,omitempty"` // all corrections that refuse it, or may do so
	IsDeleted  bool     `json:"deleted,omitzero"`     // at its provider

	// Details is what a gateway needs to decide on the job and to cancel it. Jobs that early releases stored lack it.
	Details jsontext.Value `json:"details,omitzero"`

	// Bill has the reservations that a departed pod has given up. The keeper takes them over, and confirms that by
	// reporting the BillID alone.
	Bill   jsontext.Value `json:"bill,omitzero"`
	BillID string         `json:"bill_id,omitempty"`
	Use    jsontext.Value `json:"use,omitzero"` // the final usage, if a gateway without the bill has seen it
}

// Size returns about how many bytes the job takes in a message.
func (j *Job) Size() int {
	const otherFields = 512
	size := otherFields + len(j.ID) + len(j.Org) + len(j.Status) + len(j.Error) + len(j.Details) + len(j.Bill) + len(j.Use)
	for _, model := range j.Models {
		size += len(model)
	}
	return size
}

// Report saves a gateway's changes, and asks for those of the others.
type Report struct {
	Gateway string `json:"gateway"`
	Nonce   string `json:"nonce"` // The reply repeats it.
	Epoch   string `json:"epoch"` // with After: the last Updates that the gateway has
	After   uint64 `json:"after"`
	Jobs    []*Job `json:"jobs,omitempty"`

	Revision  uint64            `json:"revision"` // The gateway has decided its jobs by this policy, and reported the results.
	Accounts  map[string]string `json:"accounts"` // by upstream: a checksum of its address and key
	Observes  bool              `json:"observes,omitzero"`
	IsLeaving bool              `json:"leaving,omitzero"`

	IsDeciding bool `json:"deciding,omitzero"` // Revision does not cover some jobs that the gateway has just taken over.
}

// Updates has the jobs that have changed between two positions in the book.
type Updates struct {
	Nonce   string `json:"nonce,omitempty"` // empty if they go to all gateways
	Epoch   string `json:"epoch"`           // Positions start again with each process of the control plane.
	After   uint64 `json:"after"`
	Until   uint64 `json:"until"`
	HasMore bool   `json:"more,omitzero"`
	Jobs    []*Job `json:"jobs,omitempty"`
}

// Sign returns the updates as a message. They need a signature, because a file's details can let a batch pass.
func (u *Updates) Sign(signer order.Signer) ([]byte, error) {
	data, err := json.Marshal(u)
	if err != nil {
		return nil, err
	}
	return order.Sign(order.SharedJobs{Updates: data}, signer)
}

// OpenUpdates verifies and parses a message of Sign.
func OpenUpdates(data []byte, trust order.Trust) (*Updates, error) {
	signed, err := order.OpenSharedJobs(data, trust)
	if err != nil {
		return nil, err
	}
	updates := new(Updates)
	return updates, json.Unmarshal(signed.Updates, updates)
}

// Changes is the message on order.SubjectWorkChanged.
type Changes struct {
	order.WorkChanges
}
