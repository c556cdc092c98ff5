package api

import (
	"time"

	"andon/authority"
	"andon/correction"
)

// AlertKind is the kind of service to which a destination sends alerts.
type AlertKind string

// The kinds of destinations.
const (
	AlertWebhook   AlertKind = "webhook"
	AlertSlack     AlertKind = "slack"
	AlertSlackApp  AlertKind = "slack-app"
	AlertPagerDuty AlertKind = "pagerduty"
	AlertTeams     AlertKind = "teams"
	AlertHeartbeat AlertKind = "heartbeat" // an outside monitor, which gets regular calls instead of alerts
)

// AlertKinds lists the kinds of destinations.
var AlertKinds = []AlertKind{AlertWebhook, AlertSlack, AlertSlackApp, AlertPagerDuty, AlertTeams, AlertHeartbeat}

// MaxAlertSecret is the largest size of a destination's URL or secret, in bytes.
const MaxAlertSecret = 4096

// NewAlertEndpoint adds a destination for alerts.
type NewAlertEndpoint struct {
	Name    string    `json:"name"`
	Kind    AlertKind `json:"kind" enum:"webhook,slack,slack-app,pagerduty,teams,heartbeat"`
	URL     string    `json:"url,omitempty"`    // for pagerduty, the default is PagerDuty's Events API
	Secret  string    `json:"secret,omitempty"` // a webhook's signing secret, PagerDuty's routing key, a Slack app's bot token, or the URL of a chat or heartbeat instead of url
	Events  []string  `json:"events,omitempty"` // events, or the groups problems, changes, tasks, security and readiness; the default depends on the kind
	Details bool      `json:"details,omitzero"` // alerts about cases may name organizations, users and titles

	AppToken string `json:"app_token,omitempty"` // of slack-app: the app-level token, with which Andon receives clicks
	Channel  string `json:"channel,omitempty"`   // of slack-app: the ID or name of the channel

	Every correction.Duration `json:"every,omitzero"` // of heartbeat: the interval, at least 1s; default: 1m
}

// NewSlackLink names your own Slack account.
type NewSlackLink struct {
	User string `json:"user"` // the member ID, such as U012AB3CD
}

// SlackLink is the Slack account whose clicks act as you.
type SlackLink struct {
	User      string    `json:"user,omitempty"`      // missing: no account is linked
	ExpiresAt time.Time `json:"expires_at,omitzero"` // with single sign-on: when the link ends unless you log in again
}

// AlertEndpointChange is a destination that was added or deleted.
type AlertEndpointChange struct {
	Endpoint AlertEndpoint `json:"endpoint"`
	Message  AlertTest     `json:"message"`            // the result of its test, or of the message that tells it of its deletion
	Warnings []string      `json:"warnings,omitempty"` // for example, that links in alerts work only on this machine
}

// AlertEndpoint is an endpoint that alerts are sent to. Only the host of its address is shown,
// since the rest may be a secret.
type AlertEndpoint struct {
	Name    string          `json:"name"`
	Host    string          `json:"host"` // scheme and host; the rest of the address may be a secret
	Events  []string        `json:"events" enum:"pull,glass,overdue,gateway,split_view,roster_gap,probe,actuator,restoration,revoked,endpoint,incident,case,approval,decision,drill,ending,filing,hold,failover,correction,alarm,page,detector,access,refusal"`
	State   string          `json:"state" enum:"ready,failing,disabled"` // ready, failing, disabled
	Last    *AlertDelivered `json:"last_delivered,omitempty"`
	Tested  time.Time       `json:"tested_at,omitzero"` // when it last accepted a test, since the control plane started
	Failing time.Time       `json:"failing_since,omitzero"`
	Error   string          `json:"error,omitempty"` // error of the last attempt
	Tries   int             `json:"tries,omitempty"` // failed attempts to send the next alert
	Next    time.Time       `json:"next_try_at,omitzero"`
	Waiting int             `json:"waiting"`            // alerts that are still to be delivered
	More    bool            `json:"more,omitempty"`     // there are more alerts than waiting says
	GivenUp int             `json:"given_up,omitempty"` // alerts that were given up since the control plane started, because the endpoint refused them and accepted the next

	Untested bool `json:"untested,omitzero"` // it has never accepted an alert or a test, so the state ready says only that nothing has failed

	Kind       AlertKind `json:"kind,omitempty" enum:"webhook,slack,slack-app,pagerduty,teams,heartbeat"`
	Details    bool      `json:"details,omitzero"`    // alerts about cases may name organizations, users and titles
	Configured bool      `json:"configured,omitzero"` // it comes from the configuration file, so the API cannot delete it

	AppTrouble string `json:"app_trouble,omitempty"` // of slack-app: why its buttons do not work, or its messages are not current

	Every correction.Duration `json:"every,omitzero"` // of heartbeat: the interval
}

