// Package intake accepts signals from other systems in their own formats, at the paths to which
// their clients send: Alertmanager and Prometheus, everything that speaks PagerDuty's Events API v2,
// the safety webhooks of OpenAI and Anthropic, and results of evaluations.
//
// Members that foreign formats gain later are ignored, and texts that are too long are cut. Of
// several alerts in one message, those that are wrong are named, and the others count. A webhook
// counts only with a valid signature of the last five minutes, and only once.
package intake

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/domain/monitoring/incident"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	inbox     *casework.Inbox
	fleet     *fleet.Service
	operators *operators.Service
	delivered deliveries
}

// New returns the service.
func New(c *core.Core, casework *casework.Service, fleet *fleet.Service, operators *operators.Service) *Service {
	return &Service{Core: c, inbox: casework.Inbox, fleet: fleet, operators: operators}
}

// Module returns the package's routes.
func (c *Service) Module() core.Module {
	return core.Module{Routes: []core.Route{
		core.Post("/api/v1/signals/alertmanager", "signal.send", c.postAlertmanager).AcceptsBasic().
			Doc("sendAlertmanager", "Receive alerts from an Alertmanager webhook", "Each firing alert becomes a signal of type alert.firing, which ends when the alert is resolved. In Alertmanager, add this URL to webhook_configs and set http_config.authorization.credentials to your token. You can also send the token as the Basic authentication password.").
			Takes(map[string]any{}).Gives(200, api.SignalsTaken{}),
		core.Post("/api/v1/signals/alertmanager/api/v2/alerts", "signal.send", c.postPrometheus).AcceptsBasic().
			Doc("sendPrometheus", "Receive alerts directly from Prometheus", "In Prometheus, add Andon to alerting.alertmanagers with the path_prefix /api/v1/signals/alertmanager. A signal ends at its alert's endsAt, unless the alert is sent again. You can also send the token as the Basic authentication password.").
			Takes([]any{}).Gives(200, api.SignalsTaken{}),
		core.Post("/api/v1/signals/alertmanager/api/v1/alerts", "signal.send", c.postPrometheus).AcceptsBasic().
			Doc("sendPrometheusV1", "Receive Prometheus alerts at the path that older clients use").
			Takes([]any{}).Gives(200, api.SignalsTaken{}),
		core.OpenPost("/api/v1/signals/pagerduty", "signal.send", c.postPagerDuty).
			Doc("sendPagerDuty", "Receive an event in the format of PagerDuty's Events API v2", "Set routing_key or the X-Routing-Key header to the token of an operator who may send signals. A resolve event ends the signal. A trigger event without a dedup_key creates a new signal, and the response contains its dedup_key.").
			Takes(map[string]any{}).Gives(202, api.PagerDutyAnswer{}),
		core.OpenPost("/api/v1/signals/pagerduty/v2/enqueue", "signal.send", c.postPagerDuty).
			Doc("enqueuePagerDuty", "Receive a PagerDuty event at the path that PagerDuty clients append").
			Takes(map[string]any{}).Gives(202, api.PagerDutyAnswer{}),
		core.OpenPost("/api/v1/signals/openai", "signal.send", c.webhook(openAI)).
			Doc("sendOpenAI", "Receive a webhook from OpenAI", "The webhook must be signed with a secret from control.webhooks.openai. Each safety.* event becomes a signal of type provider.enforced.").
			Takes(map[string]any{}).Gives(200, api.WebhookTaken{}),
		core.OpenPost("/api/v1/signals/anthropic", "signal.send", c.webhook(anthropic)).
			Doc("sendAnthropic", "Receive a webhook from Anthropic", "The webhook must be signed with a secret from control.webhooks.anthropic. An enforcement action becomes a signal of type provider.enforced, which ends when the action is resolved.").
			Takes(map[string]any{}).Gives(200, api.WebhookTaken{}),
		core.PostBody("/api/v1/signals/evaluation", "signal.send", c.postEvaluation).
			Doc("sendEvaluation", "Report the result of an external eval", "A result with a score becomes an evaluation.finished signal, which only triggers see. A failure also becomes an evaluation.failed signal, which opens a case for triage.").
			Gives(200, api.EvaluationTaken{}),
	}}
}

// read reads a body that other systems define.
func read(cl *core.Call, v any) error {
	data, err := cl.Body()
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, v, tolerant); err != nil {
		return unreadable(err)
	}
	return nil
}

// tolerant keeps a flaw in the text of one alert from making a whole message unreadable.
var tolerant = json.JoinOptions(jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))

// unreadable has the field in its detail too, since other systems log no more than that.
func unreadable(err error) error {
	p := core.Unreadable(err)
	if !errors.As(err, new(*json.SemanticError)) { // the detail is only the text of the decoder
		p.Detail = "The JSON cannot be parsed: " + p.Detail
	}
	if p.Detail = fit(p.Detail, 300); p.Field != "" {
		p.Detail += " (" + p.Field + ")"
	}
	return p
}

// receiveOne stores one signal. It is an error if it is refused.
func (c *Service) receiveOne(ctx context.Context, sender string, x *casework.Incoming) (casework.Received, error) {
	got, err := c.inbox.Receive(ctx, sender, []casework.Incoming{*x}, nil)
	if err != nil {
		return casework.Received{}, err
	}
	return got[0], got[0].Err
}

// fit cuts a text to a number of bytes.
func fit(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most-3], "") + "…"
}

// oneLine makes a text a title.
func oneLine(s string) string {
	return fit(strings.Join(strings.FieldsFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " "), incident.MaxTitle)
}

// key makes a text a dedup key or a group. Different texts give different keys.
func key(s string) string {
	if s == oneLine(s) && len(s) <= incident.MaxName {
		return s
	}
	return digest([]byte(s))
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

// dataOf returns labels as the data of a signal. If they are too large, it leaves out the longest, so
// that triggers still find the others.
func dataOf(labels map[string]string) jsontext.Value {
	names := slices.Sorted(maps.Keys(labels))
	slices.SortStableFunc(names, func(a, b string) int { return len(a) + len(labels[a]) - len(b) - len(labels[b]) })
	if i := slices.Index(names, incident.AnyModel); i > 0 { // This one must not be dropped.
		names[0], names[i] = names[i], names[0]
	}
	kept, size := map[string]string{}, len("{}")
	for _, name := range names {
		if labels[name] == "" {
			continue
		}
		if size += len(core.Body([]string{name, labels[name]})); size > incident.MaxData {
			break
		}
		kept[name] = labels[name]
	}
	return core.Body(kept)
}
