package integration

import (
	"fmt"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
)

// blockUsers blocks users of an organization for incident i-1.
func (w *noticeWorld) blockUsers(org, users string) {
	w.Helper()
	w.do(201, "POST /corrections", fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":[%q],"users":[%s]},"reason":"internal","incident":"i-1"}`, org, users), nil)
}

// newCampaign returns a world without a plan and a mail server, in which users of acme and globex are blocked.
func newCampaign(t *testing.T) *noticeWorld {
	w := newNoticeWorldWithoutPlan(t)
	w.do(201, "POST /incidents", `{"title":"a campaign","severity":"SEV-3"}`, nil)
	w.blockUsers("acme", `"u-1","u-2"`)
	w.blockUsers("globex", `"u-3","u-4","u-5"`)
	return w
}

func TestAddress_ReadsOnlyAboutItsOwnOrganization(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newCampaign(t)
		var p api.NoticePreview
		w.do(200, "POST /notices/preview", `{"to":["desk@acme.example","desk@globex.example","desk@acme.other.example"],"incident":"i-1"}`, &p)
		if len(p.Others) != 2 {
			t.Fatalf("want three notices: %+v", p)
		}
		acme, globex, unknown := p, p.Others[0], p.Others[1]
		if !strings.Contains(acme.Text, "Hello acme,\n\nWe have blocked 2 of your users.") || strings.Contains(acme.Text, "3 of") || !strings.Contains(globex.Text, "3 of your users") {
			t.Errorf("%s\n%s", acme.Text, globex.Text)
		}
		if strings.Contains(unknown.Text, "blocked") || len(unknown.Warnings) != 1 {
			t.Errorf("%+v", unknown)
		}

		w.says("/incidents/i-1", `"untold":[{"org":"acme"},{"org":"globex"}]`)
		n := w.send(`{"to":["security@example.com"],"org":"acme","incident":"i-1"}`)
		if !n.NeedsMailServer || n.Deliveries[0].Address != "security@example.com" || n.Untold != nil {
			t.Errorf("%+v", n)
		}
		w.says("/overview", "has not reached security@example.com")
		w.says("/incidents/i-1", `"untold":[{"org":"globex"}]`)
		w.says("/notices/"+n.ID, "control.notices.smtp")
		w.says("/notices/"+n.ID, `"state":"queued","kind":"first"`)

		w.stop()
		w.start()
		w.lift("c-1")
		last := w.find("the last notice", func(n *api.Notice) bool { return n.Kind == "last" })
		if !strings.Contains(last.Text, "Those 2 users have access again.") || last.Deliveries[0].Address != "security@example.com" {
			t.Errorf("%+v", last)
		}
		w.c.View(func(s *state.State) {
			if stored := fmt.Sprintf("%+v", *s.Notices.Get(n.ID)); strings.Contains(stored, "@") {
				t.Errorf("an entry has the address: %s", stored)
			}
		})

		const password = `{"password":"amber kettle orbits seven meadows"}`
		w.do(200, "PUT /password", password, nil)
		w.do(200, "POST /step-up", password, nil)
		w.do(200, "POST /personal/"+n.Deliveries[0].Personal+"/erase", `{"reason":"they asked for it"}`, nil)
		if shown := w.do(200, "GET /notices", "", nil); strings.Contains(shown, "security@") {
			t.Errorf("the erased address is shown: %s", shown)
		}
	})
}

func TestAddress_NeedsAKnownOrganization(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newCampaign(t)
		const misspelled = `{"to":["sec@acme.example"],"org":"acmee","incident":"i-1"}`
		if got := w.do(422, "POST /notices", misspelled, nil); !strings.Contains(got, "Did you mean acme?") {
			t.Error(got)
		}
		w.do(201, "POST /customer-contacts", `{"org":"acmee","email":"desk@example.com"}`, nil)
		w.do(200, "POST /notices/preview", misspelled, nil)
	})
}

