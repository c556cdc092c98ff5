package console

import (
	"slices"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func channelRoutes() []route {
	return []route{
		{"GET /settings/channels", withoutResult((*visit).showChannels)},
		{"POST /settings/channels", (*visit).testChannel},
		{"POST /settings/channels/create", (*visit).createDestination},
		{"POST /settings/channels/delete", (*visit).deleteDestination},
		{"POST /settings/channels/link", (*visit).linkSlack},
		{"POST /settings/channels/unlink", (*visit).unlinkSlack},
	}
}

// channelsData is the page of alert destinations and contacts.
type channelsData struct {
	settingsResult
	searchedRows[api.Contact]
	Endpoints []api.AlertEndpoint
	Ask       *whomToAsk
	AskToAdd  *whomToAsk
	SlackLink *api.SlackLink // nil without a Slack app
}

// EventGroups returns what a destination can subscribe to.
func (*channelsData) EventGroups() []alertevent.Group { return alertevent.Groups }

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
	d.AskToAdd = v.askUnlessAllowed(ops.CreateAlert.Spec)
	if slices.ContainsFunc(d.Endpoints, func(e api.AlertEndpoint) bool { return e.Kind == api.AlertSlackApp }) {
		d.SlackLink, err = fetchPointer(v, ops.Call(ops.GetSlackLink))
		if err != nil {
			return err
		}
	}
	d.searchedRows = searchRows(v, "/settings/channels", "Contact", contacts.Contacts, func(c api.Contact) string { return c.Name })
	return v.show("settings-channels", "settings", "Alerts", d)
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
		result = describeAcceptedTest(&test)
	} else {
		result.Wrong = "Destination " + test.Name + " did not accept the test alert: " + sentence(test.Error)
	}
	return v.showChannels(result)
}

func describeAcceptedTest(test *api.AlertTest) settingsResult {
	result := settingsResult{Done: "Destination " + test.Name + " accepted the test alert."}
	if test.Caveat == "" {
		result.Done += " Check that your team received it."
	} else {
		result.addWarnings(test.Caveat)
	}
	return result
}

func (r *settingsResult) addWarnings(sentences ...string) {
	for _, text := range sentences {
		r.Warnings = append(r.Warnings, api.Warning{Detail: text})
	}
}

func (v *visit) createDestination() error {
	destination := api.NewAlertEndpoint{
		Name:    v.trimmedField("name"),
		Kind:    api.AlertKind(v.trimmedField("kind")),
		Events:  v.splitField("events", ","),
		Details: v.r.PostFormValue("details") != "",
	}
	// Each kind has its own fields, so a secret that was typed for one service is never sent to another.
	destination.URL = v.trimmedField(string(destination.Kind) + "_url")
	destination.Secret = v.trimmedField(string(destination.Kind) + "_secret")
	destination.AppToken = v.trimmedField(string(destination.Kind) + "_token")
	destination.Channel = v.trimmedField(string(destination.Kind) + "_channel")
	if strings.Contains(destination.Name, "://") {
		wrong := "Nothing was added. The name must be a word such as chat, and not the URL."
		return v.showChannels(settingsResult{Wrong: wrong})
	}
	if err := v.readHeartbeatFields(&destination); err != nil {
		return v.rejectSettingsForm("create", err, v.showChannels)
	}
	change, err := send(v, ops.Send(ops.CreateAlert, destination))
	if err != nil {
		return v.rejectSettingsForm("create", err, v.showChannels)
	}
	result := describeAcceptedTest(&change.Message)
	result.Done = "Added " + change.Endpoint.Name + ". " + result.Done
	result.addWarnings(change.Warnings...)
	return v.showChannels(result)
}

// readHeartbeatFields sets a heartbeat's interval, and clears the fields that the form hides for a heartbeat.
func (v *visit) readHeartbeatFields(destination *api.NewAlertEndpoint) (err error) {
	if destination.Kind != api.AlertHeartbeat {
		return nil
	}
	destination.Events = nil
	destination.Details = false
	every := v.trimmedField("every")
	if every == "" {
		return nil
	}
	destination.Every, err = correction.ParseDuration(every)
	if err != nil || destination.Every == 0 {
		return &client.Problem{Detail: "The interval must be a duration of at least 1s, such as 30s or 5m."}
	}
	return nil
}

func (v *visit) deleteDestination() error {
	change, err := send(v, ops.Call(ops.DeleteAlert, v.r.PostFormValue("endpoint")))
	if err != nil {
		return v.rejectSettingsForm("delete", err, v.showChannels)
	}
	result := settingsResult{Done: "Deleted " + change.Endpoint.Name + ". It gets no more alerts."}
	if change.Message.Error != "" {
		result.addWarnings("Andon could not tell the destination about this: " + sentence(change.Message.Error))
	}
	result.addWarnings(change.Warnings...)
	return v.showChannels(result)
}

func (v *visit) linkSlack() error {
	link, err := send(v, ops.Send(ops.LinkSlack, api.NewSlackLink{User: v.trimmedField("user")}))
	if err != nil {
		return v.rejectSettingsForm("link", err, v.showChannels)
	}
	return v.showChannels(settingsResult{Done: "Linked Slack account " + link.User + "."})
}

func (v *visit) unlinkSlack() error {
	if _, err := send(v, ops.Call(ops.UnlinkSlack)); err != nil {
		return v.rejectSettingsForm("unlink", err, v.showChannels)
	}
	return v.showChannels(settingsResult{Done: "No click in Slack acts as you anymore."})
}
