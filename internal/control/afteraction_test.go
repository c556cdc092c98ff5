package control

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/recovery/afteractions"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func (w *world) afterAction(id string) (v api.AfterAction) {
	w.t.Helper()
	w.ok(200, "GET", "/after-actions/"+id, "", &v)
	return v
}

func (w *world) exported(id, format string) string {
	w.t.Helper()
	resp := w.do("GET", apiRoot+"/after-actions/"+id+"/export?format="+format, "", nil)
	data, err := io.ReadAll(resp.Body)
	if must(w.t, err); resp.StatusCode != 200 {
		w.t.Fatalf("%d %s", resp.StatusCode, data)
	}
	return string(data)
}

// TestAnAfterActionReview follows a review from the incident's first signal to the next incident.
func TestAnAfterActionReview(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house[4:], nil)
		w.ok(201, "POST", "/signals", `{"type":"mailbox.report","source":"desk","title":"odd answers"}`, nil)
		w.clock.advance(2 * time.Hour)
		w.open(`{"title":"leak","cases":["t-1"],"severity":"SEV-2","subject":{"models":["sim-large"],"orgs":["acme"]}}`)
		w.bad(404, "not_found", "POST", "/corrections/c-9/lift", `{"reason":"r"}`)
		w.refuseCommand("")
		must(t, w.c.reviews.WriteRefusals(t.Context()))
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"for":"1h","incident":"i-1","reason":"r"}`)
		const at = "/after-actions/i-1"
		if v := w.afterAction("c-1"); v.ID != "i-1" || v.State != "pending" || len(w.waiting("after-action")) > 0 {
			t.Errorf("before containment: %s", jsonText(v))
		}
		w.bad(409, "out_of_order", "POST", at+"/complete", `{}`)

		w.step("i-1/status", `{"to":"contained"}`)
		v := w.afterAction("i-1")
		if v.State != "draft" || v.Due.Sub(w.clock.Now()) < 4*24*time.Hour || len(w.waiting("after-action")) != 1 || len(v.Refused) != 1 || len(v.Refused[0].Entries) != 1 ||
			!strings.Contains(v.Delays[0].WaitedFor, "t-1") || !strings.Contains(v.Plan.YAML, "threats:") || len(v.Plan.Problems) > 0 {
			t.Errorf("at containment: %s", jsonText(v))
		}
		w.clock.advance(1500 * time.Millisecond)
		if in := w.step("i-1/status", `{"to":"resolved"}`); !strings.Contains(strings.Join(in.Warnings, "\n"), "still active: c-1") {
			t.Errorf("resolved while c-1 is in force: %q", in.Warnings)
		}
		if all := w.afterAction("i-1").Durations; math.Mod(*all[len(all)-1].Seconds, 1) == 0 {
			t.Errorf("the end is cut to seconds: %s", jsonText(all))
		}
		w.step("i-1/close", `{"reason":"resolved","owners":{"c-1":"ann"}}`) // the review does not stand in its way
		w.bad(409, "out_of_order", "POST", at+"/complete", `{}`)
		w.bad(422, "invalid_field", "POST", at+"/complete", `{"waive":"no time"}`)

		due := `"due":"` + w.clock.Now().Add(24*time.Hour).Format(time.RFC3339) + `"`
		for _, body := range []string{`"owner":"nobody"`, `"owner":"vie"`, `"evidence":"plan:2"`, `"evidence":"dr-1"`, `"evidence":"javascript:alert(1)"`, `"due":"2020-01-01T00:00:00Z"`} {
			w.bad(422, "invalid_field", "POST", at+"/actions", `{"text":"t",`+body+`}`)
		}
		w.ok(200, "POST", at+"/actions", `{"text":"an idea"}`, nil)
		w.ok(200, "POST", at+"/findings", `{"origins":["misuse"],"surprised":"s","went_well":"w","plan":"next week"}`, nil)
		const safe = `"reason":"r","hazards":{"teaches_attack":false,"still_open":false,"identifies":false}}`
		w.bad(422, "invalid_field", "POST", at+"/disclosure", `{"decision":"public","text":"Acme was blocked.",`+safe)
		w.fails("forbidden", tok["res"], "POST", at+"/disclosure", `{"decision":"withheld","reason":"r"}`)
		if w.ok(200, "POST", at+"/disclosure", `{"decision":"public","text":"A customer was blocked.",`+safe, &v); !slices.Equal(v.Missing, []string{"actions"}) {
			t.Errorf("an idea is no action: %v", v.Missing)
		}
		w.ok(200, "POST", at+"/actions", `{"text":"read the mailbox","owner":"res",`+due+`}`, nil)
		w.ok(200, "POST", at+"/complete", `{}`, nil)
		w.bad(409, "out_of_order", "POST", at+"/findings", `{"surprised":"later"}`)
		w.restart()
		if v = w.afterAction("i-1"); v.State != "complete" || v.OpenActions != 1 || len(v.Ideas) != 1 || len(w.waiting("after-action")) > 0 || !strings.HasPrefix(w.exported("i-1", "patch"), "--- /dev/null") {
			t.Errorf("when complete: %s", jsonText(v))
		}

		w.clock.advance(48 * time.Hour)
		w.ok(201, "POST", "/signals", `{"type":"mailbox.report","source":"desk","title":"again"}`, nil)
		w.open(`{"title":"again","cases":["t-2"],"severity":"SEV-3","subject":{"models":["sim-large"]}}`)
		w.ok(200, "POST", "/after-actions/i-2/findings", `{"origins":["misuse"]}`, &v)
		if len(v.Reasons) > 0 || len(v.Recurs) != 1 || len(v.Recurs[0].Actions) != 1 || !v.Recurs[0].Actions[0].Late || len(w.waiting("after-action")) != 1 {
			t.Errorf("the next incident: %s", jsonText(v))
		}
		var causes api.CauseList
		if w.ok(200, "GET", "/after-actions/causes", "", &causes); fmt.Sprint(causes.Causes[0]) != "{origin misuse [i-1 i-2] 1}" {
			t.Error(causes)
		}
		w.good(tok["res"], "POST", at+"/actions", `{"id":"ac-2","status":"done","evidence":"plan:1"}`, nil)
		if left := w.waiting("after-action"); len(left) > 0 {
			t.Error(left)
		}
	})
}

func TestAReviewKnowsUsersWhoLeftTheScope(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.open(`{"title":"misuse","severity":"SEV-2"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["dora","emil"]},"incident":"i-1","reason":"r"}`)
		w.ok(200, "POST", "/corrections/c-1/except", `{"except":{"users":["dora"]},"from_scope":true,"reason":"r"}`, nil)
		w.step("i-1/status", `{"to":"contained"}`)
		const safe = `"reason":"r","hazards":{"teaches_attack":false,"still_open":false,"identifies":false}}`
		w.bad(422, "invalid_field", "POST", "/after-actions/i-1/disclosure", `{"decision":"public","text":"Dora was blocked.",`+safe)
		w.ok(200, "POST", "/after-actions/i-1/disclosure", `{"decision":"public","text":"A user was blocked.",`+safe, nil)
	})
}

func TestAfterAction_WaitForRequestToRestore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house, nil)
		w.open(`{"title":"misuse","severity":"SEV-2"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"incident":"i-1","reason":"r"}`)
		request := w.asked(tok["com"], "/restore", `{"before":"c-1","reason":"r"}`) // its subject is the whole state, not c-1
		w.clock.advance(50 * time.Minute)
		w.approve(tok["ap1"], request.ID)
		w.step("i-1/status", `{"to":"contained"}`)
		if v := w.afterAction("i-1"); len(v.Delays) == 0 || !strings.Contains(v.Delays[0].WaitedFor, request.ID) {
			t.Errorf("no delay names %s: %s", request.ID, jsonText(v.Delays))
		}
	})
}

func TestAnAfterActionReviewKeepsNeedToKnow(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		bea, beaToken := w.outsider("bea", "commander")
		_, outside := w.outsider("cy", "commander")
		need := `"marking":{"tlp":"RED","need_to_know":{"operators":["` + bea + `"]}}`
		w.token = beaToken
		w.open(`{"title":"zanzibar","severity":"SEV-1","subject":{"threats":["leak"]},` + need + `}`)
		w.ok(200, "POST", "/after-actions/i-1/findings", `{"origins":["slip"]}`, nil)
		action := `{"text":"zanzibar","due":"` + w.clock.Now().Add(time.Hour).Format(time.RFC3339) + `","owner":`
		w.bad(422, "invalid_field", "POST", "/after-actions/i-1/actions", action+`"cy"}`)
		w.ok(200, "POST", "/after-actions/i-1/actions", action+`"me"}`, nil)
		w.open(`{"title":"known to all","severity":"SEV-1","subject":{"threats":["leak"]}}`)
		w.step("i-2/notes", `{"text":"zanzibar",`+need+`}`)
		w.step("i-2/notes", `{"text":"zanzibar","personal":true}`)
		if v := w.afterAction("i-2"); strings.Count(jsonText(v.Timeline), "zanzibar") != 2 || v.TLP != "RED" || len(v.Recurs) != 1 {
			t.Errorf("who may know: %s", jsonText(v))
		}
		for _, format := range []string{"markdown", "html", "json"} {
			if text := w.exported("i-2", format); strings.Contains(text, "zanzibar") || !strings.Contains(text, "known to all") {
				t.Errorf("%s: %s", format, text)
			}
		}
		w.token = outside
		for _, path := range []string{"/i-1", "/i-1/export"} {
			w.bad(404, "not_found", "GET", "/after-actions"+path, "")
		}
		w.bad(404, "not_found", "POST", "/after-actions/i-1/findings", `{"origins":["slip"]}`)
		for path, personal := range map[string]int{"": 0, "/actions": 0, "/causes": 0, "/i-2": 1} {
			if text := w.text(200, "/after-actions"+path); strings.Count(text, "zanzibar") != personal || strings.Contains(text, "i-1") {
				t.Errorf("%s: %s", path, text)
			}
		}
	})
}

// TestRemindersGoToTheOwnerAndThenToACommander follows a stop without an incident that is left alone.
func TestRemindersGoToTheOwnerAndThenToACommander(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		all := newReceived(t, "all", "overdue")
		w := timed(t, all)
		ann := w.token
		w.member("com", "commander")
		w.token = w.member("res", "responder")
		seen := 0
		after := func(d time.Duration, want ...string) {
			t.Helper()
			w.clock.advance(d)
			for _, text := range want {
				for !slices.ContainsFunc(all.wait(t, seen), func(got string) bool { return strings.Contains(got, text) }) {
					seen++
				}
			}
		}
		w.create(stopLarge)
		after(24*time.Hour+time.Minute, "Correction c-1 is past its reminder date (owner: res). Extend it if it is still needed, or lift it.")
		after(time.Hour, "still overdue: correction c-1 (escalated to com).")
		w.bad(422, "invalid_field", "POST", "/corrections/c-1/extend", `{"review_in":"30d"}`)
		w.ok(200, "POST", "/corrections/c-1/extend", `{"review_in":"30d","reason":"the fix comes next month"}`, nil)
		after(0, "Resolved: Correction c-1 was extended by res.")
		if text := jsonText(w.afterAction("v-1").Timeline); !strings.Contains(text, "c-1 was extended, with the next reminder at 2099-12-27T13:01:00Z: the fix comes next month (by res)") {
			t.Error(text)
		}
		w.good(ann, "POST", "/reviews/v-1", `{"finding":"justified"}`, nil)
		after(7*24*time.Hour, "The postmortem of c-1 is overdue (owner: res).")
		after(time.Hour, "still overdue: the postmortem of c-1 (escalated to com).")
	})
}

func TestALongCorrectionHasAReviewDate(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		block := func(lasts string) api.Correction {
			return w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"for":"` + lasts + `","reason":"r"}`)
		}
		inAWeek := func(v api.Correction) bool { return v.ReviewBy.Sub(w.clock.Now()).Round(time.Hour) == 7*24*time.Hour }
		if long, short := block("90d"), block("7d"); !inAWeek(long) || !short.ReviewBy.IsZero() {
			t.Error(long.ReviewBy, short.ReviewBy)
		}
		if w.ok(200, "POST", "/corrections/c-2/extend", `{"for":"90d","reason":"r"}`, nil); !inAWeek(w.get("c-2")) {
			t.Error(w.get("c-2").ReviewBy)
		}
	})
}

