// Package notice has the messages that Andon sends to people and systems: their texts, who has
// released them, and how their delivery ended. A Book is computed from ledger entries and does no I/O.
//
// It guarantees:
//
//   - A notice never changes after it was written. What is released is what was shown: the text, or a
//     commitment to it, and the digest of the recipients are in the same entry.
//   - A notice that needs two operators is not released by one.
//   - A notice of an exercise is never published.
//   - A template reads the documented fields and can call nothing.
//
// Entries hold no addresses, only commitments to them. Package notice/thread says which messages are due, and package
// delivery sends them.
package notice

import (
	"slices"
	"strings"
	"time"
)

// The audiences.
const (
	Staff       = "staff"       // on call, the commander, the owner of the model
	Dependants  = "dependants"  // systems of the plan that depend on a model
	Named       = "named"       // contacts that an operator or a playbook names
	Customers   = "customers"   // contacts of the orgs that are affected
	Partners    = "partners"    // who serve a model on their own infrastructure
	Peers       = "peers"       // other providers
	Public      = "public"      // the status page
	Authorities = "authorities" // regulators
)

// Audiences lists the audiences by the care that a message to them needs, the least first.
var Audiences = []string{Staff, Dependants, Named, Customers, Partners, Peers, Public, Authorities}

// DescribeAudience returns an audience as a sentence names it.
func DescribeAudience(audience string) string {
	switch audience {
	case Dependants:
		return "dependent systems"
	case Public:
		return "the public"
	}
	return audience
}

// Addressable lists the audiences that a notice can be addressed to by name.
var Addressable = slices.DeleteFunc(slices.Clone(Audiences), func(a string) bool { return a == Named })

// Stricter returns the audience that needs more care. Either may be "".
func Stricter(a, b string) string {
	if slices.Index(Audiences, b) > slices.Index(Audiences, a) {
		return b
	}
	return a
}

// Outside reports whether an audience is neither the organisation nor its customers. Only an
// operator can release a first message to it.
func Outside(audience string) bool { return Stricter(Customers, audience) != Customers }

// The kinds of messages.
const (
	First  = "first"
	Update = "update"
	Last   = "last"
	Test   = "test" // asks a contact to answer; it is in no thread
)

// Kinds lists the kinds of the messages of a thread.
var Kinds = []string{First, Update, Last}

// The states of a delivery. A notice has the state of its least advanced one; see Totals.State.
const (
	Held      = "held"      // not released, or part of an exercise
	Queued    = "queued"    // it is being sent, or will be sent again
	Sent      = "sent"      // the receiver has accepted it
	Answered  = "answered"  // a person has acknowledged it
	Failed    = "failed"    // it will not be sent again
	Withdrawn = "withdrawn" // only of notices: it was held, and will never be sent
)

// Limits of a notice, in bytes.
const (
	MaxSubject = 200
	MaxText    = 16 << 10
)

// Placeholders in a text for what differs between its recipients.
const (
	YouMark  = "{you}"
	PageMark = "{page}"
)

// Fill replaces the placeholders of a text.
func Fill(text, you, page string) string {
	return strings.NewReplacer(YouMark, you, PageMark, page).Replace(text)
}

// Notice is a message with its history.
type Notice struct {
	Written
	WrittenAt  time.Time
	WrittenBy  string
	ReleasedAt time.Time // zero: it is held or withdrawn
	ReleasedBy []string  // operators who have agreed so far; none if it needed none
	Order      uint64    // the entry that released it; messages are sent in this order

	WithdrawnBy string // "": it was not withdrawn
	WithdrawnAs string // the reason

	Totals   *Totals  // nil until no delivery is queued
	Answers  []Answer // that are in the ledger
	Followed bool     // a later message has kept the promise in NextUpdate
	Reminded int      // reminders of that promise
}

// Answer is an acknowledgement with its time and the operator who recorded it, if any.
type Answer struct {
	Acknowledged
	At time.Time
	By string
}

// Released reports whether the notice may be sent.
func (n *Notice) Released() bool { return !n.ReleasedAt.IsZero() }

// Waits reports whether the notice waits for its release.
func (n *Notice) Waits() bool { return !n.Released() && n.WithdrawnBy == "" }

// Totals counts the contacts of a notice by their most advanced delivery.
type Totals struct {
	Held     int `json:"held"`
	Queued   int `json:"queued"`
	Sent     int `json:"sent"` // and not answered
	Answered int `json:"answered"`
	Failed   int `json:"failed"` // on every channel
}

// Add counts a contact.
func (t *Totals) Add(state string) {
	switch state {
	case Held:
		t.Held++
	case Queued:
		t.Queued++
	case Sent:
		t.Sent++
	case Answered:
		t.Answered++
	case Failed:
		t.Failed++
	}
}

// State returns the state of a released notice with these totals.
func (t Totals) State() string {
	switch {
	case t.Queued > 0:
		return Queued
	case t.Failed > 0:
		return Failed
	case t.Held > 0:
		return Held
	case t.Answered > 0 && t.Sent == 0:
		return Answered
	}
	return Sent
}
