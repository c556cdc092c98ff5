package controlconfig

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/domain/execution/delivery/egress"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/webhook"
)

// AlertEndpoint is a destination for alerts. Those that administrators add are stored in this form.
type AlertEndpoint struct {
	Name    string        `json:"name"`             // unique; "": the host of URL
	Kind    api.AlertKind `json:"kind"`             // "": a webhook
	URL     string        `json:"url,omitempty"`    // https://…, or http:// on a loopback address
	Secret  string        `json:"secret,omitempty"` // a webhook's signing secret, PagerDuty's routing key, or the URL of a chat or heartbeat
	Events  []string      `json:"events,omitempty"` // events or groups of package alertevent; none: the default of the kind
	Details bool          `json:"details,omitzero"` // alerts about cases may name organizations, users and titles

	// Of a Slack app, whose Secret is its bot token.
	AppToken string `json:"app_token,omitempty"`
	Channel  string `json:"channel,omitempty"`

	Every correction.Duration `json:"every,omitzero"` // a heartbeat's interval; 0: a minute

	// ID is that of the entry in the audit log. It is "" for a destination in the configuration file.
	ID string `json:"id"`
}

// WithDefaults returns the destination with its name, kind, URL and events filled in.
func (e AlertEndpoint) WithDefaults() AlertEndpoint {
	e.Name = e.Label()
	e.Kind = cmp.Or(e.Kind, api.AlertWebhook)
	e.URL = e.findURL()
	switch {
	case e.IsHeartbeat():
		e.Every = cmp.Or(e.Every, correction.Duration(time.Minute))
	case len(e.Events) > 0:
		e.Events = alertevent.Expand(e.Events, e.suits)
	case e.IsChat():
		e.Events = alertevent.ForChats
	case e.Kind == api.AlertPagerDuty:
		e.Events = problem.ListPagedEvents()
	default:
		e.Events = alertevent.Default
	}
	return e
}

// suits reports whether the destination gets an event as a part of a group. In a chat, a page would repeat its case.
func (e *AlertEndpoint) suits(event string) bool {
	if e.Kind == api.AlertPagerDuty {
		return slices.Contains(alertevent.Resolvable, event)
	}
	return !e.IsChat() || event != alertevent.Page
}

// IsChat reports whether people read the destination's messages in a chat.
func (e *AlertEndpoint) IsChat() bool {
	return e.Kind == api.AlertSlack || e.Kind == api.AlertSlackApp || e.Kind == api.AlertTeams
}

// IsHeartbeat reports whether the destination is an outside monitor, which gets regular calls and no alerts.
func (e *AlertEndpoint) IsHeartbeat() bool { return e.Kind == api.AlertHeartbeat }

// HasSecretURL reports whether the URL is the destination's only secret.
func (e *AlertEndpoint) HasSecretURL() bool {
	return e.Kind == api.AlertSlack || e.Kind == api.AlertTeams || e.IsHeartbeat()
}

// IsConfigured reports whether the destination comes from the configuration file.
func (e *AlertEndpoint) IsConfigured() bool { return e.ID == "" }

func (e *AlertEndpoint) findURL() string {
	switch {
	case e.Kind == api.AlertSlackApp:
		return cmp.Or(e.URL, channel.SlackAPIURL)
	case e.HasSecretURL():
		return cmp.Or(e.URL, e.Secret)
	case e.Kind == api.AlertPagerDuty:
		return cmp.Or(e.URL, channel.PagerDutyURL)
	}
	return e.URL
}

// Label returns the endpoint's name, or the host of its URL.
func (e *AlertEndpoint) Label() string {
	if e.Name != "" {
		return e.Name
	}
	u, err := url.Parse(e.findURL())
	if err != nil {
		return ""
	}
	return u.Host
}

// Address returns the endpoint's URL, checked. Plain HTTP is allowed on loopback addresses
// only.
func (e *AlertEndpoint) Address() (*url.URL, error) {
	u, err := url.Parse(e.findURL())
	switch {
	case err != nil || u.Host == "" || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, errors.New("must be an https:// URL, or an http:// URL on a loopback address")
	case u.User != nil:
		return nil, errors.New("must not contain a user name or password; set secret to have requests signed instead")
	case u.Fragment != "":
		return nil, errors.New("must not contain a #fragment")
	case u.Scheme == "http" && !netproxy.IsLoopback(u.Hostname()):
		return nil, errors.New("must use https://, because http:// is allowed only on a loopback address")
	}
	if a, err := netip.ParseAddr(u.Hostname()); err == nil && egress.Never(a) {
		return nil, fmt.Errorf("must not point to %s, because Andon does not send to link-local, multicast or unspecified addresses", a)
	}
	return u, nil
}

// routingKey leaves the length to PagerDuty, but keeps another service's secret, such as a chat's URL, from going there.
var routingKey = regexp.MustCompile(`^[\w-]+$`)

