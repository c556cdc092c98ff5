package console

import (
	"net/url"

	"andon/api"
)

// channelsData is the page of alert endpoints and contacts.
type channelsData struct {
	settingsResult
	searchedRows[api.Contact]
	Endpoints []api.AlertEndpoint
	Ask       *whomToAsk
}

func (v *visit) showChannels(result settingsResult) error {
	alerts, err := get[api.AlertList](v, "/alerts")
	if err != nil {
		return err
	}
	contacts, err := get[api.ContactList](v, "/contacts")
	if err != nil {
		return err
	}
	d := &channelsData{settingsResult: result, Endpoints: alerts.Alerts, Ask: v.whoMayInstead("responder", "commander")}
	d.searchedRows = searchRows(v, "/settings/channels", "Contact", contacts.Contacts, func(c api.Contact) string { return c.Name })
	return v.show("settings-channels", "settings", "Notification channels", d)
}

// testChannel sends a test alert to an endpoint, or a test notice to a contact.
func (v *visit) testChannel() error {
	if contact := v.r.PostFormValue("contact"); contact != "" {
		notice, err := post[api.Notice](v, "/contact-tests", api.ContactTest{Contacts: []string{contact}})
		if err != nil {
			return v.rejectSettingsForm("test", err, v.showChannels)
		}
		return v.goTo("/notices/" + notice.ID) // shows the delivery on each channel
	}
	test, err := post[api.AlertTest](v, "/alerts/"+url.PathEscape(v.r.PostFormValue("endpoint"))+"/test", nil)
	if err != nil {
		return v.rejectSettingsForm("test", err, v.showChannels)
	}
	var result settingsResult
	if test.Delivered {
		result.Done = "The test alert was delivered to " + test.Name + "."
	} else {
		result.Wrong = "The test alert was not delivered to " + test.Name + ": " + sentence(test.Error)
	}
	return v.showChannels(result)
}
