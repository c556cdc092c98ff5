package api

import (
	"strings"
	"time"
)

// Report is a report from the public form. Its texts come from people without an account: treat
// them as untrusted.
type Report struct {
	ID         string    `json:"id"`
	Kind       string    `json:"kind" enum:"public,researcher"` // as its reporter says
	Topic      string    `json:"topic"`
	Model      string    `json:"model,omitempty"`                         // the model that it names, if this installation has it
	Status     string    `json:"status" enum:"received,in_review,closed"` // what its reporter is told
	Signal     string    `json:"signal,omitempty"`
	Case       string    `json:"case"` // its triage case, which decides the status
	ReceivedAt time.Time `json:"received_at"`
	Entry      uint64    `json:"entry"` // number of its ledger entry

	Text       string   `json:"text,omitempty"`        // this and the following are left out in lists
	ModelNamed string   `json:"model_named,omitempty"` // what the reporter wrote as the model
	Request    string   `json:"request,omitempty"`     // what the reporter wrote as the id of a request
	Contact    string   `json:"contact,omitempty"`
	Erased     []string `json:"erased,omitempty"` // which of text and contact were erased
	// Personal has the commitments of text and contact, if they are not erased. Erase them with
	// POST /personal/{commitment}/erase.
	Personal map[string]string `json:"personal,omitempty"`
}

// IsRequestID reports whether what a reporter wrote looks like the ID of a request.
func IsRequestID(text string) bool { return strings.HasPrefix(strings.TrimSpace(text), "r-") }

// ReportList is a page of reports, the newest first.
type ReportList struct {
	Reports []Report `json:"reports"`
	Total   int      `json:"total"`           // that match
	After   string   `json:"after,omitempty"` // for the next page; missing: this is the last
}
