package api

import (
	"cmp"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
)

// NewNotice is a message that an operator sends.
type NewNotice struct {
	To           []string            `json:"to,omitempty"`                            // contacts, email addresses (at most 20), dependants or partners of the plan, or the audiences staff, dependants, customers, partners, peers, public, authorities; default: all who were told of the incident
	Org          string              `json:"org,omitempty"`                           // the customer whose email addresses are in to; default: an affected organization whose name is the address's domain
	Text         string              `json:"text,omitempty"`                          // {you} and {page} are replaced for each recipient; default: the template of the audience
	Subject      string              `json:"subject,omitempty"`                       // default: that of the template, or the beginning of the text
	Incident     string              `json:"incident,omitempty"`                      // id of an incident, or of a correction
	Kind         string              `json:"kind,omitempty" enum:"first,update,last"` // default: first, or update if all recipients were told before. After last they get no further message
	PublicReason string              `json:"public_reason,omitempty"`                 // the reason that the template gives, at most 500 bytes; default: the public reasons of the corrections
	NextUpdateIn correction.Duration `json:"next_update_in,omitzero"`                 // promises another message within this time, 1m to 30d
	Redact       []string            `json:"redact,omitempty"`                        // fields of the template that are left out, such as Reason
	Hold         bool                `json:"hold,omitzero"`                           // write it without releasing it
	Digest       string              `json:"digest,omitempty"`                        // of a preview: the notice is refused if its text or recipients have changed since
	Replaces     string              `json:"replaces,omitempty"`                      // ID of a draft, which is withdrawn; the notice takes its recipients, incident and kind
}

// NoticePreview is a notice before it is sent.
type NoticePreview struct {
	Kind       string           `json:"kind"`
	Audience   string           `json:"audience"` // the strictest among its recipients
	Public     bool             `json:"public,omitzero"`
	Exercise   bool             `json:"exercise,omitzero"`
	Subject    string           `json:"subject"`
	Text       string           `json:"text"`       // as the first recipient reads it
	Recipients int              `json:"recipients"` // number of contacts
	ByAudience map[string]int   `json:"by_audience"`
	Contacts   []string         `json:"contacts"`            // the first 50
	Untold     *UntoldOrgs      `json:"untold,omitempty"`    // affected orgs that have no contact
	Trouble    []NoticeDelivery `json:"trouble,omitempty"`   // the first 50 channels that failed last time, or that Andon cannot send to
	Needs      int              `json:"needs"`               // operators who have to agree, including you
	Questions  []string         `json:"questions,omitempty"` // to answer before you release it
	Digest     string           `json:"digest"`

	AudienceGap string `json:"audience_gap,omitempty"` // why affected customers may be missing from the recipients and from untold

	Addresses       map[string]string `json:"addresses,omitempty"` // by contact: the email addresses of those outside the plan
	Warnings        []string          `json:"warnings,omitempty"`
	NeedsMailServer bool              `json:"needs_mail_server,omitzero"` // an email would wait, because no mail server is configured
	Others          []NoticePreview   `json:"others,omitempty"`           // further notices, for recipients whom other restrictions affect
}

// UntoldOrgs are orgs that a correction affects and that have no contact.
type UntoldOrgs struct {
	Count int      `json:"count"`
	Names []string `json:"names"` // the 20 most affected
	Share float64  `json:"share"` // their affected requests, as a part of all recorded ones
}