func TestAddress_MustBeSafeInAHeader(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorldWithoutPlan(t)
		for _, address := range []string{
			`a@acme.example\r\nBcc: b@acme.example`, `Desk <a@acme.example>`, `a@acme.example,b@acme.example`, `a@acme`, `@acme.example`,
			`a b@acme.example`, `ä@acme.example`, strings.Repeat("a", 65) + "@acme.example", "a@" + strings.Repeat("b", 250) + ".example",
		} {
			w.do(422, "POST /notices", `{"to":["`+address+`"],"text":"Hello"}`, nil)
			w.do(422, "POST /customer-contacts", `{"org":"acme","email":"`+address+`"}`, nil)
		}
	})
}

func TestAddress_OfAnAuthorityNeedsTwoApprovals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply(`{kind: webhook, address: "HOOKS/regulator"}`, `{kind: email, address: office@authority.example}`)
		if n := w.send(`{"to":["Office@authority.example"],"org":"acme","text":"A report."}`); n.State != "held" || n.Audience != "authorities" {
			t.Errorf("%+v", n)
		}
		w.do(422, "POST /customer-contacts", `{"org":"acme","email":"office@authority.example"}`, nil)
	})
}

func TestAddress_LearnsNothingOfAConfidentialIncident(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorldWithoutPlan(t)
		w.do(201, "POST /incidents", `{"title":"stolen weights","severity":"SEV-3","marking":{"tlp":"AMBER+STRICT"}}`, nil)
		if got := w.do(422, "POST /notices", `{"to":["desk@acme.example"],"incident":"i-1"}`, nil); !strings.Contains(got, "confidential") {
			t.Error(got)
		}
		w.blockUsers("acme", `"u-1"`)
		n := w.send(`{"to":["desk@acme.example"],"incident":"i-1"}`)
		if text := n.Subject + n.Text; strings.Contains(text, "weights") || strings.Contains(text, "i-1") || strings.Contains(text, "incident") {
			t.Error(text)
		}
	})
}

func TestCustomerContact_GetsDraftsUntilItIsDeleted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newCampaign(t)
		w.do(201, "POST /customer-contacts", `{"org":"globex","email":"desk@example.com"}`, nil)
		w.do(422, "POST /customer-contacts", `{"org":"globex","email":"Desk@example.com"}`, nil)
		draft := w.held("customers")
		if !strings.Contains(draft.Text, "Hello globex,\n\nWe have blocked 3 of your users.") || draft.Recipients != 1 {
			t.Errorf("%+v", draft)
		}
		w.do(200, "DELETE /customer-contacts/cc-1", "", nil)
		w.says("/notices/"+draft.ID, `"state":"withdrawn"`)
		w.says("/customer-contacts", `"contacts":[]`)
		w.do(409, "DELETE /customer-contacts/cc-1", "", nil)
		w.do(404, "DELETE /customer-contacts/cc-9", "", nil)
		w.do(422, "POST /notices", `{"to":["cc-1"],"text":"Hello"}`, nil)
	})
}

func TestCustomers_IncludesBothKindsOfContacts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /customer-contacts", `{"org":"acme","email":"desk@acme.example"}`, nil)
		var p api.NoticePreview
		w.do(200, "POST /notices/preview", `{"to":["customers"],"text":"Hello"}`, &p)
		if got := strings.Join(p.ListRecipients(), " "); got != "initech-desk desk@acme.example" {
			t.Errorf("recipients = %s", got)
		}
	})
}

func TestIncident_SuggestsAnUpdateWhileAnotherRestrictionStays(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newCampaign(t)
		w.do(201, "POST /corrections", `{"kind":"capability","params":{"disable":["image_input"]},"scope":{"orgs":["acme"]},"reason":"r","incident":"i-1"}`, nil)
		w.send(`{"to":["desk@acme.example"],"incident":"i-1"}`)
		w.lift("c-1")
		const step = "since your last notice to acme"
		w.says("/incidents/i-1", step)
		if n := w.send(`{"to":["customers"],"incident":"i-1"}`); !strings.Contains(n.Text, "Those 2 users have access again.") {
			t.Error(n.Text)
		}
		if got := w.do(200, "GET /incidents/i-1", "", nil); strings.Contains(got, step) {
			t.Errorf("the step remains: %s", got)
		}
	})
}
