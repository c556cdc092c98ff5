// Package channel makes one attempt to hand a message to a receiver: a webhook (Standard Webhooks
// 1.0), a mail server, Slack or a compatible chat, Teams, or PagerDuty's Events API v2. Alerts and notices both
// become a Card, so each format is written once.
//
// An attempt over HTTP ends within Timeout, and each step of a mail has the timeout of RFC 5321. An attempt's error
// says whether another one can help, and quotes the receiver's reason. It contains neither a secret nor the path of a
// URL, which can be one.
package channel

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"andon/internal/domain/execution/notice"
)

// The kinds of channels, as a plan names them.
const (
	Email     = "email"
	Phone     = "phone"
	Webhook   = "webhook"
	Chat      = "chat"
	PagerDuty = "pagerduty"
)

// The kinds that only alerts use. Slack is Chat with blocks, which compatible services do not all accept.
const (
	Slack = "slack"
	Teams = "teams"
)

// Timeout bounds one attempt over HTTP. A mail that takes longer is slow.
const Timeout = 15 * time.Second

// Message is a notice to one contact. A webhook gets it as the data of its payload.
type Message struct {
	ID     string    `json:"-"` // the same in every attempt; letters, digits, - and _
	At     time.Time `json:"-"` // when it was released
	Urgent bool      `json:"-"` // it does not wait for connections that others use
	OnSlow func()    `json:"-"` // is called if a mail server has not accepted it within Timeout; optional

	Notice      string    `json:"notice"`
	Kind        string    `json:"kind"`   // first, update, last or test
	Thread      string    `json:"thread"` // the same from the first message to the last
	Incident    string    `json:"incident,omitempty"`
	Contact     string    `json:"contact"`
	Subject     string    `json:"subject"`
	Text        string    `json:"text"`
	Models      []string  `json:"models,omitempty"`
	Corrections []string  `json:"corrections,omitempty"`
	NextUpdate  time.Time `json:"next_update,omitzero"`
	Exercise    bool      `json:"exercise,omitzero"`
	AckURL      string    `json:"ack_url"` // GET shows the message, POST acknowledges it
}

const acknowledgeRequest = "Please confirm that you have read this"

// withLink returns the text with the request to acknowledge it.
func (m *Message) withLink() string {
	return m.Text + "\n\n" + acknowledgeRequest + ": " + m.AckURL
}

// makeCard returns the notice for a channel over HTTP. PagerDuty gets one alert for a thread, which the last message
// resolves.
func (m *Message) makeCard(kind string) *Card {
	card := &Card{
		ID:        m.ID,
		At:        m.At,
		Type:      "notice." + m.Kind,
		Data:      m,
		Key:       m.Thread,
		Resolves:  m.Kind == notice.Last,
		Urgency:   Critical,
		Title:     m.Subject,
		Text:      m.Text,
		Link:      m.AckURL,
		LinkLabel: "Read and acknowledge",
		Notice:    m.Notice,
	}
	if kind == Chat {
		card.LinkLabel = acknowledgeRequest
	}
	if m.Kind == notice.Test || m.Exercise {
		card.Urgency = Info
	}
	return card
}

// Target is where a message goes.
type Target struct {
	Kind    string
	Address string
	Secret  string // a webhook's signing secret, a chat's URL, or PagerDuty's routing key
}

// Failure is an attempt that a receiver refused, or that could not be made. Other errors are
// temporary.
type Failure struct {
	Cause     string        // in Andon's words
	Reply     string        // the receiver's own text, from Excerpt; it is shown to operators, and never enters the ledger
	Status    int           // of an HTTP response, or the one that its body reports; 0: there was none
	Permanent bool          // another attempt with this message will fail as well
	After     time.Duration // the receiver asks to wait so long
}

func (f *Failure) Error() string {
	if f.Reply == "" {
		return f.Cause
	}
	return f.Cause + ", with the message “" + f.Reply + "”"
}

// Gone reports whether the receiver wants no further message.
func (f *Failure) Gone() bool { return f.Status == http.StatusGone }

// Unusable returns the failure of a channel that cannot work as it is set up.
func Unusable(format string, args ...any) *Failure {
	return &Failure{Cause: fmt.Sprintf(format, args...), Permanent: true}
}

// AsFailure returns an attempt's error as a Failure.
func AsFailure(err error) *Failure {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}
	return &Failure{Cause: err.Error()}
}

// Sender sends on all kinds of channels. It is safe for concurrent use.
type Sender struct {
	HTTP *http.Client // see package egress
	Mail *Mailer      // nil: there is no mail server
	Now  func() time.Time
}

// Cannot returns why nothing can be sent to a target, as far as that is known without an attempt; or
// nil.
func (s *Sender) Cannot(to Target) *Failure {
	switch {
	case to.Address == "":
		return Unusable("the contact's address was erased")
	case to.Kind == Phone:
		return Unusable("Andon cannot make phone calls, so call the contact yourself")
	case to.Kind == Email && s.Mail == nil:
		return Unusable("no mail server is configured; set server and from under control.notices.smtp in andon.yaml, and reload the configuration")
	case to.Kind == Email:
		return nil
	}
	return badURL(to)
}

// Send makes one attempt.
func (s *Sender) Send(ctx context.Context, to Target, m *Message) error {
	if f := s.Cannot(to); f != nil {
		return f
	}
	if to.Kind == Email {
		return s.Mail.send(ctx, to.Address, m)
	}
	_, err := s.SendCard(ctx, to, m.makeCard(to.Kind))
	return err
}
