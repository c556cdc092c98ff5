package incident

import (
	"fmt"
	"slices"
	"time"

	"andon/internal/lib/words"
)

// Role is an operator's role in an incident. It gives no permissions except to see the
// incident; package authority has the permissions.
type Role string

// Commander leads the incident. There is exactly one until it is closed.
const Commander Role = "commander"

// Roles lists all roles.
var Roles = []Role{Commander, "deputy", "scribe", "liaison", "investigator", "communications", "legal"}

// RoleHeld is a period in which an operator had a role.
type RoleHeld struct {
	Role     Role      `json:"role"`
	Operator string    `json:"operator"`
	From     time.Time `json:"from"`
	Until    time.Time `json:"until,omitzero"` // zero: still held
	By       string    `json:"by"`
	EndedBy  string    `json:"ended_by,omitempty"`
}

// RoleChange gives an operator a role, or ends it. To change the commander, give the role to
// the next one, which ends it for the previous one.
type RoleChange struct {
	Role     Role   `json:"role"`
	Operator string `json:"operator"`
	End      bool   `json:"end,omitzero"`
	Text     string `json:"text,omitempty"` // what is handed over
}

func (RoleChange) kind() string { return "incident.role" }

const maxRoles = 1000 // periods in one incident

func (x RoleChange) step(_ *Book, in *Incident, m Meta) (func(), error) {
	if err := oneOf("role", x.Role, Roles); err != nil {
		return nil, err
	}
	if err := line("operator", x.Operator, MaxName); err != nil {
		return nil, err
	}
	if x.Text != "" {
		if err := text("text", x.Text, MaxReason); err != nil {
			return nil, err
		}
	}
	held := slices.IndexFunc(in.Roles, func(r RoleHeld) bool {
		return r.Role == x.Role && r.Until.IsZero() && (r.Operator == x.Operator)
	})
	if x.End {
		switch {
		case held < 0:
			return nil, &Error{Code: CodeState, Field: "operator", Detail: fmt.Sprintf("Operator %s does not have the role %s in incident %s, so there is no role to end.", words.QuoteInput(x.Operator), x.Role.describe(), in.ID), Allowed: in.holders(x.Role), Value: x.Operator}
		case x.Role == Commander:
			return nil, &Error{Code: CodeState, Field: "role", Detail: "Incident " + in.ID + " must have a lead until it is closed.", Hint: "Hand over to another operator instead: andon incidents role " + in.ID + " lead OPERATOR"}
		}
		return func() { in.Roles[held].Until, in.Roles[held].EndedBy = m.At, m.Actor }, nil
	}
	if held >= 0 {
		return nil, &Error{Code: CodeState, Field: "operator", Detail: fmt.Sprintf("Operator %s already has the role %s in incident %s.", x.Operator, x.Role.describe(), in.ID)}
	}
	if len(in.Roles) >= maxRoles {
		return nil, &Error{Code: CodeFull, Detail: fmt.Sprintf("Incident %s has reached the limit of %d role assignments.", in.ID, maxRoles)}
	}
	return func() {
		if x.Role == Commander {
			for i := range in.Roles {
				if r := &in.Roles[i]; r.Role == Commander && r.Until.IsZero() {
					r.Until, r.EndedBy = m.At, m.Actor
				}
			}
		}
		in.Roles = append(in.Roles, RoleHeld{Role: x.Role, Operator: x.Operator, From: m.At, By: m.Actor})
	}, nil
}

func (in *Incident) holders(role Role) []string {
	var out []string
	for _, r := range in.Roles {
		if r.Role == role && r.Until.IsZero() {
			out = append(out, r.Operator)
		}
	}
	return out
}

// Lead returns the current commander; "" if the incident is closed.
func (in *Incident) Lead() string {
	for _, r := range in.Roles {
		if r.Role == Commander && r.Until.IsZero() {
			return r.Operator
		}
	}
	return ""
}

// describe returns the name of a role in messages.
func (r Role) describe() string {
	switch r {
	case Commander:
		return "lead"
	case "communications", "legal":
		return string(r) + " contact"
	}
	return string(r)
}
