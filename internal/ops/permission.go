package ops

import (
	"fmt"
	"maps"
	"slices"

	"andon/authority"
)

// Permission says which roles may use some operations. Administrators have every permission. Whether a
// correction may be lifted, a plan applied or a rule waived also depends on the approval rules.
type Permission struct {
	Name  string        // as the scopes of an API token name it, such as "appeal.decide"
	Roles authority.Set // besides administrators
}

// The usual sets of roles. Where every role may act on accounts, tokens or login sessions, it is only on its own.
var (
	Administrators authority.Set // nobody else
	Actors         = authority.SetOf(authority.Responder, authority.Commander)
	Deciders       = Actors | approvers
	Overseers      = Deciders | auditors
	Readers        = Overseers | reporters

	commanders = authority.SetOf(authority.Commander)
	approvers  = authority.SetOf(authority.Approver)
	auditors   = authority.SetOf(authority.Auditor)
	reporters  = authority.SetOf(authority.Reporter)
)

// AnyOperator is the permission that every operator and every API token has, whatever its scopes.
var AnyOperator = Permission{Roles: authority.All}

// permissions has the roles of all permissions, by name.
var permissions = map[string]authority.Set{}

// allow declares a permission. Operations that share a permission share its variable.
func allow(name string, roles authority.Set) Permission {
	if _, exists := permissions[name]; exists {
		panic(fmt.Sprintf("ops: the permission %q is declared twice", name))
	}
	permissions[name] = roles
	return Permission{Name: name, Roles: roles}
}

// FindPermission returns the permission with a name. If there is none, only administrators have the result.
func FindPermission(name string) Permission {
	return Permission{Name: name, Roles: permissions[name]}
}

// PermissionNames returns the sorted names of all permissions.
func PermissionNames() []string { return slices.Sorted(maps.Keys(permissions)) }

// Holders returns all roles that have the permission, including administrators.
func (p Permission) Holders() authority.Set {
	return p.Roles | authority.SetOf(authority.Administrator)
}

// Allows reports whether one of the roles has the permission.
func (p Permission) Allows(roles authority.Set) bool { return roles.Meets(p.Holders()) }
