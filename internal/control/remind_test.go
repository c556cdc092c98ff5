package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
)

// TestOperatorsAreTold follows what waits for operators through a day: each item is told when it
// is there or due, again until it is done, and closed then.
func TestOperatorsAreTold(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		all := newReceived(t, "all", "incident", "case", "approval", "decision", "ending", "overdue")
		w := timed(t, all)
		tok := w.rules(slices.Delete(slices.Clone(house), 1, 2), nil)
		seen := 0
		told := func(want ...string) {
			t.Helper()
			got := all.wait(t, seen+len(want))[seen:]
			seen += len(got)
			slices.Sort(got)
			slices.Sort(want)
			for i := range got {
				if len(got) != len(want) || !wordstest.HasPrefix(got[i], want[i]) {
					t.Fatalf("told\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
			}
		}
		later := func(d time.Duration) { w.clock.advance(d) }

		w.ok(201, "POST", "/signals", `{"type":"alert","source":"monitor","title":"odd answers","severity":"SEV-3"}`, nil)
		told("alert.case Case t-1 needs triage (reported as SEV-3)")
		repeated := func(title, severity string) {
			w.ok(200, "POST", "/signals", `{"type":"report","source":"monitor","dedup_key":"d-2","title":"`+title+`","severity":"`+severity+`"}`, nil)
		}
		w.ok(201, "POST", "/signals", `{"type":"report","source":"monitor","dedup_key":"d-2","title":"meh"}`, nil)
		told("alert.case Case t-2 needs triage")
		repeated("meh", "") // nothing new
		repeated("people die", "SEV-1")
		told("alert.case Case t-2...severity rose...SEV-1")
		var cases api.TriageCaseList
		if w.ok(200, "GET", "/cases", "", &cases); cases.Cases[0].Title != "people die" {
			t.Errorf("%+v", cases.Cases[0])
		}
		w.ok(201, "POST", "/signals", `{"type":"alert","source":"monitor","title":"answers leak keys","severity":"SEV-2"}`, nil) // another signal of t-1
		told("alert.case Case t-1...severity rose...SEV-2")
		w.ok(200, "POST", "/cases/t-2/assess", `{"severity":"SEV-3","text":"one answer"}`, nil)
		told("alert.case.over Resolved: Case t-2 was triaged by ann")
		w.ok(201, "POST", "/signals", `{"type":"report","source":"monitor","title":"again","severity":"SEV-1"}`, nil) // no worse than what is known
		w.ok(200, "POST", "/cases/t-2/close", `{"reason":"test"}`, nil)
		told("alert.case.over Resolved: Case t-2 was triaged by ann")
		w.open(`{"title":"leak at acme","cases":["t-1"],"severity":"SEV-2","subject":{"models":["sim-large"]}}`)
		told("alert.incident SEV-2 incident i-1...sim-large...opened by ann", "alert.case.over Resolved: Case t-1...i-1")
		w.open(`{"title":"drill","kind":"exercise","severity":"SEV-1"}`) // nobody is called
		w.step("i-1/tasks", `{"text":"tell acme","due":"2099-11-26T12:20:00Z"}`)

		w.token = tok["com"]
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"for":"1h","reason":"r"}`)                 // c-1
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"mode":"shadow","for":"1h","reason":"r"}`) // c-2: changes nothing
		later(2 * time.Minute)
		told("alert.approval Correction c-1...needs confirmation from 1 other...commander or approver...by 2099-11-26T16:00:0")
		w.good(tok["ap1"], "POST", "/corrections/c-1/ratify", `{}`, nil)
		told("alert.approval.over Resolved: Correction c-1 was confirmed by ap1")
		w.asked(tok["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)
		told("alert.approval ...a-1 needs approval from 1 other...commander or approver...by 2099-11-26T13:02:0")
		w.good(tok["ap1"], "POST", "/approvals/a-1/decline", `{"reason":"not yet"}`, nil)
		told("alert.approval.over Resolved: Approval request a-1 was declined by ap1")

		later(19 * time.Minute) // 12:21
		told("alert.overdue Task k-1 of incident i-1 is overdue")
		var tasks api.TaskList
		if w.ok(200, "GET", "/tasks", "", &tasks); len(tasks.Tasks) != 1 || !tasks.Tasks[0].Late || tasks.Tasks[0].Incident != "i-1" {
			t.Errorf("%+v", tasks)
		}
		later(25 * time.Minute) // 12:46
		told("alert.ending Correction c-1 (1 organization blocked) expires at 13:00 UTC")
		later(17 * time.Minute) // 13:03
		w.clerk(t, func() bool { return w.get("c-1").State == "expired" && len(w.get("c-1").History) == 3 })
		later(10 * time.Second)
		told("alert.ending Correction c-1 (1 organization blocked) has ended", "alert.ending.over Resolved: Correction c-1 has expired")
		later(19 * time.Minute) // 13:22
		told("alert.overdue ...still overdue: task k-1 of incident i-1")
		w.step("i-1/tasks", `{"id":"k-1","status":"done"}`)

		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"review_in":"10m","reason":"r"}`) // c-3
		later(11 * time.Minute)
		told("alert.approval Correction c-3...needs confirmation", "alert.overdue Correction c-3 is past its reminder date...still needed")
		w.restart()
		w.good(tok["ap1"], "POST", "/corrections/c-3/ratify", `{}`, nil)
		told("alert.approval.over Resolved: Correction c-3 was confirmed by ap1", "alert.overdue.over Resolved: Correction c-3 was confirmed by ap1")
	})
}
