package console

import (
	"cmp"
	"errors"
	"net/url"
	"slices"

	"andon/api"
	"andon/api/client"
)

// operatorRole is a role with a summary of its permissions.
type operatorRole struct{ Name, Summary string }

var operatorRoles = []operatorRole{
	{"viewer", "Sees corrections and the plan."},
	{"responder", "Applies corrections and works on incidents."},
	{"commander", "Also lifts corrections and makes decisions."},
	{"approver", "Approves and confirms the actions of others, and works on filings."},
	{"auditor", "Reads the full audit log and erases personal data."},
	{"reporter", "Sends signals and files reports, but cannot restrict models."},
	{"administrator", "Manages operators and API keys."},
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
	list, err := get[api.OperatorList](v, "/operators")
	if err != nil {
		return err
	}
	duty, err := get[api.OnCall](v, "/on-call")
	if err != nil {
		return err
	}
	d := &operatorsData{settingsResult: result, Roles: operatorRoles, OnCall: map[string]bool{}, Ask: v.whoMayInstead("administrator")}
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
	op, err := post[api.NamedOperator](v, "/operators", api.NewOperator{Name: name, Roles: v.r.PostForm["roles"]})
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
	op, err := post[api.NamedOperator](v, "/operators/"+url.PathEscape(v.r.PathValue("id"))+"/roles", api.NewRoles{Roles: v.r.PostForm["roles"], Reason: reason})
	if err != nil {
		return v.rejectSettingsForm("roles", err, v.showOperators)
	}
	return v.showOperators(settingsResult{Done: "The roles of " + op.Name + " were saved."})
}

func (v *visit) deleteOperator() error {
	var op api.NamedOperator
	if err := v.deleteWithReason("/operators/"+url.PathEscape(v.r.PathValue("id")), &op); err != nil {
		return v.rejectSettingsForm("delete", err, v.showOperators)
	}
	return v.showOperators(settingsResult{Done: "Operator " + op.Name + " was deleted."})
}
