package integration

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
)

func TestEveryoneWhoWasToldOfAStopIsToldOfItsEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.pull("")
		w.hears("ann", "first")
		if m := w.hears("globex-desk", "first"); !strings.Contains(m.Text, "Hello globex-desk") || !strings.Contains(m.Text, "maintenance") || strings.Contains(m.Text, "internal") {
			t.Error(m.Text)
		}
		draft := w.held("customers")
		w.says("/overview", "andon notices approve "+draft.ID)
		w.hears("initech-desk")
		w.do(200, "POST /notices/"+draft.ID+"/release", "", nil)
		w.hears("initech-desk", "first")
		w.send(`{"to":["press"],"incident":"c-1","text":"We are on it."}`)
		w.find("all are sent", func(n *api.Notice) bool { return n.Audience == "named" && n.State == "sent" })
		w.find("all are sent", func(n *api.Notice) bool { return n.Audience == "customers" && n.State == "sent" })

		w.apply("HOOKS/globex-desk", "HOOKS/moved", "name: initech-desk, orgs: [initech]", "name: gone")
		w.stop()
		w.start()
		w.lift("c-1")
		for _, name := range []string{"ann", "globex-desk", "initech-desk", "press"} {
			w.hears(name, "first", "last")
		}
		w.hears("moved", "last")
	})
}

func TestAStopThatIsSoonTakenBackAlarmsNoCustomer(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.pull("")
		draft := w.held("customers")
		w.lift("c-1")
		w.do(409, "POST /notices/"+draft.ID+"/release", "", nil)
		w.hears("ann", "first", "last")
		w.hears("initech-desk")
	})
}

func TestNoTemplateAnnouncesAnEndThatHasNotCome(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.pull("")
		w.hears("globex-desk", "first")
		for _, to := range []string{"public", "globex-desk", "staff"} {
			if got := w.do(422, "POST /notices", `{"to":["`+to+`"],"incident":"c-1","kind":"last"}`, nil); !strings.Contains(got, "still active: c-1") {
				t.Errorf("%s: %s", to, got)
			}
		}
		var p api.NoticePreview
		w.do(200, "POST /notices/preview", `{"to":["globex-desk"],"incident":"c-1","kind":"last","text":"We continue by phone."}`, &p)
		if len(p.Questions) != 1 || !strings.Contains(p.Questions[0], "c-1") {
			t.Errorf("%+v", p)
		}
		w.lift("c-1")
		w.do(200, "POST /notices/preview", `{"to":["public"],"incident":"c-1","kind":"last"}`, nil)
	})
}

func TestAHeldNoticeNamesTheOneThatReplacedIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.pull("")
		draft := w.held("customers")
		own := w.send(`{"to":["customers"],"incident":"c-1","text":"We are on it."}`)
		w.says("/notices/"+draft.ID, own.ID+" was sent instead")
	})
}

func TestAFailedTestAsksForNoCall(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.answer("globex-desk", 404)
		w.do(201, "POST /contact-tests", `{"contacts":["globex-desk"]}`, nil)
		w.says("/notices/unanswered", `"state":"failed"`)
		var l api.UnansweredList
		if w.do(200, "GET /notices/unanswered", "", &l); l.Contacts[0].Call {
			t.Errorf("%+v", l)
		}
	})
}

func TestAnOperatorCannotVerifyAChannelThatFailedItsTest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.answer("press", 404)
		w.do(201, "POST /contact-tests", `{"contacts":["press"]}`, nil)
		w.do(409, "POST /notices/n-1/answers", `{"contact":"press"}`, nil)
		w.says("/contacts/press", `"verified_at":"2020-01-01T00:00:00Z","verified_by":"plan","due":true`)
	})
}

