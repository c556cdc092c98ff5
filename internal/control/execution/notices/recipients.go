package notices

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
	"andon/plan"
)

// addressees are the recipients of a notice.
type addressees struct {
	parties []thread.Party
	public  bool
}

// resolveRecipients returns whom names mean. Without names these are all who were told, except outside audiences.
// org is the customer of the email addresses among the names, or "".
func (c *Service) resolveRecipients(t *topic, names []string, org string) (to addressees, err error) {
	var parties []thread.Party
	for _, name := range names {
		named, err := t.resolveName(name, org)
		if err != nil {
			return to, err
		}
		parties = append(parties, named...)
		_, isContact := t.contactsNamed(name)
		to.public = to.public || name == notice.Public && !isContact
	}
	for _, h := range t.told.Open() {
		if len(names) == 0 && !notice.Outside(h.Audience) {
			parties = append(parties, h.Party)
		}
	}
	to.parties = t.placeInThreads(parties)
	if len(to.parties) == 0 && !to.public {
		return to, c.explainNoRecipients(t)
	}
	return to, nil
}

// resolveName returns whom the name of a contact or an audience, or an email address, stands for.
func (t *topic) resolveName(name, org string) ([]thread.Party, error) {
	if contacts, known := t.contactsNamed(name); known {
		return slicesx.Map(contacts, func(contact string) thread.Party {
			return thread.Party{Contact: contact, Audience: t.dir.audiences[contact]}
		}), nil
	}
	if slices.Contains(notice.Addressable, name) {
		return t.audience(name), nil
	}
	if k := slicesx.Find(t.dir.customers, func(k *addressee) bool { return k.ID == name || k.Name() == name }); k != nil {
		name, org = k.email, k.Org // The thread may have begun with the address alone.
	}
	if !isEmail(name) {
		return nil, t.unknownName(name)
	}
	p, err := t.resolveEmail(strings.TrimSpace(name), org)
	return []thread.Party{p}, err
}

// placeInThreads returns each recipient once for each thread that it has open, or else once for the topic's own.
func (t *topic) placeInThreads(parties []thread.Party) (placed []thread.Party) {
	open := map[string][]string{}
	for _, h := range t.told.Open() {
		open[h.Contact] = append(open[h.Contact], h.Thread)
	}
	seen := map[string]bool{"": true}
	for _, p := range parties {
		a := t.findAddressee(p.Contact)
		if seen[p.Contact] || a != nil && a.removed {
			continue
		}
		seen[p.Contact] = true
		if a != nil {
			p = a.party()
		}
		threads := open[p.Contact]
		if len(threads) == 0 {
			threads = []string{t.Thread}
		}
		for _, name := range threads {
			p.Thread = name
			placed = append(placed, p)
		}
	}
	return placed
}

// findOrgWithoutContact returns a customer that a topic's corrections name or affect and that has no contact, or "".
func (c *Service) findOrgWithoutContact(t *topic) string {
	orgs := t.namedOrgs
	if untold := c.records.untold(t.dir, thread.IDs(t.Restrictions), nil); untold != nil {
		orgs = slices.Concat(orgs, untold.Names)
	}
	return slicesx.Find(orgs, func(org string) bool {
		return org != "" && !order.ReservedOrg(org) && len(t.dir.listContactsOf(org)) == 0
	})
}

func (c *Service) explainNoRecipients(t *topic) error {
	p := api.NewProblem("invalid_field", "The notice has no recipients. Name an email address, a contact, or an audience that has contacts.")
	p.Field = "to"
	org := cmp.Or(c.findOrgWithoutContact(t), "NAME")
	p.Hint = "The customers audience includes only contacts whose organization is affected. To add one: " +
		words.Command("callers", "contacts", "create", "--org", org, "--email", "ADDRESS")
	if slices.ContainsFunc(t.Restrictions, func(r *thread.Restriction) bool { return r.Unapplied && !r.Ended }) {
		p.Hint = "A correction affects nobody while no gateway applies it, as in observe mode. To see why none does: andon status"
	}
	return p
}

