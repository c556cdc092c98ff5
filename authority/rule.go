package authority

import (
	"andon/correction"
)

// Act is a class of actions that rules apply to.
type Act string

// The acts.
const (
	Tighten      Act = "tighten"      // a correction is put in force, made stricter or extended
	Loosen       Act = "loosen"       // a correction is lifted or relaxed, or an earlier state restored
	Irreversible Act = "irreversible" // weights are sealed or destroyed (L5, L6)
	ApplyPlan    Act = "plan"         // a version of the plan is put in force, or a finding is waived
	Decide       Act = "decide"       // a decision is made in an incident
	Unmask       Act = "unmask"       // personal data is read or erased
	Staff        Act = "staff"        // an operator gets a role that can act or decide
	Rekey        Act = "rekey"        // a signing key is replaced
	Disclose     Act = "disclose"     // a filing is finalized, a regime is ruled out, or a bundle is sent to a peer
	Instruct     Act = "instruct"     // a correction that changes the system prompt is applied or extended
	Transcripts  Act = "transcripts"  // recorded transcripts are read, searched or replayed
)

// Acts lists all acts.
var Acts = []Act{Tighten, Loosen, Irreversible, ApplyPlan, Decide, Unmask, Staff, Rekey, Disclose, Instruct, Transcripts}

// What happens when a deadline passes without enough approvals.
const (
	Lapse = "lapse" // a restriction ends; a proposal is closed without being carried out
	Stay  = "stay"  // a restriction stays, overdue, with an alarm; a proposal stays open, with an alarm
)

// Limits of the values in a rule.
const (
	MaxApprovals = 9
	MinWithin    = correction.Duration(5 * 60e9)
	MaxWithin    = correction.Duration(30 * 24 * 3600e9)

	defaultWithin = correction.Duration(3600e9)
)

// Rule says who may do an act, and what it takes. All given conditions must be met; a rule
// without conditions applies to every case of its acts. Unknown values meet a condition: an
// unmeasured share counts as everything. If several rules apply, the strictest value of each
// field counts: see [Answer].
type Rule struct {
	Name string `json:"name" yaml:"name"`
	Acts []Act  `json:"acts" yaml:"acts"`

	// Conditions.
	Kinds       []string `json:"kinds,omitempty" yaml:"kinds,omitempty"`               // kinds of correction, or "actuator"; for a stop also one level, "L4", or a level and above, "L3+"
	ShareOver   float64  `json:"share_over,omitempty" yaml:"share_over,omitempty"`     // it reaches more than this share of traffic, 0 to 1
	Severities  []int    `json:"severities,omitempty" yaml:"severities,omitempty"`     // severities of the incident, 1 to 4
	TermsForbid bool     `json:"terms_forbid,omitempty" yaml:"terms_forbid,omitempty"` // the terms of a customer that it reaches do not permit it, or only with notice

	// Requirements. If several rules apply, a default counts only if none of them gives the field.
	Roles     []Role              `json:"roles" yaml:"roles"`                             // who may do it, or propose it
	Approvals int                 `json:"approvals,omitempty" yaml:"approvals,omitempty"` // how many others have to approve: restrictions afterwards, everything else before; 0 to 9
	Approvers []Role              `json:"approvers,omitempty" yaml:"approvers,omitempty"` // roles of those who approve; default approver and commander
	Within    correction.Duration `json:"within,omitempty" yaml:"within,omitempty"`       // how long the others have, 5m to 30d; default 1h
	Then      string              `json:"then,omitempty" yaml:"then,omitempty"`           // lapse or stay; default: a restriction stays, everything else lapses
}

// Question describes an act, as far as it is known.
type Question struct {
	Act         Act      `json:"act"`
	Kind        string   `json:"kind,omitempty"`     // kind of the correction; "" if the act is not about one
	Level       string   `json:"level,omitempty"`    // level of a stop, "L0" to "L6"
	Share       *float64 `json:"share,omitempty"`    // share of traffic that it reaches; nil: not measured
	Severity    int      `json:"severity,omitempty"` // severity of the incident; 0: unknown
	TermsForbid bool     `json:"terms_forbid,omitempty"`

	Loosens string `json:"loosens,omitempty"` // ID of the correction that the act lifts or weakens; no rule depends on it

	Contracts string `json:"-"` // with TermsForbid: what the terms say, as a clause for messages; no rule depends on it

	Shadow bool `json:"-"` // about a correction in shadow mode, which changes nothing for callers: no rule is about it
}

// Answer says what an act takes.
type Answer struct {
	Rules     []string            `json:"rules"` // names of the rules that apply
	Roles     []Role              `json:"roles"` // who may do or propose it; empty: nobody
	Approvals int                 `json:"approvals"`
	Approvers []Role              `json:"approvers"`
	Within    correction.Duration `json:"within"`
	Then      string              `json:"then"`

	DefaultApprovers bool `json:"default_approvers,omitzero"` // no rule names approvers, so a later one that does decides
}

// May reports whether an operator with these roles may do or propose it.
func (a *Answer) May(roles Set) bool { return roles.Meets(SetOf(a.Roles...)) }

// Limit limits how often one person may restrict before others have ratified it.
type Limit struct {
	Name  string              `json:"name" yaml:"name"`
	Kinds []string            `json:"kinds,omitempty" yaml:"kinds,omitempty"` // kinds as in a rule; default: all
	Count int                 `json:"count" yaml:"count"`                     // number of corrections by one person that nobody else has ratified, 1 to 10,000
	Per   correction.Duration `json:"per" yaml:"per"`                         // 1m to 30d
}