func TestAPlaybookSendsItsNotices(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		var bea api.NamedOperator
		w.do(201, "POST /operators", `{"name":"bea","role":"administrator"}`, &bea)
		w.do(201, "POST /incidents", `{"title":"wrong answers","severity":"SEV-3"}`, nil)
		w.do(201, "POST /runs", `{"playbook":"pull","incident":"i-1","reason":"a test"}`, nil)
		if m := w.hears("press", "first"); m.Text != "We have stopped the model." {
			t.Error(m.Text)
		}
		report := w.held("authorities") // the step before it has finished by itself
		w.do(200, "POST /runs/r-1/done", `{"step":"tell","note":"as before"}`, nil)
		if report.Needs != 2 || w.held("customers").ReleaseAt.IsZero() {
			t.Fatalf("%+v", report)
		}
		w.ahead.Add(int64(2 * time.Minute))
		w.hears("initech-desk", "first")

		release := func(status int) { // the notice invites exactly those whose release is accepted
			t.Helper()
			var v api.Notice
			if w.do(200, "GET /notices/"+report.ID, "", &v); (v.YourWord == "") != (status == 200) {
				t.Errorf("your_word is %q before the status %d", v.YourWord, status)
			}
			w.do(status, "POST /notices/"+report.ID+"/release", "", nil)
		}
		release(200)
		release(409)
		ann := w.token
		w.hears("regulator")
		w.token = bea.Token
		release(403) // ann has seen this token
		w.do(201, "POST /enrol", "", &bea)
		var madeByAnn struct {
			Token string `json:"token"`
		}
		w.token = ann
		w.do(201, "POST /tokens", `{"name":"ci","roles":["administrator"],"expires_in":"1d","scopes":["notice.*"],"operator":"`+bea.ID+`"}`, &madeByAnn)
		w.token = madeByAnn.Token
		release(409)
		w.token = bea.Token
		release(200)
		w.hears("regulator", "first")
	})
}

func TestInAnExerciseOnlyMarkedChannelsHear(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /incidents", `{"title":"practice","severity":"SEV-3","kind":"exercise"}`, nil)
		w.pull(`,"incident":"i-1","mode":"shadow"`)
		if m := w.hears("ann", "first"); !strings.HasPrefix(m.Subject, "EXERCISE") || !strings.HasPrefix(m.Text, "EXERCISE") {
			t.Errorf("%+v", m)
		}
		if n := w.send(`{"to":["press","public"],"incident":"i-1","text":"Only practice."}`); n.State != "held" || n.Deliveries[0].State != "held" {
			t.Errorf("%+v", n)
		}
		w.held("dependants")
		w.lift("c-1")
		w.hears("ann", "first", "last")
		w.hears("globex-desk")
		w.hears("press")
	})
}

func TestWhoHasNotAnsweredIsListedWithThePhoneNumber(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.answer("globex-desk", 404)
		n := w.send(`{"to":["ann","support"],"text":"<b>Hello</b> {you}"}`)
		link := w.hears("ann", "first").AckURL
		w.says("/overview", "n-1 has not reached globex-desk, so call +1 555 010 0101")
		if page := w.do(200, "GET "+link, "", nil); !strings.Contains(page, "&lt;b&gt;Hello&lt;/b&gt; ann") {
			t.Error(page)
		}
		w.do(404, "POST "+link+"0", "", nil)
		w.says("/notices/unanswered", `"phone":"+1 555 010 0100"`) // that of her team; opening the link has changed nothing
		var p api.NoticePreview
		if w.do(200, "POST /notices/preview", `{"to":["support"],"text":"Again"}`, &p); len(p.Trouble) != 1 || !strings.Contains(p.Trouble[0].Cause, "404") {
			t.Errorf("%+v", p)
		}
		w.do(409, "POST /notices", `{"to":["support"],"text":"Another text","digest":"`+p.Digest+`"}`, nil)

		w.do(200, "POST "+link, "", nil)
		w.do(200, "POST /notices/n-1/answers", `{"contact":"globex-desk","note":"by phone"}`, &n)
		if !slices.ContainsFunc(n.Deliveries, func(d api.NoticeDelivery) bool {
			return d.Contact == "globex-desk" && strings.HasSuffix(d.Cause, ": by phone")
		}) {
			t.Errorf("the note is not shown: %+v", n.Deliveries)
		}
		if w.says("/notices/unanswered", `"contacts":[]`); n.State != "answered" {
			t.Errorf("%+v", n)
		}
		var said []string
		w.c.View(func(s *state.State) {
			for _, a := range s.Notices.Get("n-1").Answers {
				said = append(said, a.Says())
			}
		})
		if len(said) != 2 || !strings.HasSuffix(said[0], "by webhook") || !strings.HasSuffix(said[1], "n-1, as recorded by an operator: by phone") {
			t.Errorf("%q", said)
		}
	})
}

