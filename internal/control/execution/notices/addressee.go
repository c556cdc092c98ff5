package notices

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/ledger"
)

// addressee is a recipient outside the plan: a customer's contact, or an email address that a notice has named.
type addressee struct {
	notice.Addressee
	email   string
	removed bool   // it was deleted or erased, or a contact of the plan has taken its place
	sealed  []byte // the personal value, until it is in the ledger
}

func (a *addressee) listChannels() []thread.Channel {
	return []thread.Channel{{Kind: channel.Email, Personal: a.Commitment, Address: a.email}}
}

// party returns the addressee as a recipient. It gets updates only if its organization is known.
func (a *addressee) party() thread.Party {
	p := thread.Party{Contact: a.Name(), Audience: notice.Customers}
	if a.Org != "" {
		p.Orgs = []string{a.Org}
		p.Follows = true
	}
	return p
}

// has reports whether the addressee gets notices at an address. org is "" for any organization.
func (a *addressee) has(email, org string) bool {
	return !a.removed && strings.EqualFold(a.email, email) && (org == "" || org == a.Org)
}

func isEmail(name string) bool { return strings.Contains(name, "@") }

// isRemoved reports whether an address outside the plan was erased, or its contact deleted.
func isRemoved(s *state.State, commitment string) bool {
	_, erased := s.Witness.Erased[commitment]
	return erased || s.Notices.Customers.IsDeleted(commitment)
}

// isRemovedChannel reports whether a channel is an address outside the plan that must get no more notices.
func (c *Service) isRemovedChannel(ch *thread.Channel) bool {
	return ch.Personal != "" && core.Read(c.Core, func(s *state.State) bool { return isRemoved(s, ch.Personal) })
}

// readAddress returns the address behind a commitment; "" if it was erased.
func (c *Service) readAddress(commitment string) (string, error) {
	email, _, err := c.Personal(c.Lifetime, commitment)
	if err != nil {
		return "", fmt.Errorf("cannot read the email address of a recipient: %w", err)
	}
	return email, nil
}

func (c *Service) readEmail(a *addressee) (err error) {
	a.email, err = c.readAddress(a.Commitment)
	return err
}

// readAddressees adds the email addresses that notices have named to a topic.
func (c *Service) readAddressees(t *topic, notices ...*notice.Notice) error {
	for _, n := range notices {
		for _, named := range n.Addressees {
			a := &addressee{Addressee: named}
			if err := c.readEmail(a); err != nil {
				return err
			}
			a.removed = a.email == "" || c.isRemovedChannel(&a.listChannels()[0])
			t.addresses = append(t.addresses, a)
		}
	}
	t.knownAddresses = len(t.addresses)
	t.Addressed = len(t.addresses) > 0
	return nil
}

// setCustomers tells a topic which customers' contacts get notices. A contact is left out while the thread
// continues with the same address, which an operator has named directly.
func (t *topic) setCustomers() {
	t.Removed = map[string]bool{}
	var open []*addressee
	for _, h := range t.told.Open() {
		if a := t.findAddressee(h.Contact); a != nil {
			t.Removed[h.Contact] = a.removed
			if t.dir.addressed[h.Contact] == nil {
				open = append(open, a)
			}
		}
	}
	for _, k := range t.dir.customers {
		if !slices.ContainsFunc(open, func(a *addressee) bool { return a.has(k.email, k.Org) }) {
			t.Customers = append(t.Customers, k.party())
		}
	}
}

// findAddressee returns the recipient outside the plan with a name, or nil.
func (t *topic) findAddressee(name string) *addressee {
	if a := t.dir.addressed[name]; a != nil || !notice.IsAddressee(name) {
		return a
	}
	return slicesx.Find(t.addresses, func(a *addressee) bool { return a.Name() == name })
}

// listChannels returns the channels that a recipient has now.
func (t *topic) listChannels(contact string) []thread.Channel {
	if a := t.findAddressee(contact); a != nil {
		return a.listChannels()
	}
	return t.dir.channels(contact)
}

// listOrgs returns the organizations of a recipient.
func (t *topic) listOrgs(p thread.Party) []string {
	if len(p.Orgs) == 0 && thread.IsCaller(p.Audience) {
		return t.dir.orgs[p.Contact]
	}
	return p.Orgs
}

