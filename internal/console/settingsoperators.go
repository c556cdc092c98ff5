package console

import (
	"cmp"
	"errors"
	"slices"

	"andon/api"
	"andon/api/client"
	"andon/authority"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func operatorRoutes() []route {
	return []route{
		{"GET /settings/operators", withoutResult((*visit).showOperators)},
		{"POST /settings/operators", (*visit).addOperator},
		{"POST /settings/operators/{id}/roles", (*visit).changeOperatorRoles},
		{"POST /settings/operators/{id}/delete", (*visit).deleteOperator},
	}
}

// operatorRole is a role with a summary of its permissions.
type operatorRole struct{ Name, Summary string }

var roleSummaries = map[authority.Role]string{
	authority.Viewer:        "Sees corrections and the plan.",
	authority.Responder:     "Applies corrections and works on incidents.",
	authority.Commander:     "Also lifts corrections and makes decisions.",
	authority.Approver:      "Approves and confirms the actions of others, and works on filings.",
	authority.Auditor:       "Reads the full audit log and erases personal data.",
	authority.Administrator: "Manages operators and API keys.",
	authority.Reporter:      "Sends signals and files reports, but cannot restrict models.",
}

// listOperatorRoles returns the roles that the forms offer.
func listOperatorRoles() []operatorRole {
	return slicesx.Map(authority.Roles, func(role authority.Role) operatorRole {
		return operatorRole{string(role), roleSummaries[role]}
	})
}

// operatorsData is the page of operators.
type operatorsData struct {
	settingsResult
	searchedRows[api.NamedOperator]
	Edited *api.NamedOperator
	Roles  []operatorRole
	OnCall map[string]bool // by name
	Ask    *whomToAsk
}

// Initials returns the text of an operator's avatar.
func (*operatorsData) Initials(name string) string {
	return (&page{Me: &api.Operator{Name: name}}).Initials()
}

func (v *visit) showOperators(result settingsResult) error {
	list, err := fetch(v, ops.Call(ops.ListOperators))
	if err != nil {
		return err
	}
	duty, err := fetch(v, ops.Call(ops.GetOnCall))
	if err != nil {
		return err
	}
	d := &operatorsData{
		settingsResult: result,
		Roles:          listOperatorRoles(),
		OnCall:         map[string]bool{},
		Ask:            v.askUnlessAllowed(ops.ChangeRoles.Spec),
	}
	for _, roster := range duty.Rosters {
		for _, name := range roster.OnCall {
			d.OnCall[name] = true
		}
	}
	current := slices.DeleteFunc(list.Operators, func(op api.NamedOperator) bool { return !op.RemovedAt.IsZero() })
	d.searchedRows = searchRows(v, "/settings/operators", "Name or role", current, func(op api.NamedOperator) string { return op.Name + " " + op.Role })
	id := cmp.Or(v.r.PathValue("id"), v.r.URL.Query().Get("edit"))
	if i := slices.IndexFunc(current, func(op api.NamedOperator) bool { return op.ID == id }); i >= 0 && d.Ask == nil && result.Done == "" {
		d.Edited = &current[i]
	}
	return v.show("settings-operators", "settings", "Operators", d)
}

func (v *visit) addOperator() error {
	name := v.trimmedField("name")
	if len(v.r.PostForm["roles"]) == 0 {
		return v.rejectSettingsForm("add", problem("invalid_field", "Select at least one role."), v.showOperators)
	}
	op, err := send(v, ops.Send(ops.CreateOperator, api.NewOperator{Name: name, Roles: v.r.PostForm["roles"]}))
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == "approval_needed" {
		err = problem("invalid_field", p.Detail+" Add the operator as a viewer, and then select Edit to request the other roles.")
	}
	if err != nil {
		return v.rejectSettingsForm("add", err, v.showOperators)
	}
	return v.showOperators(settingsResult{Done: "An invitation code for " + op.Name + " was created.", Secret: op.Token})
}

func (v *visit) changeOperatorRoles() error {
	reason := v.trimmedField("reason")
	op, err := send(v, ops.Send(ops.ChangeRoles, api.NewRoles{Roles: v.r.PostForm["roles"], Reason: reason}, v.r.PathValue("id")))
	if err != nil {
		return v.rejectSettingsForm("roles", err, v.showOperators)
	}
	return v.showOperators(settingsResult{Done: "The roles of " + op.Name + " were saved."})
}

func (v *visit) deleteOperator() error {
	op, err := send(v, ops.Call(ops.RemoveOperator, v.r.PathValue("id")).With("reason", v.trimmedField("reason")))
	if err != nil {
		return v.rejectSettingsForm("delete", err, v.showOperators)
	}
	return v.showOperators(settingsResult{Done: "Operator " + op.Name + " was deleted.", Warnings: op.Warnings})
}
