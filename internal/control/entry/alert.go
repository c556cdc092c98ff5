package entry

import (
	"time"

	"andon/api"
)

// TypeAlarmRaised is an alarm that no other entry reports. The entry causes its alerts.
const TypeAlarmRaised = "alarm.raised"

// RaisedBody is the entry of an alarm.
type RaisedBody struct {
	Text   string `json:"text"`             // what is wrong and where
	Detail string `json:"detail,omitempty"` // the cause when it was first raised
}

const (
	TypeGatewayAlarmed = "gateway.alarmed"
	TypeGatewaySettled = "gateway.settled"
	TypeRosterGap      = "roster.gap"
	TypeShiftTaken     = "roster.taken"
	TypeAlertOff       = "alert.disabled" // the endpoint answered that it is gone
	TypeAlertOn        = "alert.enabled"
	TypeAlertAdded     = "alert.added"
	TypeAlertDeleted   = "alert.deleted"
)

// AlertDestinationBody describes a destination that an administrator has added or deleted. It has no secret.
type AlertDestinationBody struct {
	Name    string        `json:"name"`
	ID      string        `json:"id"` // random; it names the stored settings, which have the secret
	Kind    api.AlertKind `json:"kind"`
	Host    string        `json:"host"`
	Events  []string      `json:"events,omitempty"`
	Details bool          `json:"details,omitzero"`
}

// Describe returns the subject of a sentence about the destination.
func (b AlertDestinationBody) Describe() string {
	return "alert destination " + b.Name + " (" + string(b.Kind) + ")"
}

// AlertOffBody disables an alert endpoint.
type AlertOffBody struct {
	Name    string `json:"name"`
	Address string `json:"address_sha256"` // hex; another address under the same name counts as another endpoint
	Says    string `json:"says"`
}

// AlertOnBody enables an endpoint again, after it answered a test.
type AlertOnBody struct {
	Name string `json:"name"`
}

// The values of GatewayBody.About that page.
const (
	TroubleNoneLeft = "none_left" // no gateway is connected; at the end, the detail says why the problem is over
	TroubleCrashing = "crashing"  // the gateway keeps starting again without having shut down
)

// MaxTroubled is how many gateways one GatewayBody names.
const MaxTroubled = 1000

// GatewayBody names gateways that have the same problem, or no longer have it.
type GatewayBody struct {
	About    string   `json:"about"`
	Gateways []string `json:"gateways"`
	Detail   string   `json:"detail,omitempty"` // of the first gateway
}

// RosterGapBody is a period without anyone on call. It is written once for each gap and
// version of the plan; a gap that continues is written again after two weeks.
type RosterGapBody struct {
	Duty string    `json:"duty"` // team/safety
	Whom string    `json:"whom"` // nobody of team safety
	Plan int       `json:"plan"` // version
	From time.Time `json:"from"`
	To   time.Time `json:"to"` // or later: only a week ahead is checked
}

// ShiftTakenBody puts an operator on call in the place of another one.
type ShiftTakenBody struct {
	Roster string    `json:"roster"`
	From   string    `json:"from"` // name of the operator who is replaced, whenever the roster names them
	By     string    `json:"by"`   // name of the operator who is on call instead
	Until  time.Time `json:"until"`
	Reason string    `json:"reason,omitempty"`
}

// Values of GatewayBody.About: what is wrong with a gateway.
const (
	TroubleRefused   = "refused"    // it could not follow an order
	TroubleAhead     = "ahead"      // it has orders that are not in this ledger
	TroubleDuplicate = "twins"      // two processes use the same gateway name
	TroubleTask      = "task"       // an internal error keeps stopping one of its tasks
	TroubleKeyFile   = "key_file"   // it uses an earlier provider key than that in a key_file
	TroubleIssuer    = "issuer"     // it cannot get the keys of a token issuer
	TroubleHold      = "legal_hold" // it lacks the disk space for the records under a legal hold
)

// HoldAlertBody causes the alert about a held request.
type HoldAlertBody struct {
	ID         string `json:"id"`
	Correction string `json:"correction"`
	Group      string `json:"group"` // a hash of the caller and the correction
	Count      int    `json:"count"` // the requests that the correction is holding

	Rules string `json:"rules,omitempty"` // the names of the built-in rules that the request matches, as one phrase

	Gateway   string `json:"gateway,omitempty"`
	RequestID string `json:"request_id,omitempty"`
	HoldPeriod
}
