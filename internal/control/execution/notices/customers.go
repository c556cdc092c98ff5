package notices

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/ledger"
	"andon/order"
)

func (c *Service) customerRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.CreateCustomerContact, c.createCustomerContact),
		core.Handle(ops.ListCustomerContacts, c.listCustomerContacts),
		core.Handle(ops.GetCustomerContact, c.getCustomerContact),
		core.Handle(ops.DeleteCustomerContact, c.deleteCustomerContact),
	}
}

func checkOrg(org string) error {
	switch {
	case org == "":
		return api.BadField("org", "Specify the organization that the address belongs to, as its API keys name it.")
	case order.ReservedOrg(org):
		return api.BadField("org", "The organization name "+org+" is reserved for Andon's own test requests.")
	}
	return api.CheckLine("org", org, notice.MaxOrg)
}

// checkRoom returns an error if a new contact would repeat another, or exceed a limit.
func (d *directory) checkRoom(b api.NewCustomerContact) error {
	if name := d.findPlanned(b.Email, b.Org); name != "" {
		return api.BadField("email", "The plan already has this address, as the contact "+name+". Change that contact in the plan instead.")
	}
	ofOrg := slicesx.Filter(d.customers, func(a *addressee) bool { return a.Org == b.Org })
	if same := slicesx.Find(ofOrg, func(a *addressee) bool { return a.has(b.Email, b.Org) }); same != nil {
		return api.BadField("email", "This address is already the contact "+same.ID+" of "+b.Org+".")
	}
	if len(ofOrg) >= notice.MaxContactsPerOrg {
		return api.BadField("org", fmt.Sprintf("An organization can have at most %d contacts. Delete one, or use a mailing list.", notice.MaxContactsPerOrg))
	}
	if len(d.customers) >= notice.MaxCustomerContacts {
		return api.BadField("org", "Andon keeps at most "+words.Number(notice.MaxCustomerContacts)+" customer contacts. Delete those that you no longer need.")
	}
	return nil
}

func (c *Service) createCustomerContact(cl *core.Call, b api.NewCustomerContact) (api.CustomerContact, error) {
	b.Email = strings.TrimSpace(b.Email)
	if err := cmp.Or(c.configured(), checkOrg(b.Org)); err != nil {
		return api.CustomerContact{}, err
	}
	if wrong := notice.CheckEmail(b.Email); wrong != "" {
		return api.CustomerContact{}, api.BadField("email", wrong)
	}
	id, err := c.addContact(cl, b)
	if err != nil {
		return api.CustomerContact{}, err
	}
	return c.showCustomerContact(id)
}

func (c *Service) addContact(cl *core.Call, b api.NewCustomerContact) (id string, err error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	dir, err := c.directory()
	if err != nil {
		return "", err
	}
	if err := dir.checkRoom(b); err != nil {
		return "", err
	}
	commitment, sealed := ledger.Commit([]byte(b.Email))
	_, err = c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		id = s.Notices.Customers.NextID()
		added := &notice.ContactAdded{ID: id, Org: b.Org, Commitment: commitment}
		body := core.Private{Body: added, Values: map[string][]byte{commitment: sealed}}
		return []core.Draft{{Kind: added.Type(), Body: body}}, nil
	})
	return id, err
}

func (c *Service) describeCustomerContact(s *state.State, k *notice.CustomerContact) api.CustomerContact {
	v := api.CustomerContact{
		ID:              k.ID,
		Name:            k.Name(),
		Org:             k.Org,
		CreatedAt:       k.CreatedAt,
		CreatedBy:       s.NameOf(k.CreatedBy),
		DeletedAt:       k.DeletedAt,
		NeedsMailServer: c.sender.Load().Mail == nil,
	}
	if _, erased := s.Witness.Erased[k.Commitment]; !erased {
		v.Personal = k.Commitment
	}
	return v
}

func (c *Service) showCustomerContact(id string) (api.CustomerContact, error) {
	v, err := core.ReadPair(c.Core, func(s *state.State) (api.CustomerContact, error) {
		if k := s.Notices.Customers.Get(id); k != nil {
			return c.describeCustomerContact(s, k), nil
		}
		p := api.NewProblem("not_found", "There is no customer contact with the ID "+words.QuoteInput(id)+".")
		p.Hint = "andon callers contacts list"
		return api.CustomerContact{}, p
	})
	if err == nil && v.Personal != "" {
		v.Email, err = c.readAddress(v.Personal)
	}
	return v, err
}

func (c *Service) getCustomerContact(cl *core.Call) (api.CustomerContact, error) {
	return c.showCustomerContact(cl.R.PathValue("id"))
}

func (c *Service) listCustomerContacts(cl *core.Call) (api.CustomerContactList, error) {
	org := cl.Query().Get("org")
	var list api.CustomerContactList
	c.View(func(s *state.State) {
		for _, k := range s.Notices.Customers.All() {
			if k.DeletedAt.IsZero() && (org == "" || org == k.Org) {
				list.Contacts = append(list.Contacts, c.describeCustomerContact(s, k))
			}
		}
	})
	dir, err := c.directory() // It is at least as new as the list.
	if err != nil {
		return api.CustomerContactList{}, err
	}
	for i, k := range list.Contacts {
		list.Contacts[i].Email = dir.addressed[k.Name].email
	}
	return list, nil
}

func (c *Service) deleteCustomerContact(cl *core.Call) (api.CustomerContact, error) {
	v, err := c.getCustomerContact(cl)
	if err != nil {
		return api.CustomerContact{}, err
	}
	if err := c.write(cl.R.Context(), cl.Op.ID, &notice.ContactDeleted{ID: v.ID}); err != nil {
		return api.CustomerContact{}, err
	}
	return c.showCustomerContact(v.ID)
}
