package authority

import (
	"fmt"
	"strings"

	"andon/internal/lib/slicesx"
)

// Role is a role of an operator. An operator can have several.
type Role string

// The roles.
const (
	Viewer        Role = "viewer"        // reads
	Responder     Role = "responder"     // restricts, writes into incidents
	Commander     Role = "commander"     // leads an incident: restricts, proposes to loosen, decides
	Approver      Role = "approver"      // approves or declines what others propose
	Auditor       Role = "auditor"       // reads everything, including the ledger and concerns; reviews
	Administrator Role = "administrator" // manages operators, keys, gateways and plans
	Reporter      Role = "reporter"      // sends signals, and files reports with authorities and peers; cannot restrict
)

// Roles lists all roles in the order in which they are shown.
var Roles = []Role{Viewer, Responder, Commander, Approver, Auditor, Administrator, Reporter}

// Set is a set of roles. The zero value is empty.
type Set uint8

// SetOf returns the set of these roles, without unknown ones.
func SetOf(roles ...Role) Set {
	var s Set
	for i, r := range Roles {
		for _, x := range roles {
			if x == r {
				s |= 1 << i
			}
		}
	}
	return s
}

// All is the set of all roles.
var All = SetOf(Roles...)

// Meets reports whether the sets have a role in common.
func (s Set) Meets(t Set) bool { return s&t != 0 }

// Has reports whether r is in s.
func (s Set) Has(r Role) bool { return s.Meets(SetOf(r)) }

// List returns the roles in s, in the order of Roles.
func (s Set) List() []Role {
	out := []Role{}
	for i, r := range Roles {
		if s&(1<<i) != 0 {
			out = append(out, r)
		}
	}
	return out
}

// Names returns the roles in s as text.
func (s Set) Names() []string {
	return slicesx.Strings(s.List())
}

// String returns the roles, separated by commas; "no role" for the empty set.
func (s Set) String() string {
	if s == 0 {
		return "no role"
	}
	return strings.Join(s.Names(), ", ")
}

// ParseRoles parses roles by name. It fails if there is none, or an unknown one.
func ParseRoles(names ...string) (Set, error) {
	var s Set
	for _, n := range names {
		one := SetOf(Role(n))
		if one == 0 {
			return 0, fmt.Errorf("%q is not a role; use one of %s", n, All)
		}
		s |= one
	}
	if s == 0 {
		return 0, fmt.Errorf("at least one role is required; use one of %s", All)
	}
	return s, nil
}
