package console

import (
	"andon/api"
	"andon/authority"
	"andon/internal/ops"
)

// May reports whether the reader may use an operation of the API. A template names the operation that a button
// calls, as in {{if $.May "decideAppeal"}}. This only decides what the page offers, because the API checks again.
func (p *page) May(id string) (bool, error) {
	spec, err := findOperation(id)
	if err != nil {
		return false, err
	}
	return mayUse(p.Me, spec), nil
}

// WhoMay returns the operators who may use an operation, for the template "ask". It takes several requests, so call
// it only for a reader who lacks the permission.
func (p *page) WhoMay(id string) (*whomToAsk, error) {
	spec, err := findOperation(id)
	if err != nil {
		return nil, err
	}
	return whoMay(p.visit, listRequiredRoles(spec)), nil
}

// describeRequiredRoles says who may use an operation, such as "a responder or a commander". In a template, write
// {{rolesFor "endMute"}}.
func describeRequiredRoles(id string) (string, error) {
	spec, err := findOperation(id)
	if err != nil {
		return "", err
	}
	return oneOf(listRequiredRoles(spec)), nil
}

// listRequiredRoles returns the roles that may use an operation. It names administrators, who may use every
// operation, only if nobody else may.
func listRequiredRoles(spec *ops.Spec) []string {
	if spec.Permission.Roles == ops.Administrators {
		return spec.Permission.Holders().Names()
	}
	return spec.Permission.Roles.Names()
}

// mayUse reports whether an operator, who is nil before the login, may use an operation.
func mayUse(operator *api.Operator, spec *ops.Spec) bool {
	return spec.Open || hasPermission(operator, spec.Permission)
}

func hasPermission(operator *api.Operator, permission ops.Permission) bool {
	if operator == nil {
		return false
	}
	var roles authority.Set
	for _, name := range operator.Roles {
		roles |= authority.SetOf(authority.Role(name))
	}
	return permission.Allows(roles)
}

// fetchReader returns the operator who is logged in.
func (v *visit) fetchReader() (*api.Operator, error) {
	return fetchPointer(v, ops.Call(ops.GetCurrentOperator))
}

// askUnlessAllowed returns whom to ask, or nil if the reader may use the operation.
func (v *visit) askUnlessAllowed(spec *ops.Spec) *whomToAsk {
	reader, err := v.fetchReader()
	if err != nil || mayUse(reader, spec) { // An error is reported when the page's frame reads the operator again.
		return nil
	}
	return whoMay(v, listRequiredRoles(spec))
}
