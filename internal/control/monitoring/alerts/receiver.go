package alerts

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"reflect"
	"strings"
	"time"

	"andon/api"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/domain/execution/delivery/slackapp"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/blob"
	"andon/internal/lib/netx"
	"andon/internal/lib/words"
)

// receiver sends single messages to one destination. It needs no control plane, and is safe for concurrent use.
type receiver struct {
	controlconfig.AlertEndpoint // with its defaults

	host   string // the only part of the URL that is shown
	digest string // changes if alerts go to another place
	sender channel.Sender
	app    *slackapp.Client // nil unless it is a Slack app
}

func newReceiver(settings controlconfig.AlertEndpoint, network netx.Network, private []netip.Prefix, now func() time.Time) *receiver {
	policy := egress.Policy{Private: private, Configured: settings.IsConfigured(), Network: network}
	r := &receiver{
		AlertEndpoint: settings,
		digest:        blob.Digest([]byte(settings.URL)),
		sender:        channel.Sender{HTTP: policy.Client(channel.Timeout), Now: now},
	}
	if settings.Kind == api.AlertPagerDuty {
		r.digest = blob.Digest([]byte(settings.URL + " " + settings.Secret))
	}
	if settings.Kind == api.AlertSlackApp {
		r.digest = blob.Digest([]byte(settings.URL + " " + settings.Secret + " " + settings.Channel))
		r.app = slackapp.New(&settings, r.sender.HTTP, policy)
	}
	if address, err := settings.Address(); err == nil {
		r.host = address.Scheme + "://" + address.Host
	}
	return r
}

func (r *receiver) hasSettings(settings controlconfig.AlertEndpoint) bool {
	return reflect.DeepEqual(r.AlertEndpoint, settings)
}

func (r *receiver) close() { r.sender.HTTP.CloseIdleConnections() }

// errSecretLost is the failure of a destination that is in the audit log, but not in DestinationsFile.
var errSecretLost = channel.Unusable("the destination's secret is missing from %s, so delete the destination and add it again", DestinationsFile)

func (r *receiver) hasLostSecret() bool { return r.host == "" || !r.HasSecretURL() && r.Secret == "" }

// send makes one attempt. A response other than 2xx is a *channel.Failure.
func (r *receiver) send(ctx context.Context, q *queued) (status int, err error) {
	if r.hasLostSecret() {
		return 0, errSecretLost
	}
	if r.IsHeartbeat() {
		return r.postBeat(ctx, q.what.Timestamp)
	}
	if r.app != nil {
		return r.sendToApp(ctx, q)
	}
	target := channel.Target{Kind: string(r.Kind), Address: r.URL, Secret: r.Secret}
	card := r.makeCard(q)
	card.Acknowledges = q.acknowledges
	return r.sender.SendCard(ctx, target, card)
}

// sendToApp posts a message without buttons. A test also checks the token with which the app receives clicks.
func (r *receiver) sendToApp(ctx context.Context, q *queued) (status int, err error) {
	if q.what.Type == typeTest {
		err = r.app.CheckTokens(ctx)
	}
	if err == nil {
		_, err = r.app.Post(ctx, r.makeCard(q))
	}
	if err != nil {
		return channel.AsFailure(err).Status, err
	}
	return http.StatusOK, nil
}

const generalLinkLabel = "Open in Andon"

// confidentialTitle is all that a chat or a pager says about a marked incident, besides the link.
const confidentialTitle = "There is confidential news in Andon."

func (r *receiver) showsOnlyLink(q *queued) bool { return q.isMarked && r.Kind != api.AlertWebhook }

var urgencies = map[incident.Severity]channel.Urgency{
	incident.Sev1: channel.Critical,
	incident.Sev2: channel.Error,
	incident.Sev3: channel.Warning,
}

// formatTitle returns the first line that people read. PagerDuty shows the severity by itself, and the text about an
// incident already has it. What an operator has done has no severity.
func (r *receiver) formatTitle(q *queued) string {
	if r.showsOnlyLink(q) {
		return confidentialTitle
	}
	data := &q.what.Data
	title := cmp.Or(q.headline, data.Says)
	if r.IsChat() && !data.Over && q.event != alertevent.Incident && q.event != alertevent.Access {
		return words.Join(": ", string(data.Severity), title)
	}
	return title
}

func (r *receiver) makeCard(q *queued) *channel.Card {
	data := &q.what.Data
	if r.showsOnlyLink(q) {
		if r.IsChat() {
			return &channel.Card{Title: confidentialTitle, Link: data.Link, LinkLabel: generalLinkLabel}
		}
		q = new(*q) // A pager still needs the key and the severity, to wake someone and to end the page.
		q.remark = ""
		q.advice = ""
		q.linkLabel = ""
	}
	return &channel.Card{
		ID:        q.id,
		At:        q.what.Timestamp,
		Type:      q.what.Type,
		Data:      data,
		Key:       cmp.Or(data.Key, q.id),
		Resolves:  data.Over,
		Urgency:   cmp.Or(urgencies[data.Severity], channel.Info),
		Title:     channel.Defuse(r.formatTitle(q)),
		Text:      channel.Defuse(words.Join("\n", q.remark, q.advice)),
		Link:      data.Link,
		LinkLabel: channel.Defuse(cmp.Or(q.linkLabel, generalLinkLabel)),
	}
}

// caveats explain why acceptance by some services proves no delivery.
var caveats = map[api.AlertKind]string{
	api.AlertPagerDuty: "PagerDuty accepts an event before it routes it, so this proves no delivery. Check that the test appears among the service's resolved incidents.",
	api.AlertHeartbeat: "Check that the monitor shows this heartbeat, and that it pages your team when heartbeats stop.",
	api.AlertTeams:     "Teams accepts a message before its workflow runs, so this proves no delivery. Check that the test appears in the channel.",
}

// sendOnce sends a message that needs no action, and does not retry. In PagerDuty, it also resolves that message.
func (r *receiver) sendOnce(ctx context.Context, q *queued) api.AlertTest {
	began := time.Now()
	status, err := r.send(ctx, q)
	if err == nil && r.Kind == api.AlertPagerDuty {
		q.what.Data.Over = true
		status, err = r.send(context.WithoutCancel(ctx), q)
	}
	result := api.AlertTest{
		Name:      r.Name,
		Delivered: err == nil,
		Status:    status,
		TookMS:    float64(time.Since(began).Microseconds()) / 1000,
	}
	if err != nil {
		result.Error = strings.ToValidUTF8(err.Error(), "")
	} else if q.what.Type == typeTest {
		result.Caveat = caveats[r.Kind]
	}
	return result
}