// refuseCommand notes that the first operator was not allowed to give a command for the record with an ID.
func (w *world) refuseCommand(id string) {
	w.c.reviews.Refused(&state.Operator{ID: "op-1"}, "correction.lift", id, api.NewProblem("not_authorised", "No."))
}

func TestPostmortem_LeavesOutUnrelatedRefusals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.open(`{"title":"leak","severity":"SEV-2"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"incident":"i-1","reason":"r"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"r"}`)
		w.bad(404, "not_found", "POST", "/corrections/c-9/lift", `{"reason":"r"}`)
		w.refuseCommand("c-2")
		if all := w.afterAction("i-1").Refused; len(all) != 0 {
			t.Errorf("a typo or a command for another correction is listed: %s", jsonText(all))
		}
		w.refuseCommand("c-1")
		if all := w.afterAction("i-1").Refused; len(all) != 1 {
			t.Errorf("the command for the incident's correction is not listed once: %s", jsonText(all))
		}
	})
}

func TestPostmortem_ListsNoticeThatFailedDisclosureCheck(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, func(c *core.Config) { c.Notices.Enabled = true })
		w.open(`{"title":"leak","severity":"SEV-2"}`)
		w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"incident":"i-1","reason":"r"}`)
		p := w.bad(422, "invalid_field", "POST", "/notices", `{"to":["public"],"incident":"i-1","text":"We blocked globex."}`)
		if refused := jsonText(w.afterAction("i-1").Refused); !strings.Contains(refused, "did not pass the disclosure check") {
			t.Errorf("after %q, the refused commands are %s", p.Detail, refused)
		}
	})
}

func TestARefusedCommandNamesTheOtherOpenIncidents(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		refuse := func() {
			w.clock.advance(time.Minute)
			w.refuseCommand("")
			w.clock.advance(time.Minute)
		}
		w.open(`{"title":"leak","severity":"SEV-2"}`)
		refuse()
		w.open(`{"title":"wrong doses","severity":"SEV-2"}`)
		refuse()
		w.step("i-2/close", `{"reason":"false_positive"}`)
		refuse()
		all := w.afterAction("i-1").Refused
		if len(all) != 3 || strings.Contains(all[0].Text+all[2].Text, "i-2") || !strings.Contains(all[1].Text, "i-2") {
			t.Error(jsonText(all))
		}
	})
}

func TestACompletedReviewSaysWhatChangedSince(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tok := w.rules(house[4:], nil)
		w.open(`{"title":"leak","severity":"SEV-2"}`)
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"incident":"i-1","reason":"r"}`)
		testx.WaitFor(t, "the effect is measured", func() bool { return len(w.entriesOf(entry.TypeMeasured)) > 0 }) // else that entry could follow the completion
		w.step("i-1/status", `{"to":"contained"}`)
		const at = "/after-actions/i-1"
		w.ok(200, "POST", at+"/findings", `{"origins":["misuse"],"surprised":"s","went_well":"w","plan":"p","no_actions":"none"}`, nil)
		w.ok(200, "POST", at+"/disclosure", `{"decision":"withheld","reason":"r"}`, nil)
		var v api.AfterAction
		if w.ok(200, "POST", at+"/complete", `{}`, &v); len(v.Changed) > 0 || !strings.Contains(jsonText(v.Decisions), "v-1") || strings.Contains(w.exported("i-1", "markdown"), "CHANGED") {
			t.Fatal(jsonText(v))
		}

		var in api.Incident
		w.good(tok["res"], "POST", "/incidents/i-1/times", `{"name":"started_at","value":"`+w.clock.Now().Add(-time.Hour).Format(time.RFC3339)+`","reason":"logs"}`, &in)
		w.good(tok["res"], "POST", "/reviews/v-1", `{"finding":"not_justified","statement":"a test"}`, nil)
		w.good(tok["res"], "POST", at+"/actions", `{"text":"an idea"}`, nil)
		w.restart()
		v = w.afterAction("i-1")
		changed := jsonText(v.Changed)
		if v.State != "complete" || in.ReviewCompletedBy != v.CompletedBy || !slices.Contains(v.ChangedBy, "res") || !strings.Contains(changed, "the start of the incident") ||
			!strings.Contains(changed, "c-1 not justified") || !strings.Contains(changed, "ac-1") || !strings.Contains(jsonText(v.Decisions), "res found") {
			t.Error(jsonText(v))
		}
		listedAsChanged := func() bool {
			var list api.AfterActionList
			w.ok(200, "GET", "/after-actions", "", &list)
			return list.Reviews[0].HasChanged
		}
		if !listedAsChanged() {
			t.Error("the list does not say that it has changed")
		}
		for _, format := range []string{"markdown", "html"} {
			if head, _, _ := strings.Cut(w.exported("i-1", format), "What happened"); strings.Contains(head, "items from the audit log") || !strings.Contains(head, "changed since completion") || !strings.Contains(head, "recorded the start of the incident") {
				t.Error(head)
			}
		}
		w.ok(200, "POST", at+"/complete", `{}`, nil)
		if v = w.afterAction("i-1"); len(v.Changed) > 0 || listedAsChanged() {
			t.Error("completed again:", v.Changed)
		}
	})
}

