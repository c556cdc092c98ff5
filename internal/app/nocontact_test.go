package app

import (
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestAReleasedNoticeNamesAnOrgWithoutAContact(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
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
		for _, verb := range []string{"show", "approve", "show"} {
			in.says(in.printed("notices", verb, id), "cannot notify 1 affected organization...no contact", "initech")
		}
	})
}

func TestConsole_TellsACustomerWithoutAPlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.colleague("lead-3", "commander")
		in.post("/incidents", `{"title":"A campaign","severity":"SEV-3"}`)
		in.post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"],"users":["u-1","u-2"]},"reason":"abuse","incident":"i-1"}`)
		in.eventually("the incident suggests telling acme", func() bool {
			return strings.Contains(in.printed("incidents", "show", "i-1"), "Run: andon notices send --to ADDRESS --org acme --incident i-1 --preview")
		})
		preview := in.printed("notices", "send", "--to", "desk@acme.example", "--org", "acme", "--incident", "i-1", "--preview")
		in.says(preview, "We have blocked 2 of your users.", "Nothing was sent.", "notices send --to desk@acme.example --org acme --incident i-1\n")
		v.opens("/incidents/i-1/notices").follows("Add a contact").presses("Add contact", "org", "globex", "email", "not an address").reads("not a valid email address")
		v.presses("Add contact", "email", "desk@globex.example").reads("Notices for globex now go to desk@globex.example.")
		v.opens("/incidents/i-1").reads("Tell acme").follows("Write notice").reads("desk@globex.example")
		v.presses("Preview", "address", "security@example.com").reads("Hello acme,", "We have blocked 2 of your users.").presses("Send to 1 contact")
		in.says(in.printed("notices", "show", "n-1"), "security@example.com", "We have blocked 2 of your users.")
	})
}
