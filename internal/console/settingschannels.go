package console

import (
	"andon/api"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func channelRoutes() []route {
	return []route{
		{"GET /settings/channels", withoutResult((*visit).showChannels)},
		{"POST /settings/channels", (*visit).testChannel},
	}
}

// channelsData is the page of alert endpoints and contacts.
type channelsData struct {
	settingsResult
	searchedRows[api.Contact]
	Endpoints []api.AlertEndpoint
	Ask       *whomToAsk
}

func (v *visit) showChannels(result settingsResult) error {
	alerts, err := fetch(v, ops.Call(ops.ListAlerts))
	if err != nil {
		return err
	}
	contacts, err := fetch(v, ops.Call(ops.ListContacts))
	if err != nil {
		return err
	}
	d := &channelsData{settingsResult: result, Endpoints: alerts.Alerts, Ask: v.askUnlessAllowed(ops.TestAlert.Spec)}
	d.searchedRows = searchRows(v, "/settings/channels", "Contact", contacts.Contacts, func(c api.Contact) string { return c.Name })
	return v.show("settings-channels", "settings", "Notification channels", d)
}

// testChannel sends a test alert to an endpoint, or a test notice to a contact.
func (v *visit) testChannel() error {
	if contact := v.r.PostFormValue("contact"); contact != "" {
		notice, err := send(v, ops.Send(ops.TestContacts, api.ContactTest{Contacts: []string{contact}}))
		if err != nil {
			return v.rejectSettingsForm("test", err, v.showChannels)
		}
		return v.goTo(kinds.Notice.Link(notice.ID)) // shows the delivery on each channel
	}
	test, err := send(v, ops.Call(ops.TestAlert, v.r.PostFormValue("endpoint")))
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
