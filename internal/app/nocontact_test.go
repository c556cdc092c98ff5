package app

import (
	"slices"
	"testing"

	"andon/api"
	"andon/plan"
)

func TestAReleasedNoticeNamesAnOrgWithoutAContact(t *testing.T) {
	t.Parallel()
	in, desk := install(t), newInbox(t)
	in.team(func(p *plan.Plan) {
		p.Contacts = append(p.Contacts, plan.Contact{Name: "desk", Orgs: []string{"acme"}, Channels: []plan.Channel{{Kind: "webhook", Address: desk.URL}}})
	}, map[string]string{})
	var initech struct {
		Secret string `json:"secret"`
	}
	in.command(in.a.OperatorToken, "POST", "/keys", `{"org":"initech"}`, &initech)
	in.eventually("the gateway knows the key", func() bool {
		status, _, _ := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", initech.Secret, `{"model":"sim-large","messages":[{"role":"user","content":"hello"}]}`)
		return status == 200
	})
	in.expect("before the stop", 200, in.d.CallerKey, "sim-large")
	in.recorded("model=sim-large", 2)
	in.post("/corrections?hold_down=override", stopOfLarge)
	var id string
	in.eventually("a notice to customers is held", func() bool {
		var l api.NoticeList
		in.command(in.a.OperatorToken, "GET", "/notices", "", &l)
		if i := slices.IndexFunc(l.Notices, func(n api.Notice) bool { return n.Audience == "customers" }); i >= 0 {
			id = l.Notices[i].ID
		}
		return id != ""
	})
	for _, verb := range []string{"show", "release", "show"} {
		in.says(in.printed("notices", verb, id), "cannot notify 1 affected organization...no contact", "initech")
	}
}
