package console

import (
	"net/url"
	"strings"

	"andon/api"
)

// approvalData is something that others have to approve.
type approvalData struct {
	api.PendingAct
	Written string // reason that was not accepted
	Wrong   string
}

func (d *approvalData) exercise() bool { return d.Exercise }

// Left returns how many approvals are still needed.
func (d *approvalData) Left() int { return max(0, d.Takes.Approvals-d.Counted) }

func (v *visit) approval() error { return askApproval(v, "", "") }

func askApproval(v *visit, reason, wrong string) error {
	a, err := get[api.PendingAct](v, "/approvals/"+url.PathEscape(v.r.PathValue("id")))
	if err != nil {
		return err
	}
	return v.show("approval", "", capital(a.Says), &approvalData{a, reason, wrong})
}

// postApproval approves, declines or withdraws a request.
func postApproval(v *visit) error {
	at := "/approvals/" + url.PathEscape(v.r.PathValue("id"))
	do, reason := v.r.PostFormValue("do"), strings.TrimSpace(v.r.PostFormValue("reason"))
	if do != "approve" && do != "decline" && do != "withdraw" {
		return askApproval(v, reason, "Choose what to do.")
	}
	if do == "decline" && reason == "" {
		return askApproval(v, "", "Say why you decline: the one who asked reads it.")
	}
	_, err := post[api.PendingAct](v, at+"/"+do, api.Lift{Reason: reason})
	if p := correctable(err); p != nil {
		return askApproval(v, reason, explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo(at)
}