// Notice is a message and its delivery.
type Notice struct {
	ID       string `json:"id"`
	State    string `json:"state" enum:"held,queued,sent,answered,failed,withdrawn"` // failed: at least one contact was not reached
	Kind     string `json:"kind" enum:"first,update,last,test"`
	Audience string `json:"audience"`
	Public   bool   `json:"public,omitzero"`
	Exercise bool   `json:"exercise,omitzero"`
	Incident string `json:"incident,omitempty"`
	Thread   string `json:"thread,omitempty"`

	Subject     string    `json:"subject"`
	Text        string    `json:"text"` // as the first recipient reads it
	Corrections []string  `json:"corrections,omitempty"`
	NextUpdate  time.Time `json:"next_update,omitzero"`
	Run         string    `json:"run,omitempty"` // of the playbook that wrote it

	DraftSubject string `json:"draft_subject,omitempty"` // of a draft: the subject with its placeholders, for editing
	DraftText    string `json:"draft_text,omitempty"`    // of a draft: the text with its placeholders {you} and {page}, for editing

	// Personal is the commitment to a subject and text that an operator typed, for POST /personal/{commitment}/erase.
	Personal string `json:"personal,omitempty"`
	Erased   bool   `json:"erased,omitzero"` // the subject and the text were erased, and only say so

	WrittenAt  time.Time `json:"written_at"`
	WrittenBy  string    `json:"written_by"`
	ReleasedAt time.Time `json:"released_at,omitzero"`
	ReleasedBy []string  `json:"released_by,omitempty"`
	Needs      int       `json:"needs,omitzero"`      // further operators who have to release it
	YourWord   string    `json:"your_word,omitempty"` // why you cannot release it, while it is held
	ReleaseAt  time.Time `json:"release_at,omitzero"` // when it is released without them
	Questions  []string  `json:"questions,omitempty"` // to answer before you release it
	Withdrawn  string    `json:"withdrawn,omitempty"` // the reason

	Recipients int              `json:"recipients"` // number of contacts
	Totals     notice.Totals    `json:"totals"`
	Untold     *UntoldOrgs      `json:"untold,omitempty"` // unless it was withdrawn: affected orgs that have no contact
	Deliveries []NoticeDelivery `json:"deliveries"`       // in a list of notices, the first 20

	AudienceGap string `json:"audience_gap,omitempty"` // for a draft, and in the response that sends it: why affected customers may be missing from the recipients and from untold

	NeedsMailServer bool `json:"needs_mail_server,omitzero"` // an email waits, because no mail server is configured

	Warnings []string `json:"warnings,omitempty"` // only in the response that creates the notice
	Others   []string `json:"others,omitempty"`   // only in that response: the IDs of further notices, for recipients whom other restrictions affect
}

// NoticeDelivery is the state of a notice on one channel of a contact.
type NoticeDelivery struct {
	Contact  string    `json:"contact"`
	Audience string    `json:"audience"`
	Channel  string    `json:"channel" enum:"email,phone,webhook,chat,pagerduty"`
	State    string    `json:"state" enum:"held,queued,sent,answered,failed"`
	Cause    string    `json:"cause,omitempty"` // why it failed, is still queued, or may fail
	At       time.Time `json:"at,omitzero"`     // since when it has this state
	Tries    int       `json:"tries,omitzero"`  // failed attempts
	Next     time.Time `json:"next,omitzero"`   // the next attempt
	Phone    string    `json:"phone,omitempty"` // of the contact, unless it has answered

	Address  string `json:"address,omitempty"`  // the email address of a recipient outside the plan, unless it was erased
	Personal string `json:"personal,omitempty"` // the commitment to that address, for POST /personal/{commitment}/erase
}

// Recipient returns the name by which an operator knows the recipient.
func (d NoticeDelivery) Recipient() string { return cmp.Or(d.Address, d.Contact) }

// ListRecipients returns the names by which an operator knows the first 50 recipients.
func (p NoticePreview) ListRecipients() (names []string) {
	for _, contact := range p.Contacts {
		names = append(names, cmp.Or(p.Addresses[contact], contact))
	}
	return names
}

// NoticeList holds notices, the newest first.
type NoticeList struct {
	Notices []Notice `json:"notices"`
	Next    string   `json:"next,omitempty"`   // there are more: send this value as after
	Paused  string   `json:"paused,omitempty"` // why nothing is sent
}

// Unanswered is a contact that has not acknowledged its latest notice.
type Unanswered struct {
	NoticeDelivery
	Notice   string    `json:"notice"`
	Incident string    `json:"incident,omitempty"`
	Since    time.Time `json:"since"`         // when the notice was released
	Call     bool      `json:"call,omitzero"` // it has failed on every channel, or was not accepted within ten minutes
}

