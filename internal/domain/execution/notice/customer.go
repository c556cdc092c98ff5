package notice

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// Limits of the contacts outside the plan.
const (
	MaxCustomerContacts = 10_000
	MaxContactsPerOrg   = 20
	MaxAddresses        = 20  // that one notice names
	MaxEmail            = 254 // bytes, as in RFC 5321
	MaxOrg              = 256 // bytes, as for an API key
)

// Addressee is an email address outside the plan. The address itself is a personal value.
type Addressee struct {
	ID         string `json:"id"`            // cc-1 for a customer's contact, or address-1 if only a notice names it
	Org        string `json:"org,omitempty"` // "": it is not known whose address this is
	Commitment string `json:"commitment"`
}

// Name returns the addressee's name among the recipients of a notice. Names in a plan cannot contain a slash.
func (a Addressee) Name() string { return cmp.Or(a.Org, "email") + "/" + a.ID }

// IsAddressee reports whether a recipient's name is that of an Addressee.
func IsAddressee(name string) bool { return strings.Contains(name, "/") }

// emailAddress allows nothing that needs quoting in a mail header or an SMTP command.
var emailAddress = regexp.MustCompile(`^[\w!#$%&'*+/=?^{|}~-]+(\.[\w!#$%&'*+/=?^{|}~-]+)*@([a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?\.)+[a-zA-Z][a-zA-Z0-9-]*[a-zA-Z0-9]$`)

// AnyAddress stands in a suggested command for an email address that the operator must fill in.
const AnyAddress = "ADDRESS"

// CheckEmail returns a sentence that says what is wrong with an email address, or "" if it is valid.
func CheckEmail(address string) string {
	const maxMailbox = 64
	switch {
	case len(address) > MaxEmail:
		return fmt.Sprintf("The email address has %d bytes, but the limit is %d.", len(address), MaxEmail)
	case !emailAddress.MatchString(address) || strings.Index(address, "@") > maxMailbox:
		return words.QuoteInput(address) + " is not a valid email address. Write one address in ASCII and without a name, such as desk@acme.example."
	}
	return ""
}

// DomainNames reports whether an address is at a domain with an organization's name, as desk@acme.example and
// desk@acme.co.uk are for acme.
func DomainNames(address, org string) bool {
	_, domain, _ := strings.Cut(address, "@")
	labels := strings.Split(domain, ".")
	underCountry := len(labels) == 3 && len(labels[2]) == 2 && slices.Contains([]string{"co", "com", "org", "ac"}, labels[1])
	return (len(labels) == 2 || underCountry) && strings.EqualFold(labels[0], org)
}

// CustomerContact is the contact of a customer that an operator has added outside the plan.
type CustomerContact struct {
	Addressee
	CreatedAt time.Time
	CreatedBy string
	DeletedAt time.Time // zero: it is in use
}

// CustomerBook has the contacts outside the plan. The zero value is empty.
type CustomerBook struct {
	Changes   int // rises whenever a contact is added or deleted
	Addresses int // that notices have named directly

	list    []*CustomerContact
	byID    map[string]*CustomerContact
	deleted map[string]bool // by commitment
	numbers incident.Numbering
}

// All returns the contacts, including deleted ones, oldest first.
func (c *CustomerBook) All() []*CustomerContact { return c.list }

// Get returns a contact, or nil.
func (c *CustomerBook) Get(id string) *CustomerContact { return c.byID[id] }

// IsDeleted reports whether a commitment is to the address of a deleted contact.
func (c *CustomerBook) IsDeleted(commitment string) bool { return c.deleted[commitment] }

// NextID returns the ID of the next contact.
func (c *CustomerBook) NextID() string { return "cc-" + strconv.Itoa(c.numbers.Number(len(c.list)+1)) }

// ContactAdded adds a customer's contact.
type ContactAdded struct {
	Addressee
}

// ContactDeleted ends all notices to a customer's contact.
type ContactDeleted struct {
	ID string `json:"id"`
}

func (*ContactAdded) Type() string   { return "notice.contact_added" }
func (*ContactDeleted) Type() string { return "notice.contact_deleted" }

func (e *ContactAdded) Says() string   { return "contact " + e.ID + " was added for " + e.Org }
func (e *ContactDeleted) Says() string { return "contact " + e.ID + " was deleted" }

func (e *ContactAdded) fold(b *Book, m incident.Meta) (func(), error) {
	c := &b.Customers
	if e.ID == "" || c.byID[e.ID] != nil {
		return nil, wrong("id", words.QuoteInput(e.ID)+" cannot be the ID of a new contact, because it is empty or already in use.")
	}
	return func() {
		if c.byID == nil {
			c.byID = map[string]*CustomerContact{}
		}
		contact := &CustomerContact{Addressee: e.Addressee, CreatedAt: m.At, CreatedBy: m.Actor}
		c.list = append(c.list, contact)
		c.byID[e.ID] = contact
		c.Changes++
	}, nil
}

func (e *ContactDeleted) fold(b *Book, m incident.Meta) (func(), error) {
	c := &b.Customers
	contact := c.byID[e.ID]
	if contact == nil || !contact.DeletedAt.IsZero() {
		return nil, notNow("Contact %s has already been deleted.", e.ID)
	}
	return func() {
		if c.deleted == nil {
			c.deleted = map[string]bool{}
		}
		contact.DeletedAt = m.At
		c.deleted[contact.Commitment] = true
		c.Changes++
	}, nil
}