// AlertDelivered is an alert that an endpoint has accepted.
type AlertDelivered struct {
	Entry uint64    `json:"entry"` // number of the ledger entry; 0 for a heartbeat
	Type  string    `json:"type"`  // alert.pull
	At    time.Time `json:"at"`    // when the endpoint accepted it
}

type AlertList struct {
	Alerts []AlertEndpoint `json:"alerts"`
}

// AlertTest is the result of a test alert.
type AlertTest struct {
	Name      string  `json:"name"`
	Delivered bool    `json:"delivered"`
	Status    int     `json:"status,omitempty"` // HTTP status of the endpoint's answer
	Error     string  `json:"error,omitempty"`
	TookMS    float64 `json:"took_ms"`
	Enabled   bool    `json:"enabled,omitempty"` // the endpoint was switched off, and the test has switched it on again
	Caveat    string  `json:"caveat,omitempty"`  // why acceptance by this kind of destination proves no delivery, and what to check
}

// OnCall says who is on call, and which duties have no one.
type OnCall struct {
	At      time.Time      `json:"at"`
	Plan    int            `json:"plan_version,omitempty"` // missing: there is no plan in force
	Rosters []OnCallRoster `json:"rosters"`
	Gaps    []OnCallGap    `json:"gaps"`   // within the next seven days, at most 100
	People  []OnCallPerson `json:"people"` // people on a roster who could not act, because they have no account or not the role

	Unpageable []string `json:"unpageable,omitempty"` // people who are first on call now, and whom Andon cannot page
}

type OnCallRoster struct {
	Name     string         `json:"name"`
	Team     string         `json:"team"`
	Role     authority.Role `json:"role"`
	TimeZone string         `json:"time_zone"`         // IANA
	OnCall   []string       `json:"on_call"`           // deputies last
	Until    time.Time      `json:"until,omitzero"`    // when this changes; missing: not within seven days
	Then     []string       `json:"then"`              // who is on call next
	Trouble  string         `json:"trouble,omitempty"` // why the roster cannot be read
	Taken    []TakenShift   `json:"taken,omitempty"`   // shifts that colleagues have taken over
	Reach    []Channel      `json:"reach,omitempty"`   // how to reach the people on call and their team
}

// TakenShift says that an operator is on call in the place of another one.
type TakenShift struct {
	From   string    `json:"from"`
	By     string    `json:"by"`
	Until  time.Time `json:"until"`
	Reason string    `json:"reason,omitempty"`
}

// TakeShift takes over the shift of a colleague who is on call now.
type TakeShift struct {
	From   string              `json:"from"`             // name of the colleague
	Roster string              `json:"roster,omitempty"` // only on this roster; default: on all that name the colleague and whose role you have
	For    correction.Duration `json:"for,omitzero"`     // at most 30d, also for later shifts of the colleague; default: until the present one ends
	Reason string              `json:"reason,omitempty"`
}

// Channel is a way to reach a contact of the plan.
type Channel struct {
	Contact string `json:"contact"`
	Kind    string `json:"kind"` // phone, email, webhook or chat
	Address string `json:"address"`
}

type OnCallGap struct {
	Duty    string    `json:"duty"` // role/responder+commander, team/safety or roster/audits
	Whom    string    `json:"whom"` // who is missing
	Rosters []string  `json:"rosters"`
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`  // end of the gap, or later if it is seven days away
	Now     bool      `json:"now"` // the gap has begun
}

type OnCallPerson struct {
	Name    string `json:"name"`
	Roster  string `json:"roster"`
	Now     bool   `json:"now"`     // on call now
	Trouble string `json:"trouble"` // why this person could not act
}
