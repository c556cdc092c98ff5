package console

import (
	"maps"
	"slices"

	"andon/api"
	"andon/internal/ops"
)

const contactsPath = "/settings/contacts"

func customerContactRoutes() []route {
	return []route{
		{"GET " + contactsPath, withoutResult((*visit).showCustomerContacts)},
		{"POST " + contactsPath, (*visit).createCustomerContact},
		{"POST " + contactsPath + "/{id}/delete", (*visit).deleteCustomerContact},
	}
}

// customerContactsData is the page of the customers' contacts outside the plan.
type customerContactsData struct {
	settingsResult
	searchedRows[api.CustomerContact]
	Org             string   // for a new contact
	Orgs            []string // some organizations that have API keys
	NeedsMailServer bool
	Ask             *whomToAsk
}

func (v *visit) showCustomerContacts(result settingsResult) error {
	list, err := fetch(v, ops.Call(ops.ListCustomerContacts))
	if err != nil {
		return err
	}
	d := &customerContactsData{settingsResult: result, Org: v.r.URL.Query().Get("org"), Ask: v.askUnlessAllowed(ops.CreateCustomerContact.Spec)}
	if result.Is("create") {
		d.Org = result.Kept("create", "org")
	}
	d.Orgs = v.suggestOrgs()
	d.NeedsMailServer = len(list.Contacts) > 0 && list.Contacts[0].NeedsMailServer
	slices.Reverse(list.Contacts)
	describe := func(k api.CustomerContact) string { return k.Org + " " + k.Email + " " + k.ID }
	d.searchedRows = searchRows(v, contactsPath, "Organization or address", list.Contacts, describe)
	return v.show("settings-contacts", "settings", "Customer contacts", d)
}

// suggestOrgs returns names for a field that takes an organization. The field also works without them.
func (v *visit) suggestOrgs() []string {
	const most = 200
	list, _ := fetch(v, ops.Call(ops.ListKeys))
	orgs := map[string]bool{}
	for _, key := range list.Keys {
		if key.RevokedAt.IsZero() {
			orgs[key.Org] = true
		}
	}
	return slices.Sorted(maps.Keys(orgs))[:min(len(orgs), most)]
}

func (v *visit) createCustomerContact() error {
	contact := api.NewCustomerContact{Org: v.trimmedField("org"), Email: v.trimmedField("email")}
	created, err := send(v, ops.Send(ops.CreateCustomerContact, contact))
	if err != nil {
		return v.rejectSettingsForm("create", err, v.showCustomerContacts)
	}
	return v.showCustomerContacts(settingsResult{Done: "Notices for " + created.Org + " now go to " + created.Email + "."})
}

func (v *visit) deleteCustomerContact() error {
	deleted, err := send(v, ops.Call(ops.DeleteCustomerContact, v.r.PathValue("id")))
	if err != nil {
		return v.rejectSettingsForm("delete", err, v.showCustomerContacts)
	}
	return v.showCustomerContacts(settingsResult{Done: "Contact " + deleted.ID + " of " + deleted.Org + " gets no more notices."})
}

// readContactsByOrg returns how an operator knows the contacts of each organization, in the plan and outside it.
// It returns nil if the reader may not see contacts.
func (v *visit) readContactsByOrg() map[string][]string {
	customers, err := fetch(v, ops.Call(ops.ListCustomerContacts))
	if err != nil {
		return nil
	}
	planned, _ := fetch(v, ops.Call(ops.ListContacts)) // It takes the same permission.
	byOrg := map[string][]string{}
	for _, k := range customers.Contacts {
		if k.Email != "" {
			byOrg[k.Org] = append(byOrg[k.Org], k.Email)
		}
	}
	for _, k := range planned.Contacts {
		for _, org := range k.Orgs {
			byOrg[org] = append(byOrg[org], k.Name)
		}
	}
	return byOrg
}