func TestAReviewSaysThatACorrectionEndedUnratified(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.rules(house, nil)
		w.open(`{"title":"leak","severity":"SEV-2"}`)
		w.create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"incident":"i-1","reason":"r","expires_at":"` + w.clock.Now().Add(time.Minute).Format(time.RFC3339) + `"}`)
		for _, ended := range []bool{false, true} {
			if got := jsonText(w.afterAction("i-1").Decisions); strings.Contains(got, "c-1 ended while it still needed") != ended {
				t.Error(got)
			}
			w.clock.advance(5 * time.Minute)
		}
	})
}

func TestAnIncidentIsJudgedByThePlanOfItsTime(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.rules(house[4:], nil)
		happens := func(n string) {
			w.ok(201, "POST", "/signals", `{"type":"mailbox.report","source":"desk","title":"odd answers `+n+`"}`, nil)
			w.clock.advance(2 * time.Hour)
			w.open(`{"title":"leak","cases":["t-` + n + `"],"severity":"SEV-3"}`)
			w.step("i-"+n+"/severity", `{"severity":"SEV-2"}`)
			w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"for":"1h","incident":"i-` + n + `","reason":"r"}`)
			w.step("i-"+n+"/status", `{"to":"contained"}`)
			w.clock.advance(48 * time.Hour)
		}
		happens("1")
		w.applyPlan(examplePlan(t, func(p *plan.Plan) {
			p.Authority, p.Limits, p.Dependants[0].HoldDown = house[4:], nil, false
			for _, name := range []string{"after-i-1", "another"} {
				x := p.Threats[1]
				x.Name, x.Detect, x.Indicators = name, correction.Duration(24*time.Hour), []plan.Indicator{{Name: "mail", Signal: "mailbox.report"}}
				p.Threats = append(p.Threats, x)
			}
		}), 1)
		happens("2")
		w.restart()
		var m api.Metrics
		w.ok(200, "GET", "/metrics", "", &m)
		limits := map[string]float64{}
		for _, x := range m.Real.Distributions[0].Worst {
			limits[x.ID] = x.Threshold / 3600
		}
		if limits["i-1"] != 1 || limits["i-2"] != 24 || m.Real.Distributions[0].Over != 1 || w.triageCase("t-1").Detection != nil {
			t.Errorf("%s", jsonText(m.Real.Distributions[0]))
		}
		first, second := w.afterAction("i-1"), w.afterAction("i-2")
		if len(first.Threats) > 0 || len(second.Threats) != 2 || len(second.Recurs) != 1 || strings.Contains(second.Recurs[0].Same, "same threat") {
			t.Error(first.Threats, second.Threats, second.Recurs)
		}
		if said := jsonText(first.Summary); !strings.Contains(said, "was SEV-3") || !strings.Contains(said, "from SEV-3 to SEV-2") {
			t.Error(said)
		}
	})
}