// UnansweredList holds the contacts that have not answered, those to call first.
type UnansweredList struct {
	Contacts []Unanswered `json:"contacts"`         // the first 500
	More     int          `json:"more,omitzero"`    // number of the others
	Overdue  []Notice     `json:"overdue"`          // notices whose promised update is overdue
	Paused   string       `json:"paused,omitempty"` // why nothing is sent
	Urgent   []ToldRow    `json:"urgent,omitempty"` // restricted safety-critical systems that no notice has reached
}

// NoticeAnswer records that a contact has acknowledged a notice in another way, such as by phone.
type NoticeAnswer struct {
	Contact string `json:"contact"`
	Note    string `json:"note,omitempty"`
}

// NoticeWithdrawal ends a notice that is held.
type NoticeWithdrawal struct {
	Reason string `json:"reason"`
}

// NoticeResumption lets a restored installation send notices again.
type NoticeResumption struct {
	Reason string `json:"reason"`
	Resend bool   `json:"resend,omitzero"` // also send what was queued in the backup, although recipients may have it
}

// Bounce is a mail that a mail server has returned.
type Bounce struct {
	Mail string `json:"mail"` // the delivery status notification (RFC 3464), with its headers
}

// Contact is a contact of the plan, and what is known of its channels.
type Contact struct {
	Name       string           `json:"name"`
	Audience   string           `json:"audience"`
	Orgs       []string         `json:"orgs,omitempty"`
	VerifiedAt time.Time        `json:"verified_at,omitzero"`                     // when it last answered a test, unless verified_by is plan
	VerifiedBy string           `json:"verified_by,omitempty" enum:"answer,plan"` // plan: it never answered, and the date is only declared in the plan
	Due        bool             `json:"due,omitzero"`                             // it has to be tested
	Channels   []ContactChannel `json:"channels"`
}

// ContactChannel is one address of a contact.
type ContactChannel struct {
	Kind       string    `json:"kind"`
	Address    string    `json:"address,omitempty"`
	Exercise   bool      `json:"exercise,omitzero"`
	AnsweredAt time.Time `json:"answered_at,omitzero"` // when a test was last answered on it
	Trouble    string    `json:"trouble,omitempty"`    // why it failed last time, or why Andon cannot send to it
}

// ContactList holds the contacts of the plan in force.
type ContactList struct {
	Contacts []Contact `json:"contacts"`
}

// ContactTest says which contacts get a test message.
type ContactTest struct {
	Contacts []string `json:"contacts,omitempty"` // default: all that are due
	Channel  string   `json:"channel,omitempty"`  // only channels of this kind
}

// ContactSecret is the secret that signs a contact's webhooks, unless the channel names another.
type ContactSecret struct {
	Contact string `json:"contact"`
	Secret  string `json:"secret"`
}

// NewCustomerContact is an email address at which a customer gets notices. It needs no plan.
type NewCustomerContact struct {
	Org   string `json:"org"`   // at most 256 bytes; an organization can have 20 contacts
	Email string `json:"email"` // one address without a name; at most 254 bytes
}

// CustomerContact is a customer's contact outside the plan.
type CustomerContact struct {
	ID        string    `json:"id"`   // such as cc-1
	Name      string    `json:"name"` // among the recipients of a notice
	Org       string    `json:"org"`
	Email     string    `json:"email,omitempty"`    // missing if it was erased
	Personal  string    `json:"personal,omitempty"` // the commitment to the address, for POST /personal/{commitment}/erase
	CreatedAt time.Time `json:"created_at"`
	CreatedBy string    `json:"created_by"`
	DeletedAt time.Time `json:"deleted_at,omitzero"`

	NeedsMailServer bool `json:"needs_mail_server,omitzero"` // emails would wait, because no mail server is configured
}

// CustomerContactList holds the customers' contacts outside the plan, oldest first.
type CustomerContactList struct {
	Contacts []CustomerContact `json:"contacts"`
}

// UntoldCustomer is a customer whom an incident's corrections restrict, and who has had no notice.
type UntoldCustomer struct {
	Org string   `json:"org"`
	To  []string `json:"to,omitempty"` // its contacts, or else the address in a public report that came from its domain
}
