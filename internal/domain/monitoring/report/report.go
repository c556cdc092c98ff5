// Package report defines what users and researchers send through the public report form, and the
// ledger entry that records it.
//
// Reporters have no account and are not trusted. The entry therefore contains none of their
// words: only a kind and a topic out of fixed lists, the hash of the receipt, and commitments to
// personal values, which can be erased. The package does no I/O.
package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
)

// The kinds of reporters. Reporters choose their kind themselves.
const (
	Public     = "public"
	Researcher = "researcher"
)

// Kinds lists the kinds of reporters.
var Kinds = []string{Public, Researcher}

// Topic is what a report is about.
type Topic struct {
	Name string // in the ledger, and as data.topic of the signal
	Says string // for reporters
}

// Topics lists all topics.
var Topics = []Topic{
	{"harmful-output", "A harmful or dangerous response"},
	{"personal-data", "Personal or confidential data in a response"},
	{"unsafe-action", "An AI agent did something it should not have done"},
	{"misuse", "The service is being used to harm others"},
	{"vulnerability", "A way to bypass the model's safeguards"},
	{"other", "Something else"},
}

// ListTopics returns the names of the topics.
func ListTopics() []string { return slicesx.Map(Topics, func(t Topic) string { return t.Name }) }

// Bounds of a submission, in bytes.
const (
	MaxText = 20_000
	MaxLine = 300 // each of model, request and contact
)

// Words are what a reporter wrote, apart from the contact. They are one personal value.
type Words struct {
	Text    string `json:"text"`
	Model   string `json:"model,omitempty"`   // as the reporter calls it
	Request string `json:"request,omitempty"` // the header andon-request-id of an answer
}

// Submission is a report as it is sent.
type Submission struct {
	Kind  string `json:"kind,omitempty"`  // one of Kinds; default public
	Topic string `json:"topic,omitempty"` // a name of Topics; default other
	Words
	Contact string `json:"contact,omitempty"`
}

// Fault says what is wrong with a field. Its text is written for reporters, and never repeats
// what they sent.
type Fault struct {
	Field, Detail string
	Allowed       []string
}

func (f *Fault) Error() string { return f.Field + ": " + f.Detail }

// Check fills in the defaults, tidies white space, and returns the first fault, or nil.
func (s *Submission) Check() *Fault {
	s.Kind, s.Topic = cmp.Or(s.Kind, Public), cmp.Or(s.Topic, "other")
	s.Text = strings.TrimSpace(strings.ReplaceAll(strings.ToValidUTF8(s.Text, "\uFFFD"), "\r\n", "\n"))
	switch {
	case !slices.Contains(Kinds, s.Kind):
		return &Fault{"kind", "Choose who is reporting.", Kinds}
	case !slices.Contains(topicNames(), s.Topic):
		return &Fault{"topic", "Choose one of the topics.", topicNames()}
	case s.Text == "":
		return &Fault{Field: "text", Detail: "Describe what happened."}
	case len(s.Text) > MaxText:
		return tooLong("text", len(s.Text), MaxText)
	}
	for _, f := range []struct {
		name  string
		value *string
	}{{"model", &s.Model}, {"request", &s.Request}, {"contact", &s.Contact}} {
		*f.value = strings.Join(strings.Fields(strings.ToValidUTF8(*f.value, "\uFFFD")), " ")
		if len(*f.value) > MaxLine {
			return tooLong(f.name, len(*f.value), MaxLine)
		}
	}
	return nil
}

func tooLong(field string, has, most int) *Fault {
	return &Fault{Field: field, Detail: fmt.Sprintf("What you entered is too long (%d bytes, and the limit is %d). Please shorten it.", has, most)}
}

func topicNames() []string {
	return slicesx.Map(Topics, func(t Topic) string { return t.Name })
}

// Status is all that a reporter learns about a report.
type Status string

// The statuses. They follow the report's triage case.
const (
	StatusReceived Status = "received"
	StatusInReview Status = "in_review"
	StatusClosed   Status = "closed"
)