// checkSecret returns what is wrong with the secret, without repeating it.
func (e *AlertEndpoint) checkSecret() error {
	switch {
	case e.Kind == api.AlertSlackApp:
		if !isToken(e.Secret, "xoxb-") {
			return errors.New("use the Slack app's bot token, which begins with xoxb-")
		}
		return nil
	case e.IsHeartbeat() && e.Secret != "" && e.Secret != e.findURL():
		return errors.New("a heartbeat's only secret is its URL, so set either url or secret")
	case e.HasSecretURL():
		if e.Secret != "" && e.Secret != e.findURL() {
			return errors.New("a chat's only secret is its URL, so set either url or secret. For a Slack bot token (xoxb-), use the kind slack-app")
		}
		return nil
	case e.Kind == api.AlertPagerDuty:
		if !routingKey.MatchString(e.Secret) {
			return errors.New("use the routing key of an Events API v2 integration in PagerDuty, which has 32 letters and digits")
		}
		return nil
	}
	_, err := webhook.ParseSecret(e.Secret)
	return err
}

// checkAppSettings returns what is wrong with the settings that only a Slack app has.
func (e *AlertEndpoint) checkAppSettings() (field, detail string) {
	const maxChannel = 255
	isApp := e.Kind == api.AlertSlackApp
	switch {
	case !isApp && (e.AppToken != "" || e.Channel != ""):
		return "kind", "only the kind slack-app takes an app token and a channel"
	case isApp && !isToken(e.AppToken, "xapp-"):
		return "app_token", "use an app-level token with the scope connections:write, which begins with xapp-"
	case isApp && (e.Channel == "" || len(e.Channel) > maxChannel):
		return "channel", "use the name or ID of the channel that gets the alerts, such as on-call"
	}
	return "", ""
}

// checkHeartbeatSettings returns what is wrong with the settings in which a heartbeat differs from other kinds.
func (e *AlertEndpoint) checkHeartbeatSettings() (field, detail string) {
	switch {
	case !e.IsHeartbeat() && e.Every != 0:
		return "every", "only the kind heartbeat takes an interval"
	case e.Every != 0 && time.Duration(e.Every) < time.Second:
		return "every", "must be at least 1s"
	case e.IsHeartbeat() && len(e.Events) > 0:
		return "events", "a heartbeat gets no alerts, so leave out the events"
	case e.IsHeartbeat() && e.Details:
		return "details", "a heartbeat gets no alerts, so leave out the details"
	}
	return "", ""
}

func isToken(text, prefix string) bool {
	return strings.HasPrefix(text, prefix) && len(text) <= api.MaxAlertSecret && !strings.ContainsFunc(text, isInvisible)
}

// MaxAlerts is the largest number of endpoints.
const MaxAlerts = 16

// AlertFault is an error in the configuration of an endpoint.
type AlertFault struct {
	Index   int
	Field   string // kind, url, secret, app_token, channel, every, details, events, name
	Detail  string // never contains the secret
	Allowed []string
}

// CheckAlerts returns the errors in the configuration of endpoints.
func CheckAlerts(endpoints []AlertEndpoint) (faults []AlertFault) {
	if len(endpoints) > MaxAlerts {
		detail := fmt.Sprintf("%d alert endpoints are configured, but the limit is %d", len(endpoints), MaxAlerts)
		faults = append(faults, AlertFault{Index: MaxAlerts, Field: "url", Detail: detail})
	}
	knownEvents := alertevent.ListNames()
	seen := map[string]bool{}
	for i, endpoint := range endpoints {
		fail := func(field, detail string, allowed ...string) {
			faults = append(faults, AlertFault{Index: i, Field: field, Detail: detail, Allowed: allowed})
		}
		if endpoint.Kind != "" && !slices.Contains(api.AlertKinds, endpoint.Kind) {
			fail("kind", "must be a kind of destination that Andon can send alerts to", slicesx.Strings(api.AlertKinds)...)
			continue
		}
		if _, err := endpoint.Address(); err != nil {
			fail("url", err.Error())
		}
		if err := endpoint.checkSecret(); err != nil {
			fail("secret", err.Error())
		}
		if field, detail := endpoint.checkHeartbeatSettings(); field != "" {
			fail(field, detail)
		}
		if field, detail := endpoint.checkAppSettings(); field != "" {
			fail(field, detail)
		}
		for _, event := range endpoint.Events {
			if !slices.Contains(knownEvents, event) {
				fail("events", strconv.Quote(api.Short(event))+" is not an event that Andon sends alerts for", knownEvents...)
			} else if endpoint.Kind == api.AlertPagerDuty && !slices.ContainsFunc(alertevent.Expand([]string{event}, endpoint.suits), endpoint.suits) {
				fail("events", strconv.Quote(event)+" does not always have an end, so its alerts would stay open in PagerDuty", alertevent.Resolvable...)
			}
		}
		name := endpoint.Label()
		switch {
		case seen[name]:
			fail("name", strconv.Quote(api.Short(name))+" is already the name of another alert endpoint, so choose a different name")
		case !isEndpointName(name):
			fail("name", "an alert endpoint's name must have 1 to 64 visible ASCII characters, without spaces and without / % ? #")
		}
		seen[name] = true
	}
	return faults
}

// isEndpointName reports whether a name can be a segment of a URL's path without escaping.
func isEndpointName(name string) bool {
	if name == "" || name == "." || name == ".." || len(name) > 64 {
		return false
	}
	return !strings.ContainsFunc(name, isInvisible) && !strings.ContainsAny(name, "/%?#")
}

func isInvisible(r rune) bool { return r <= ' ' || r > '~' }