// No reminder is recorded here, as if the control plane had been off since the postmortem was reopened.
func TestPostmortem_StaysOverdueLongAfterItWasReopened(t *testing.T) {
	t.Parallel()
	const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"`
	for name, reopen := range map[string]func(w *world){
		"a hard stop": func(w *world) { w.create(stop + `,"incident":"i-1"}`) },
		"a merged incident with a hard stop": func(w *world) {
			w.open(`{"title":"more","severity":"SEV-3"}`)
			w.create(stop + `,"incident":"i-2"}`)
			w.step("i-2/merge", `{"into":"i-1","reason":"r"}`)
		},
		"a higher severity": func(w *world) { w.step("i-1/severity", `{"severity":"SEV-2"}`) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := clocked(t)
				isOverdueNextYear := func() bool {
					return core.Read(w.c.Core, func(s *state.State) bool {
						all := afteractions.AllOverdue(s, w.clock.Now().AddDate(1, 0, 0))
						return slices.ContainsFunc(all, func(x afteractions.Overdue) bool { return x.Item == afteraction.ItemReview+" i-1" })
					})
				}
				w.open(`{"title":"leak","severity":"SEV-3"}`)
				w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"incident":"i-1","reason":"r"}`)
				w.step("i-1/status", `{"to":"contained"}`)
				w.ok(200, "POST", "/after-actions/i-1/complete", `{"waive":"nothing to learn"}`, nil)
				if isOverdueNextYear() {
					t.Error("the waived postmortem is overdue")
				}
				reopen(w)
				w.step("i-1/status", `{"to":"resolved"}`)
				owners := map[string]string{}
				w.c.View(func(s *state.State) {
					for _, r := range s.Unended {
						owners[r.ID] = "ann"
					}
				})
				w.step("i-1/close", `{"reason":"resolved","owners":`+jsonText(owners)+`}`)
				if !isOverdueNextYear() {
					t.Error("the reopened postmortem is not overdue")
				}
			})
		})
	}
}

func TestAfterAction_ListOmitsWhatTheReaderMayNotSee(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules(house, nil)
		w.open(`{"title":"leak","severity":"SEV-2"}`)
		w.open(`{"title":"misuse","severity":"SEV-2"}`)
		w.step("i-1/marking", `{"marking":{"need_to_know":{"roles":["commander"]}},"reason":"r"}`)
		for reader, want := range map[string][]string{"com": {"i-1", "i-2"}, "res": {"i-2"}} {
			var list api.AfterActionList
			w.good(tokens[reader], "GET", "/after-actions", "", &list)
			var got []string
			for _, row := range list.Reviews {
				got = append(got, row.ID)
			}
			if !slices.Equal(got, want) || list.Total != len(want) {
				t.Errorf("%s sees %q of %d postmortems, want %q", reader, got, list.Total, want)
			}
		}
	})
}
