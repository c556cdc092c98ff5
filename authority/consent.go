package authority

import (
	"slices"
	"time"

	"andon/internal/lib/words"
)

// Consent says how many other operators have to agree to an act, and which of them count.
// Approvals, ratifications, custody steps and reviews use it, with different fields. For
// example, two approvers have to agree to a lift that ann asked for at 10:00:
//
//	Consent{Need: 2, Roles: SetOf(Approver), AskedBy: []string{"ann"}, AskedAt: tenOClock}
//
// The state is computed from the ledger with this rule. Changing the rule would compute another
// state from old ledgers.
type Consent struct {
	Need    int
	Roles   Set       // an operator needs one of these roles, now and when it was asked for; Anyone: none is needed
	AskedBy []string  // ids of the operators who did it or asked for it; they do not count
	AskedAt time.Time // operators who were added later do not count; zero: they do
	Given   []string  // ids of the operators who agreed and count
}

// Anyone matches every operator, whatever their roles.
const Anyone = ^Set(0)

// Person holds the data about an operator who agrees.
type Person struct {
	ID      string
	Active  bool // false: it was removed, or never existed
	Created time.Time
	Roles   Set                 // now
	RolesAt func(time.Time) Set // at an earlier time
}

// Refusal says why an operator's approval does not count; "" if it counts.
type Refusal string

// The refusals, in the order in which they are checked.
const (
	NotActive  Refusal = "is no longer an operator"
	Twice      Refusal = "has already approved it"
	Asked      Refusal = "asked for it"
	NoRole     Refusal = "acts without the role"
	CameLater  Refusal = "became an operator after it was asked for"
	RoleIsLate Refusal = "was given the role after it was asked for"
)

// WhyNot says why an operator's approval does not count. Operators who were added, or got the
// role, only after the act was asked for do not count: otherwise the one who asks could choose
// who agrees.
func (c *Consent) WhyNot(p Person) Refusal {
	switch {
	case !p.Active:
		return NotActive
	case slices.Contains(c.Given, p.ID):
		return Twice
	case slices.Contains(c.AskedBy, p.ID):
		return Asked
	case c.Roles != Anyone && !p.Roles.Meets(c.Roles):
		return NoRole
	case !c.AskedAt.IsZero() && p.Created.After(c.AskedAt):
		return CameLater
	case !c.AskedAt.IsZero() && c.Roles != Anyone && !p.RolesAt(c.AskedAt).Meets(c.Roles):
		return RoleIsLate
	}
	return ""
}

// Words returns the refusal as text, to follow "an operator who".
func (c *Consent) Words(why Refusal) string {
	if why == NoRole {
		return string(why) + " " + words.Either(c.Roles.Names())
	}
	return string(why)
}

// Give adds an operator's approval if it counts, and reports whether it does.
func (c *Consent) Give(p Person) bool {
	if c.WhyNot(p) != "" {
		return false
	}
	c.Given = append(c.Given, p.ID)
	return true
}

// Met reports whether enough operators have agreed.
func (c *Consent) Met() bool { return len(c.Given) >= c.Need }
