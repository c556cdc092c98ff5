package integration

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestAccess_StopAfterContainmentSendsNoUpdate(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /keys", `{"org":"globex"}`, nil)
		w.do(201, "POST /keys", `{"org":"initech","tier":"vetted"}`, nil)
		w.do(201, "POST /incidents", `{"title":"a dangerous capability","severity":"SEV-1"}`, nil)
		w.do(201, "POST /corrections", `{"kind":"access","params":{"mode":"allow_only"},"scope":{"models":["large"],"tiers":["vetted"]},"reason":"internal"`+inIncident+`}`, nil)
		first := w.hears("globex-desk", "first")
		if !strings.Contains(first.Text, "UTC, your requests for large are refused.") || !strings.Contains(first.Text, "you are not among them") {
			t.Error(first.Text)
		}
		w.pull(inIncident)
		time.Sleep(10 * time.Second)
		w.lift("c-1")
		w.stop()
		w.start()
		time.Sleep(10 * time.Second)
		w.lift("c-2")
		last := w.hears("globex-desk", "first", "last")
		if !strings.Contains(last.Text, ",\n\nYou can use large again.") {
			t.Error(last.Text)
		}
	})
}

func TestBlockedUsers_NoticeOffersIDsAndAsksForAReason(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /incidents", `{"title":"abuse","severity":"SEV-2"}`, nil)
		w.do(201, "POST /corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"],"users":["u-1","u-2"]},"reason":"internal"`+inIncident+`}`, nil)
		var draft api.Notice
		w.do(200, "GET /notices/"+w.held("customers").ID, "", &draft)
		if !strings.Contains(draft.Text, "IDs of the affected users") || !strings.Contains(strings.Join(draft.Warnings, " "), "does not say why") {
			t.Errorf("%s\n%q", draft.Text, draft.Warnings)
		}
		w.send(`{"to":["customers"],"incident":"i-1","public_reason":"They sent spam."}`)
		sent := w.hears("initech-desk", "first")
		if !strings.Contains(sent.Text, "Reason: They sent spam.") || strings.Contains(sent.Text, "u-1") {
			t.Error(sent.Text)
		}
	})
}