// resolveEmail returns the recipient that an email address stands for. org is "" if the operator has named none.
func (t *topic) resolveEmail(email, org string) (thread.Party, error) {
	if wrong := notice.CheckEmail(email); wrong != "" {
		return thread.Party{}, api.BadField("to", wrong)
	}
	if name := t.dir.findPlanned(email, org); name != "" {
		return thread.Party{Contact: name, Audience: t.dir.audiences[name]}, nil
	}
	known := slicesx.Filter(slices.Concat(t.addresses, t.dir.customers), func(a *addressee) bool { return a.has(email, org) })
	isAffected := func(a *addressee) bool { return a.Org != "" && len(t.About(a.party(), []string{a.Org})) > 0 }
	if affected := slicesx.Find(known, isAffected); affected != nil {
		return affected.party(), nil
	}
	if len(known) > 0 {
		return known[0].party(), nil
	}
	if org == "" {
		org = t.findOrgOfDomain(email)
	}
	t.lastAddress++
	a := &addressee{ID: "address-" + strconv.Itoa(t.lastAddress), Org: org, email: email}
	a.Commitment, a.sealed = ledger.Commit([]byte(email))
	t.addresses = append(t.addresses, a)
	return a.party(), nil
}

// checkOrgIsKnown refuses to file a new address under an organization that is probably misspelled. The notice would
// greet the wrong name, and leave out the customer's restrictions.
func (c *Service) checkOrgIsKnown(t *topic, org string) error {
	isOfOrg := func(a *addressee) bool { return a.Org == org }
	if org == "" || !slices.ContainsFunc(t.addresses[t.knownAddresses:], isOfOrg) {
		return nil
	}
	hasAffected := func(r *thread.Restriction) bool { return r.Hit != nil && r.Hit(org) }
	isOfIssuer := slices.Contains(core.Read(c.Core, (*state.State).ListIssuers).ListOrgs(), org)
	if isOfIssuer || c.KeyIndex().Has(state.KeyOrg, org) || slices.Contains(c.listKnownOrgs(t), org) || slices.ContainsFunc(t.Restrictions, hasAffected) {
		return nil
	}
	says := "Andon does not know the organization " + words.QuoteInput(org) + ", because no API key or contact belongs to it, and the notice's incident and corrections do not name it."
	if near := correction.Nearest(org, t.namedOrgs); near != "" {
		says += " Did you mean " + near + "?"
	}
	return api.BadField("org", says+" If the name is right, first add the address as a contact of that customer.")
}

// listKnownOrgs returns the organizations that a topic or a contact names. The list has duplicates.
func (c *Service) listKnownOrgs(t *topic) []string {
	orgs := slices.Clone(t.namedOrgs)
	for _, a := range slices.Concat(t.dir.customers, t.addresses[:t.knownAddresses]) {
		orgs = append(orgs, a.Org)
	}
	for _, planned := range t.dir.orgs {
		orgs = append(orgs, planned...)
	}
	for _, r := range t.Restrictions {
		orgs = append(orgs, r.Scope.Orgs...)
	}
	c.View(func(s *state.State) {
		if in := s.Book().Incident(t.Thread); in != nil {
			orgs = append(orgs, in.Subject.Orgs...)
		}
	})
	return orgs
}

// findOrgOfDomain returns the organization whose name is an address's domain, if the topic's corrections name it.
func (t *topic) findOrgOfDomain(email string) string {
	return slicesx.Find(t.namedOrgs, func(org string) bool { return notice.DomainNames(email, org) })
}

// attachAddresses makes a draft record those of its recipients that no earlier notice has named.
func (t *topic) attachAddresses(d *draft) {
	for _, a := range t.addresses[t.knownAddresses:] {
		if slices.ContainsFunc(d.to, func(r thread.Recipient) bool { return r.Contact == a.Name() }) {
			d.Addressees = append(d.Addressees, a.Addressee)
			d.addPersonalValue(a.Commitment, a.sealed)
		}
	}
}

// hideEmails returns names without the email addresses, which must not be in the ledger's entries.
func hideEmails(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), isEmail)
}

// warnOfUnknownCustomers says which addresses read nothing about restricted callers, because Andon cannot tell whose they are.
func (t *topic) warnOfUnknownCustomers(d *draft) (warnings []string) {
	for _, r := range d.to {
		a := t.findAddressee(r.Contact)
		if a != nil && a.Org == "" && len(t.namedOrgs) > 0 {
			warnings = append(warnings, "Andon does not know which customer "+a.email+" belongs to, so the notice leaves out the restrictions on "+
				words.Few(t.namedOrgs, maxUntold)+". To include a customer's own restrictions, name its organization.")
		}
	}
	return warnings
}

// checkConfidential refuses a template that would tell someone outside the plan only that a confidential incident exists.
func (t *topic) checkConfidential(d *draft) error {
	i := slices.IndexFunc(d.to, func(r thread.Recipient) bool { return notice.IsAddressee(r.Contact) })
	if !t.Confidential || len(d.Corrections) > 0 || i < 0 {
		return nil
	}
	return api.BadField("text", "Incident "+t.Incident+" is confidential, and Andon knows of no correction that affects "+d.to[i].Channels[0].Address+
		". A template would reveal the incident, so write your own text, or name the recipient's organization.")
}
