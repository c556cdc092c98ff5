// Package appeal defines what a restricted caller sends to have a restriction reviewed, the ledger
// entries that record it, and the counts of outcomes for each detector and trigger.
//
// Appellants have no account and are not trusted. No entry contains their words, only commitments
// to personal values, which can be erased. Request ids can be guessed, so an appellant may not be
// the caller of the request: a Standing therefore says nothing about the request, not even whether
// it exists. The package does no I/O.
package appeal

import (
	"regexp"
	"strings"

	"andon/internal/domain/monitoring/report"
)

// The statuses of an appeal.
const (
	Waiting    = "waiting"
	Upheld     = "upheld"     // the restriction was right
	Overturned = "overturned" // the restriction was wrong
)

// MaxAnswer bounds what an operator tells the appellant, in bytes.
const MaxAnswer = 1024

// Words are what an appellant wrote, apart from the contact. They are one personal value.
type Words struct {
	Request string `json:"request"` // the header andon-request-id of the refusal
	Text    string `json:"text"`
}

// Submission is an appeal as it is sent. It has the bounds of a report.
type Submission struct {
	Words
	Contact string `json:"contact,omitempty"`
}

var requestID = regexp.MustCompile(`^r-[0-9a-f]{8}-[0-9a-z]{1,13}$`)

// IsRequestID reports whether text has the form of an andon-request-id.
func IsRequestID(text string) bool { return requestID.MatchString(text) }

// Check tidies white space, and returns the first fault, or nil.
func (s *Submission) Check() *report.Fault {
	if s.Request = strings.ToLower(strings.TrimSpace(s.Request)); !IsRequestID(s.Request) {
		return &report.Fault{Field: "request", Detail: "Enter the ID of the request that was refused. You can find it in the andon-request-id response header. It looks like r-5f2a91c0-1k."}
	}
	r := s.asReport()
	fault := r.Check()
	s.Text, s.Contact = r.Text, r.Contact
	if fault != nil && s.Text == "" {
		fault.Detail = "Explain why the restriction should not apply to you."
	}
	return fault
}

func (s *Submission) asReport() *report.Submission {
	return &report.Submission{Text: s.Text, Request: s.Request, Contact: s.Contact}
}

// Reference returns the secret with which the appellant asks for the status. It is made like the
// receipt of a report, so a form that is sent twice is one appeal.
func (s *Submission) Reference(nonce string) report.Receipt { return s.asReport().Receipt(nonce) }

// ID returns the id under which operators know the appeal of a reference. The reference cannot be
// derived from it.
func ID(reference report.Receipt) string { return "ap-" + strings.TrimPrefix(reference.ID(), "rp-") }

// Standing is all that an appellant learns.
type Standing struct {
	Status  string `json:"status"`
	Answer  string `json:"answer,omitempty"` // what the operator who decided wrote for the appellant
	Pending bool   `json:"pending,omitzero"` // overturned, but the restriction is not removed yet
}
