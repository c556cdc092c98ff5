package notices

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

func (c *Service) contactRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListContacts, c.listContacts),
		core.Handle(ops.GetContact, c.getContact),
		core.Handle(ops.GetContactSecret, c.getContactSecret),
		core.HandleBody(ops.TestContacts, c.testContacts),
	}
}

// verified returns the answers to tests, by contact.
func (c *Service) verified() map[string][]notice.Answer {
	return core.Read(c.Core, func(s *state.State) map[string][]notice.Answer {
		return maps.Clone(s.Notices.Verified)
	})
}

func (c *Service) viewContact(dir *directory, k *plan.Contact, answers []notice.Answer) api.Contact {
	v := api.Contact{Name: k.Name, Audience: dir.audiences[k.Name], Orgs: slicesx.Union(dir.orgs[k.Name])}
	var answered time.Time
	for _, ch := range dir.channels(k.Name) {
		x := api.ContactChannel{Kind: ch.Kind, Address: ch.Address, Exercise: ch.Exercise}
		for _, a := range answers {
			if a.Address == c.outbox.Fingerprint(&ch) {
				x.AnsweredAt = a.At
			}
		}
		answered = timex.Later(answered, x.AnsweredAt)
		if ch.Kind != "phone" {
			x.Trouble = c.trouble(k.Name, &ch)
		}
		v.Channels = append(v.Channels, x)
	}
	last, declared := k.Verified(answered)
	if v.VerifiedAt = last.Time; declared {
		v.VerifiedBy = "plan"
	} else if !last.IsZero() {
		v.VerifiedBy = "answer"
	}
	v.Due = c.Cfg.Now().Sub(answered) > time.Duration(k.TestEvery())
	return v
}

func (c *Service) contacts() (out []api.Contact, dir *directory, err error) {
	if dir, err = c.directory(); err != nil || dir.plan == nil || c.outbox == nil {
		return nil, dir, err
	}
	answers := c.verified()
	for i := range dir.plan.Contacts {
		k := &dir.plan.Contacts[i]
		out = append(out, c.viewContact(dir, k, answers[k.Name]))
	}
	return out, dir, nil
}

func (c *Service) listContacts(cl *core.Call) (api.ContactList, error) {
	all, _, err := c.contacts()
	if err != nil {
		return api.ContactList{}, err
	}
	return api.ContactList{Contacts: all}, nil
}

// contact returns a contact of the plan in force.
func (c *Service) contact(name string) (*directory, *plan.Contact, error) {
	dir, err := c.directory()
	if err := cmp.Or(c.configured(), err); err != nil {
		return nil, nil, err
	}
	if k := dir.contacts[name]; k != nil {
		return dir, k, nil
	}
	p := api.NewProblem("not_found", "The active plan has no contact named "+words.QuoteInput(name)+".")
	names := slices.Sorted(maps.Keys(dir.contacts))
	if p.Allowed = names[:min(len(names), maxListed)]; dir.plan == nil {
		p.Detail, p.Hint = "There are no contacts because no incident response plan has been applied.", "To write a plan, run: "+words.FirstPlan().Command()
	}
	return nil, nil, p.WithNear(name)
}

func (c *Service) getContact(cl *core.Call) (api.Contact, error) {
	dir, k, err := c.contact(cl.R.PathValue("name"))
	if err != nil {
		return api.Contact{}, err
	}
	return c.viewContact(dir, k, c.verified()[k.Name]), nil
}

func (c *Service) getContactSecret(cl *core.Call) (api.ContactSecret, error) {
	_, k, err := c.contact(cl.R.PathValue("name"))
	if err != nil {
		return api.ContactSecret{}, err
	}
	return api.ContactSecret{Contact: k.Name, Secret: c.outbox.Secret(k.Name)}, nil
}

// testContacts sends one notice on every channel of the contacts.
func (c *Service) testContacts(cl *core.Call, b api.ContactTest) (api.Notice, error) {
	all, dir, err := c.contacts()
	if err := cmp.Or(c.configured(), err); err != nil {
		return api.Notice{}, err
	}
	names := slicesx.Union(b.Contacts)
	for _, k := range all {
		if len(b.Contacts) == 0 && k.Due {
			names = append(names, k.Name)
		}
	}
	if len(names) == 0 {
		return api.Notice{}, api.BadField("contacts", "No contact is due for a test notice. Name the contacts that you want to test.")
	}
	for _, name := range names {
		if dir.contacts[name] == nil {
			_, _, err := c.contact(name)
			return api.Notice{}, cmp.Or[error](err, api.NewProblem("plan_changed", "The test notice was not sent because someone applied a new plan at the same time. Try again."))
		}
	}
	d := draftTest(dir, names, b.Channel)
	if len(d.to) == 0 {
		return api.Notice{}, api.BadField("channel",
			"None of these contacts has a "+words.QuoteInput(b.Channel)+" channel. Choose another kind of channel.")
	}
	d.Needs = 1
	d.Agreed = true
	if err := c.publish(cl.R.Context(), cl.Op.ID, []*draft{d}); err != nil {
		return api.Notice{}, err
	}
	return c.showNotice(cl, d.ID)
}

// unverify ends the verification of addresses that are no longer in the plan.
func (c *Service) unverify(ctx context.Context) error {
	dir, err := c.directory()
	if err != nil || dir == c.watch.verified {
		return err
	}
	gone := map[string][]string{}
	for contact, answers := range c.verified() {
		for _, a := range answers {
			if !slices.ContainsFunc(dir.channels(contact), func(ch thread.Channel) bool { return c.outbox.Fingerprint(&ch) == a.Address }) {
				gone[contact] = append(gone[contact], a.Address)
			}
		}
	}
	if len(gone) > 0 {
		if err := c.write(ctx, core.System, &notice.Unverified{Addresses: gone}); err != nil {
			return err
		}
	}
	c.watch.verified = dir
	return nil
}