func TestAnAnsweredTestVerifiesAChannel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.says("/contacts/press", `"verified_at":"2020-01-01T00:00:00Z","verified_by":"plan","due":true`)
		w.do(201, "POST /contact-tests", `{"contacts":["press"]}`, nil)
		w.do(200, "POST "+w.hears("press", "test").AckURL, "", nil)
		w.says("/contacts/press", `"verified_by":"answer","channels"`)
		w.says("/readiness/observed", `"verified":{"press"`)
		w.apply("HOOKS/press", "HOOKS/moved")
		w.says("/contacts/press", `"verified_at":"2020-01-01T00:00:00Z","verified_by":"plan","due":true`)
		w.until("readiness forgets it", func() bool { return !strings.Contains(w.do(200, "GET /readiness/observed", "", nil), `"verified"`) })
	})
}

func TestAnAnsweredTestResolvesItsAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply(`{kind: webhook, address: "HOOKS/press"}`, `{kind: pagerduty, address: "HOOKS/press", secret: pager}`)
		w.do(201, "POST /contact-tests", `{"contacts":["press"]}`, nil)
		opened := w.hears("press", "trigger")
		w.do(200, "POST "+opened.AckURL, "", nil)
		if got := w.hears("press", "trigger", "resolve"); got.Thread != opened.Thread {
			t.Errorf("%s was opened, and %s resolved", opened.Thread, got.Thread)
		}
	})
}

func TestABrokenLinkShowsAPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		req, rec := httptest.NewRequest("GET", "/ack/ack_n-1_0", nil), httptest.NewRecorder()
		req.Header.Set("Accept", "text/html,*/*")
		newNoticeWorld(t).c.Handler().ServeHTTP(rec, req)
		if page := rec.Body.String(); rec.Code != 404 || !strings.Contains(page, "<h1>") || strings.Contains(page, "<form") {
			t.Errorf("%d %s", rec.Code, page)
		}
	})
}

func TestARestoredCopyWritesToNoContact(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.answer("press", 503)
		w.send(`{"to":["press"],"text":"Queued in the backup."}`)
		w.says("/notices/n-1", "503") // No attempt is under way any more.
		w.stop()
		w.answer("press", 0)
		w.cfg.Restored = "a backup"
		w.start()
		w.pull("")
		if n := w.send(`{"to":["press"],"text":"After the restore."}`); !strings.Contains(n.Deliveries[0].Cause, "paused") {
			t.Errorf("%+v", n)
		}
		w.stop()
		w.cfg.Restored = ""
		w.start()
		w.says("/overview", "andon notices resume")
		w.hears("press")
		w.hears("globex-desk")

		w.do(204, "POST /notices/resume", `{"reason":"the original is lost"}`, nil)
		w.hears("globex-desk", "first")
		if m := w.hears("press", "first"); m.Text != "After the restore." {
			t.Error(m.Text)
		}
		w.says("/notices/n-1", "still queued when the restored backup was made")
	})
}

func TestAPageReachesItsPersonAndEnds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /signals", `{"type":"misuse","source":"monitor","title":"a key is misused","severity":"SEV-2"}`, nil)
		first := w.hears("ann", "first")
		w.do(200, "POST /cases/t-1/assess", `{"text":"our own test","severity":"SEV-4"}`, nil)
		if last := w.hears("ann", "first", "last"); last.Thread != first.Thread || !strings.Contains(first.Text, "t-1") {
			t.Errorf("%+v\n%+v", first, last)
		}
	})
}