// contactsNamed returns the contacts that the name of a contact, a dependant or a partner means.
func (t *topic) contactsNamed(name string) (contacts []string, known bool) {
	if t.dir.contacts[name] != nil {
		return []string{name}, true
	}
	if d := t.Plan.Dependant(name); d != nil {
		return d.Contacts, true
	}
	if p := t.Plan.Partner(name); p != nil {
		return p.Contacts, true
	}
	return nil, false
}

func (t *topic) unknownName(name string) error {
	customers := slicesx.Map(t.dir.customers, func(k *addressee) string { return k.ID })
	names := slices.Concat(customers, slices.Sorted(maps.Keys(t.dir.contacts)), notice.Addressable)
	p := api.NewProblem("invalid_field", words.QuoteInput(name)+" is not an email address or an audience, and no contact, dependent system or partner has that name.")
	if near := plan.Near(name, names); near != "" {
		p.Detail += " Did you mean " + words.QuoteInput(near) + "?"
	}
	p.Field = "to"
	p.Allowed = names[max(0, len(names)-maxListed):]
	p.Hint = "andon callers contacts list"
	if len(t.dir.contacts) > 0 {
		p.Hint = "andon plan contacts list"
	}
	return p
}

// audience returns the members of an audience: those who were told, and those whom the restrictions
// affect. Without active restrictions to choose by, and before any message, these are all its contacts.
func (t *topic) audience(name string) (out []thread.Party) {
	for _, h := range t.told.Open() {
		if h.Audience == name {
			out = append(out, h.Party)
		}
	}
	if t.Thread != "" && !notice.Outside(name) && (len(t.Restrictions) > 0 || name == notice.Staff) {
		out = append(out, t.Affected(name)...)
		if len(out) == 0 { // Every restriction has ended, so the audience is those who were told earlier.
			for _, key := range slices.SortedFunc(maps.Keys(t.told), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
				if h := t.told[key]; h.Audience == name {
					out = append(out, thread.Party{Contact: h.Contact, Audience: name})
				}
			}
		}
		return out
	}
	for _, contact := range slices.Sorted(maps.Keys(t.dir.contacts)) {
		if t.dir.audiences[contact] == name {
			out = append(out, thread.Party{Contact: contact, Audience: name, Orgs: t.dir.orgs[contact], Follows: name == notice.Customers})
		}
	}
	if name == notice.Customers {
		out = append(out, t.Customers...)
	}
	return out
}

// listReaders returns the parties of a notice, including the status page.
func (t *topic) listReaders(to addressees) []thread.Party {
	readers := slices.Clone(to.parties)
	if to.public {
		readers = append(readers, thread.Party{Audience: notice.Public, Thread: t.Thread})
	}
	return readers
}

// listRestrictionsFor returns the active restrictions that any of the readers hears of, or else the ended ones.
func (t *topic) listRestrictionsFor(readers []thread.Party) []*thread.Restriction {
	heard := map[*thread.Restriction]bool{}
	anyActive := false
	for _, p := range readers {
		for _, r := range t.About(p, t.listOrgs(p)) {
			heard[r] = true
			anyActive = anyActive || !r.Ended
		}
	}
	return slicesx.Filter(t.Restrictions, func(r *thread.Restriction) bool { return heard[r] && !(anyActive && r.Ended) })
}

// splitByRestrictions groups recipients that hear of the same restrictions and models.
func (t *topic) splitByRestrictions(to addressees) (groups []addressees) {
	places := map[string]int{}
	for _, p := range t.listReaders(to) {
		reader := p
		reader.Orgs = t.listOrgs(p)
		key := thread.DescribeNames(t.Narrow(t.About(p, reader.Orgs), t.told, reader))
		i, known := places[key]
		if !known {
			i = len(groups)
			places[key] = i
			groups = append(groups, addressees{})
		}
		if p.Audience == notice.Public && p.Contact == "" {
			groups[i].public = true
		} else {
			groups[i].parties = append(groups[i].parties, p)
		}
	}
	return groups
}
