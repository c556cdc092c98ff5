package entry

import (
	"strings"
	"time"

	"andon/authority"
	"andon/internal/lib/words"
)

const (
	TypeRuled   = "authority.ruled"   // the share of traffic that a correction affects was measured
	TypeOverdue = "authority.overdue" // not ratified in time, and it stays in force
)

// Ratification is the ratification that a correction needs after it is applied.
type Ratification struct {
	Rules     []string         `json:"rules"`
	Approvals int              `json:"approvals,omitempty"` // how many other operators have to ratify it
	Approvers []authority.Role `json:"approvers,omitempty"`
	Until     time.Time        `json:"until,omitzero"`
	Then      string           `json:"then,omitempty"`  // lapse or stay
	Share     *float64         `json:"share,omitempty"` // upper bound of the share of traffic; parts that cannot be estimated count in full
}

// RuledBody updates the required ratification after the share of traffic was measured.
type RuledBody struct {
	ID           string       `json:"id"`
	Ratification Ratification `json:"ruling"`
}

// Text says what the rules require at the measured share.
func (b RuledBody) Text() string {
	r := &b.Ratification
	if r.Approvals == 0 {
		return "confirmation of correction " + b.ID + " was " + words.NoRatification(r.Share, r.Rules)
	}
	return "correction " + b.ID + " needed confirmation from " + words.Plural(int64(r.Approvals), "other operator") + " (approval rule: " + strings.Join(r.Rules, ", ") + ")"
}

type OverdueBody struct {
	ID string `json:"id"`
}
