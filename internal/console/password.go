package console

import (
	"errors"
	"net/http"

	"andon/api"
	"andon/api/client"
	"andon/internal/domain/people"
	"andon/internal/ops"
)

func passwordRoutes() []route {
	return []route{
		{"GET /invitation", (*visit).showInvitation},
		{"POST /invitation", (*visit).acceptInvitation},
		{"GET /settings/password", withoutResult((*visit).showPassword)},
		{"POST /settings/password", (*visit).changePassword},
	}
}

// checkNewPassword validates the two fields of a new password for an operator.
func (v *visit) checkNewPassword(name string) error {
	if v.r.PostFormValue("password") != v.r.PostFormValue("repeated") {
		return problem("invalid_field", "The two passwords do not match. Enter them again.")
	}
	if err := people.CheckPassword(v.r.PostFormValue("password"), name); err != nil {
		return problem("invalid_field", capital(err.Error()))
	}
	return nil
}

func (v *visit) savePassword(as *client.Client) error {
	password := api.NewPassword{Password: v.r.PostFormValue("password"), Current: v.r.PostFormValue("current")}
	_, err := ops.Do(v.r.Context(), as, ops.Send(ops.SetPassword, password))
	return err
}

func (v *visit) showPassword(result settingsResult) error {
	return v.show("settings-password", "settings", "Your password", result)
}

func (v *visit) changePassword() error {
	me, err := v.fetchReader()
	if err != nil {
		return err
	}
	if err = v.checkNewPassword(me.Name); err == nil {
		err = v.savePassword(v.client())
	}
	if err != nil {
		return v.rejectSettingsForm("password", err, v.showPassword)
	}
	show := v.showPassword
	if len(me.Factors) == 0 { // the first password is a step of the checklist
		show = v.showSetup
	}
	return show(settingsResult{Done: "Your password was saved. Use it to log in as " + me.Name + "."})
}

// invitationData is the form with which a new operator chooses a password. The code is the operator's token.
type invitationData struct{ Name, Code, Wrong string }

func (v *visit) showInvitation() error {
	return v.write(http.StatusOK, "invitation", &page{Title: "Accept your invitation", Data: invitationData{}})
}

func (v *visit) acceptInvitation() error {
	d := &invitationData{Code: v.trimmedField("code")}
	err := v.enrollWithPassword(d)
	if p, ok := errors.AsType[*client.Problem](err); ok {
		if d.Wrong = explained(p); p.Status == http.StatusUnauthorized {
			d.Wrong = "This invitation code is not valid, or was already used. If you did not use it, ask an administrator to delete your account and add you again."
		}
		return v.write(p.Status, "invitation", &page{Title: "Accept your invitation", Data: d})
	} else if err != nil {
		return err
	}
	return v.begin(api.LogIn{Name: d.Name, Password: v.r.PostFormValue("password")}, loginData{Next: "/", Name: d.Name})
}

// enrollWithPassword replaces the code, which the administrator has seen, and sets the password. It
// puts the replacement in d, so that the operator can retry if saving the password fails.
func (v *visit) enrollWithPassword(d *invitationData) error {
	if d.Code == "" { // the API would use the browser's session instead
		return problem("invalid_field", "Enter the invitation code that your administrator sent you.")
	}
	invited := v.client()
	invited.Token = d.Code
	me, err := ops.Do(v.r.Context(), invited, ops.Call(ops.GetCurrentOperator))
	if err != nil {
		return err
	}
	d.Name = me.Name
	if me.Enrolled && len(me.Factors) > 0 {
		return problem("enrolled", "This account is already set up. Log in as "+me.Name+".")
	}
	if err := v.checkNewPassword(me.Name); err != nil {
		return err
	}
	if !me.Enrolled {
		op, err := ops.Do(v.r.Context(), invited, ops.Call(ops.EnrollOperator))
		if err != nil {
			return err
		}
		d.Code, invited.Token = op.Token, op.Token
	}
	return v.savePassword(invited)
}