func TestAPromisedUpdateIsRemindedOf(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /incidents", `{"title":"wrong answers","severity":"SEV-3"}`, nil)
		w.send(`{"to":["press"],"incident":"i-1","next_update_in":"30m"}`)
		if m := w.hears("press", "first"); !strings.Contains(m.Text, "Next update: by ") || m.NextUpdate.IsZero() {
			t.Errorf("%+v", m)
		}
		w.ahead.Add(int64(32 * time.Minute))
		w.hears("ann", "first")
		w.says("/overview", "n-1 promised an update")
		w.send(`{"incident":"i-1","text":"We have found the cause."}`)
		w.hears("press", "first", "update")
		w.hears("ann", "first", "last")
	})
}

func TestBadNoticesNameTheirField(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		for body, want := range map[string]string{
			`{"to":["globex-dsk"],"text":"x"}`:                               ` Did you mean \"globex-desk\"`,
			`{"to":["press"],"text":"See {page}"}`:                           "no page for press",
			`{"text":"x"}`:                                                   `"field":"to"`,
			`{"to":["peers"],"text":"x"}`:                                    "has no recipients",
			`{"to":["ann"],"text":" "}`:                                      `"field":"text"`,
			`{"to":["ann"],"text":"` + strings.Repeat("x", 20_000) + `"}`:    `"field":"text"`,
			`{"to":["ann"],"text":"x","subject":"a\r\nBcc: x@acme.example"}`: `"field":"subject"`,
		} {
			if got := w.do(api.BadField("to", "").Status, "POST /notices", body, nil); !strings.Contains(got, want) {
				t.Errorf("%.60s: %s", body, got)
			}
		}
		w.do(404, "POST /notices", `{"to":["ann"],"text":"x","incident":"i-9"}`, nil)
	})
}

func TestAQueuedNoticeSaysThatItWasNotDelivered(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.answer("globex-desk", 503)
		w.send(`{"to":["globex-desk"],"text":"One."}`)
		w.says("/notices/unanswered", `"tries":`)
		w.send(`{"to":["globex-desk"],"text":"Two."}`)
		var l api.UnansweredList
		if w.do(200, "GET /notices/unanswered", "", &l); len(l.Contacts) == 0 || l.Contacts[0].State != "queued" || l.Contacts[0].Cause == "" {
			t.Errorf("%+v", l)
		}
	})
}

func TestAReviewNamesAnOrgWithoutAContact(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"],"orgs":["acme","initech"]},"reason":"r"}`, nil)
		w.lift("c-1")
		w.says("/after-actions/c-1", "without a contact: acme.")
	})
}

func TestWhoGotOnlyAnOwnTextGetsNoListOfRestrictions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.pull("")
		w.send(`{"to":["press"],"incident":"c-1","text":"We are on it."}`)
		w.hears("press", "first")
		w.hears("globex-desk", "first")
		w.lift("c-1")
		if m := w.hears("press", "first", "last"); strings.Contains(m.Subject+m.Text, "large") || strings.Contains(m.Text, "maintenance") || !strings.Contains(m.Text, "no longer apply") {
			t.Error(m.Subject, m.Text)
		}
		if m := w.hears("globex-desk", "first", "last"); !strings.Contains(m.Text, "We had stopped large.") {
			t.Error(m.Text)
		}
	})
}

func TestTheStatusPageGetsAnUpdateWhileAnotherCorrectionStands(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.do(201, "POST /incidents", `{"title":"doses","severity":"SEV-3"}`, nil)
		w.pull(`,"incident":"i-1"`)
		w.do(201, "POST /corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"internal","incident":"i-1"}`, nil)
		const toPublic, over = `{"to":["public"],"incident":"i-1"}`, "We had stopped large."
		w.send(toPublic)
		w.lift("c-1")
		held := w.held("public")
		if held.Kind != "update" || !strings.Contains(held.Text, over) || !strings.Contains(held.Text, "We have blocked certain customers.") {
			t.Errorf("%+v", held)
		}
		w.says("/overview", held.ID+" to the status page needs approval")
		if own := w.send(toPublic); !strings.Contains(own.Text, over) {
			t.Error(own.Text)
		}
		w.says("/notices/"+held.ID, "was sent instead")
	})
}
