package intake

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"io"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/webhook"
	"andon/internal/ops"
)

// maxWebhook bounds a provider's event, in bytes. Events carry ids and no content.
const maxWebhook = 256 << 10

// provider is a sender of signed webhooks.
type provider struct {
	name string // in its path, its configuration key and the source of its signals
	// read returns the signal of an event, without type and source; nil if it is not about safety.
	read func(body []byte) (*casework.Incoming, error)
}

var (
	openAI    = provider{name: "openai", read: readOpenAI}
	anthropic = provider{name: "anthropic", read: readAnthropic}
)

func (c *Service) providerRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.SendOpenAI, c.sendOpenAI),
		core.Handle(ops.SendAnthropic, c.sendAnthropic),
	}
}

func (c *Service) sendOpenAI(cl *core.Call) (api.WebhookTaken, error) {
	return c.receiveWebhook(cl, openAI)
}

func (c *Service) sendAnthropic(cl *core.Call) (api.WebhookTaken, error) {
	return c.receiveWebhook(cl, anthropic)
}

// receiveWebhook accepts an event of a provider. Events that are not about safety succeed too, because providers
// disable an endpoint that keeps failing.
func (c *Service) receiveWebhook(cl *core.Call, p provider) (api.WebhookTaken, error) {
	source := "provider:" + p.name
	body, err := c.signedBody(cl, p)
	if err != nil {
		return api.WebhookTaken{}, err
	}
	delivery := source + " " + digest([]byte(cl.R.Header.Get("webhook-id")))
	if c.delivered.has(delivery) {
		return api.WebhookTaken{Result: "repeated"}, nil
	}
	x, err := p.read(body)
	if err != nil {
		return api.WebhookTaken{}, err
	}
	if x == nil {
		return api.WebhookTaken{Result: "ignored"}, nil
	}
	x.Type = "provider.enforced"
	x.Source = source
	got, err := c.receiveOne(cl.R.Context(), source, x)
	if err != nil {
		return api.WebhookTaken{}, err
	}
	c.delivered.add(delivery, c.Cfg.Now())
	v := api.WebhookTaken{Result: "accepted", Signal: got.ID}
	switch {
	case x.Ends && got.ID == "":
		v.Result = "ignored"
	case x.Ends:
		v.Result = "ended"
	case got.Repeated:
		v.Result = "repeated"
	}
	return v, nil
}

// signedBody returns the request's body byte for byte, if the provider has signed it.
func (c *Service) signedBody(cl *core.Call, p provider) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(cl.R.Body, maxWebhook+1))
	switch {
	case len(body) > maxWebhook:
		io.Copy(io.Discard, cl.R.Body) // many clients read no answer before they have sent all; the server bounds it
		return nil, api.NewProblem("body_too_large", fmt.Sprintf("The webhook body is larger than the limit of %d KiB.", maxWebhook>>10))
	case err != nil:
		return nil, api.NewProblem("invalid_json", "The webhook body was incomplete or took too long to arrive. Send the webhook again.")
	case len(c.Cfg.Webhooks[p.name]) == 0:
		return nil, api.NewProblem("webhook_refused", "The webhook cannot be verified because no signing secret is configured. Add the secret to control.webhooks."+p.name+" and restart the control plane.")
	}
	if err := webhook.Verify(c.Cfg.Webhooks[p.name], cl.R.Header, body, c.Cfg.Now()); err != nil {
		return nil, api.NewProblem("webhook_refused", "Verification failed because "+err.Error()+".")
	}
	return body, nil
}

// safetyEvent describes a type of OpenAI's events.
type safetyEvent struct {
	action, title string
	details       string // path in OpenAI's API, before the id
	severity      incident.Severity
}

var safetyEvents = map[string]safetyEvent{
	"safety.alert.created":       {"alert", "OpenAI has raised a safety alert for a project", "/v1/safety/alerts/", incident.Sev2},
	"safety.org_alert.created":   {"alert", "OpenAI has raised a safety alert for a workspace", "", incident.Sev2},
	"safety.warning_issued":      {"warning", "OpenAI has issued a warning for an end user", "/v1/safety/cases/", incident.Sev3},
	"safety.deactivation_issued": {"deactivation", "OpenAI has deactivated an end user", "/v1/safety/cases/", incident.Sev2},
}

func readOpenAI(body []byte) (*casework.Incoming, error) {
	var e struct {
		ID        string `json:"id"`
		Type      string `json:"type"`
		CreatedAt int64  `json:"created_at"`
		Data      struct {
			ID string `json:"id"`
		} `json:"data"`
	}
	if err := json.Unmarshal(body, &e); err != nil {
		return nil, unreadable(err)
	}
	if e.Type == "" {
		return nil, api.BadField("type", "The request has no event type, so it is not an OpenAI webhook event.")
	}
	if !strings.HasPrefix(e.Type, "safety.") {
		return nil, nil
	}
	id := cmp.Or(e.Data.ID, e.ID)
	if id == "" {
		return nil, api.BadField("data.id", "The OpenAI event must include the ID of the safety alert or case.")
	}
	kind, known := safetyEvents[e.Type]
	if !known { // newer than this program, and still about safety
		kind = safetyEvent{action: "other", title: oneLine("OpenAI has sent " + e.Type), severity: incident.Sev2}
	}
	x := incident.SignalSpec{Title: kind.title, Severity: kind.severity, Dedup: key(e.Type + " " + id), Text: "OpenAI sent no details other than this ID: " + id,
		Data: core.Body(map[string]string{"event": e.Type, "action": kind.action, "id": id})}
	if kind.details != "" {
		x.Text = "OpenAI sent only an ID. To get the details from OpenAI's API: GET " + kind.details + id
	}
	if e.CreatedAt > 0 {
		x.ObservedAt = time.Unix(e.CreatedAt, 0).UTC()
	}
	return &casework.Incoming{SignalSpec: x}, nil
}

func readAnthropic(body []byte) (*casework.Incoming, error) {
	var e struct {
		CreatedAt time.Time `json:"created_at"`
		Data      struct {
			Type    string `json:"type"`
			Profile string `json:"id"`
			Org     string `json:"organization_id"`
			Action  string `json:"enforcement_action_id"`
		} `json:"data"`
	}
	if err := json.Unmarshal(body, &e); err != nil {
		return nil, unreadable(err)
	}
	d := &e.Data
	step, enforces := strings.CutPrefix(d.Type, "user_profile.enforcement_action_")
	switch {
	case d.Type == "":
		return nil, api.BadField("data.type", "The request has no event type, so it is not an Anthropic webhook event.")
	case !enforces:
		return nil, nil
	case d.Action == "":
		return nil, api.BadField("data.enforcement_action_id", "The Anthropic event must include the ID of the enforcement action.")
	case step == "resolved":
		return &casework.Incoming{Ends: true, Dedup: key(d.Action), EndedAt: e.CreatedAt}, nil
	}
	return &casework.Incoming{Title: "Anthropic has opened an enforcement action against a user profile", Severity: incident.Sev2,
		Dedup: key(d.Action), ObservedAt: e.CreatedAt, Text: "Enforcement action " + d.Action + " on the user profile " + d.Profile + ".",
		Data: core.Body(map[string]string{"event": d.Type, "action": "enforcement", "id": d.Action, "user_profile": d.Profile, "organization": d.Org})}, nil
}
