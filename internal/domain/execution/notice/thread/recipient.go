// Package thread decides what each contact has to be told about an incident, and in which words. A
// thread is all that one contact hears about it: a first message, updates, and a last one. The
// package does no I/O and reads no clock.
//
// It guarantees:
//
//   - A contact that got a message gets a last one when the restrictions that affect it have ended,
//     whatever the plan says by then. Only a customer whom a stage has fully restored gets it before.
//   - Staff hear when a restoration begins, is set back or ends, but not of each stage.
//   - A customer gets an update only if the outcome of its requests, or the announced end, has changed.
//   - A message that is due describes only the restrictions that affect its recipients. It names no
//     caller, no pattern of a filter, and no reason except the public one.
//   - A message to anyone but staff names only the models that its readers use. If these are not known, it names
//     those that the plan offers outside the organization. So does a message to staff about a need-to-know incident.
package thread

import (
	"slices"
	"strings"

	"andon/internal/domain/execution/notice"
	"andon/plan"
)

// Recipient is a contact in the list of a notice's recipients.
type Recipient struct {
	Party
	Channels []Channel `json:"channels"`
}

// Party is a contact, and why it is told.
type Party struct {
	Contact  string   `json:"contact"`
	Audience string   `json:"audience"`
	Thread   string   `json:"thread,omitempty"` // it keeps its name when its incident is merged into another
	Orgs     []string `json:"orgs,omitempty"`   // none: every restriction of the thread concerns it
	Models   []string `json:"models,omitempty"` // that it uses; none: all
	Follows  bool     `json:"follows,omitzero"` // it gets updates without an operator naming it
}

// Greeting returns the name by which a notice greets the party.
func (p *Party) Greeting() string {
	switch {
	case !notice.IsAddressee(p.Contact):
		return p.Contact
	case len(p.Orgs) > 0:
		return p.Orgs[0]
	}
	return "there"
}

// IsCaller reports whether an audience reads about its own requests.
func IsCaller(audience string) bool {
	return audience == notice.Customers || audience == notice.Dependants
}

// Channel is an address in a version of the plan, or that of a notice.Addressee. The address itself is
// personal data, so it is stored only as a personal value, which can be erased.
type Channel struct {
	Kind     string `json:"kind"`
	Plan     int    `json:"plan"`
	Index    int    `json:"index,omitzero"`     // among the contact's channels in that version
	Personal string `json:"personal,omitempty"` // the commitment to an address outside the plan
	Secret   string `json:"secret,omitempty"`
	Exercise bool   `json:"exercise,omitzero"`
	Standby  bool   `json:"standby,omitzero"` // it is used if those before it do not accept the message
	Earlier  bool   `json:"earlier,omitzero"` // it got an earlier message of the thread
	Address  string `json:"-"`
}

// Sendable reports whether Andon can send on the channel. People use the others.
func (c *Channel) Sendable() bool {
	return c.Kind != "phone" && (c.Kind != "chat" || c.Secret != "" || strings.Contains(c.Address, "://"))
}

// Same reports whether both channels lead to the same receiver.
func (c *Channel) Same(o *Channel) bool {
	return c.Kind == o.Kind && c.Address == o.Address && (c.Kind == "webhook" || c.Secret == o.Secret)
}

// ChannelsOf returns all channels of a contact, which may be nil, in a version of the plan.
func ChannelsOf(contact *plan.Contact, version int) (out []Channel) {
	if contact == nil {
		return nil
	}
	for i, c := range contact.Channels {
		out = append(out, Channel{Kind: c.Kind, Plan: version, Index: i, Secret: c.Secret, Exercise: c.Exercise, Address: c.Address})
	}
	return out
}

// Route returns the channels for a message, given those that the contact has now and those that
// got earlier messages of the thread. The earlier ones and the first current one get it at once. In
// an exercise, all channels that are marked for it do.
//
// If there is none to send on, it returns one that shows why: its delivery fails, or is held.
func Route(now, earlier []Channel, exercise bool) (out []Channel) {
	for _, c := range now {
		if c.Sendable() && (c.Exercise || !exercise) {
			c.Standby = len(out) > 0 && !exercise
			out = append(out, c)
		}
	}
	for _, c := range earlier {
		i := slices.IndexFunc(out, func(o Channel) bool { return o.Same(&c) })
		if i < 0 {
			i, out = len(out), append(out, c)
		}
		out[i].Standby, out[i].Earlier = false, true
	}
	if len(out) == 0 && len(now) > 0 {
		return []Channel{now[max(0, slices.IndexFunc(now, func(c Channel) bool { return c.Sendable() }))]}
	}
	return out
}
