package cli

import (
	"encoding/json/v2"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestAlerts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /alerts", 200, `{"alerts":[
		{"name":"pager","kind":"webhook","host":"https://hooks.example.com","events":["pull","glass"],"state":"ready","waiting":0,"last_delivered":{"entry":12,"type":"alert.pull","at":"2026-11-20T11:50:00Z"}},
		{"name":"chat","kind":"webhook","host":"https://chat.example.com","events":["pull"],"state":"failing","waiting":64,"more":true,"failing_since":"2026-11-20T11:00:00Z","next_try_at":"2026-11-20T12:00:30Z","error":"it answered 503"}]}`).
			on("POST /alerts/pager/test", 200, `{"name":"pager","delivered":true,"status":204,"took_ms":3.5,"enabled":true}`).
			on("POST /alerts/chat/test", 200, `{"name":"chat","delivered":false,"status":503,"took_ms":3.5,"error":"it answered 503\u001b[31m"}`)
		r := f.run(t, "alerts", "list")
		r.wantGolden(t, 0)
		for _, line := range strings.Split(r.out, "\n") {
			if len(line) > 130 {
				t.Errorf("%d columns: %s", len(line), line)
			}
		}
		f.run(t, "alerts", "list", "-o", "json").want(t, 0, `"failing_since":"2026-11-20T11:00:00Z"`)
		f.run(t, "alerts", "test", "pager").wantGolden(t, 0)
		r = f.run(t, "alerts", "test", "chat")
		r.wantGolden(t, 1)
		if strings.Contains(r.out, "\x1b") {
			t.Error("an endpoint can steer the terminal")
		}
		f.run(t, "alerts", "test", "chat", "-o", "json").want(t, 1, `"delivered":false`)
		f.run(t, "alerts", "test").wantGolden(t, 2)
		newFake(t).on("GET /alerts", 200, `{"alerts":[]}`).run(t, "alerts", "list").wantGolden(t, 0, "andon alerts create")
	})
}

const onCallNow = `{"at":"2026-11-20T12:00:00Z","plan_version":2,
	"rosters":[{"name":"safety","team":"safety","role":"responder","time_zone":"UTC","on_call":["ann","bea"],"until":"2026-11-20T18:00:00Z","then":["cal"]},
		{"name":"leads","team":"leads","role":"approver","time_zone":"UTC","on_call":[],"until":"2026-11-21T00:00:00Z","then":["dan"]}],
	"gaps":[{"duty":"role/approver","whom":"nobody who may agree to loosen (approver)","rosters":["leads"],"from":"2026-11-20T10:00:00Z","to":"2026-11-21T00:00:00Z","now":true},
		{"duty":"team/safety","whom":"nobody of team safety","rosters":["safety"],"from":"2026-11-25T03:00:00Z","to":"2026-11-25T04:00:00Z","now":false}],
	"people":[{"name":"bea","roster":"safety","now":true,"trouble":"has no account"},{"name":"eve","roster":"leads","now":false,"trouble":"has no account"}]}`

func TestOnCall(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /on-call", 200, onCallNow)
		f.run(t, "operators", "on-call").wantGolden(t, 0, "add a shift...apply the plan")
		f.run(t, "operators", "on-call", "-o", "json").want(t, 0, `"duty":"team/safety"`)
		newFake(t).on("GET /on-call", 200, `{"at":"2026-11-20T12:00:00Z","rosters":[],"gaps":[],"people":[]}`).run(t, "operators", "on-call").wantGolden(t, 0)
	})
}

func TestStatusSaysWhatWaits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).
			on("GET /points", 200, `{"revision":7,"points":[{"name":"gw-1","state":"synced","revision":7,"error":"another root\u001b[31m"},
			{"name":"gw-2","state":"synced","revision":7,"credential":"own","credential_expires_at":"2026-11-21T12:00:00Z"},{"name":"gw-3","state":"synced","revision":7,"credential":"own","credential_expires_at":"2027-11-21T12:00:00Z"}]}`).
			on("GET /corrections", 200, `{"revision":7,"corrections":[
			{"id":"c-1","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r","created_by":"op-2","ratification":{"state":"overdue","rules":["r"],"approvals":2,"approvers":["approver"],"by":["op-3"],"until":"2026-11-20T11:00:00Z","then":"stay"}},
			{"id":"c-2","state":"active","kind":"stop","params":{"level":"L2"},"scope":{"all":true},"reason":"r","created_by":"op-1","review_by":"2026-11-20T10:00:00Z"},
			{"id":"c-3","state":"active","kind":"stop","params":{"level":"L2"},"scope":{"all":true},"reason":"r","created_by":"op-1","review_by":"2026-11-21T10:00:00Z"}]}`).
			on("GET /whoami", 200, `{"id":"op-1","name":"ann","roles":["administrator"]}`).
			on("GET /approvals", 200, `{"approvals":[
			{"id":"a-1","says":"lift c-9","state":"open","asked_by":"op-1","until":"2026-11-20T12:30:00Z","takes":{"approvals":2},"answers":[],"counted":0,"can_answer":["bea"],"your_word":"you can not answer"},
			{"id":"a-3","says":"apply the plan","state":"open","asked_by":"op-2","until":"2026-11-20T12:10:00Z","takes":{"approvals":1},"answers":[{"by":"op-1","yes":true}],"counted":1,"can_answer":[],"your_word":"you have already approved it"},
			{"id":"a-2","says":"lift c-1","state":"open","asked_by":"op-2","until":"2026-11-20T14:00:00Z","takes":{"approvals":1},"answers":[],"counted":0,"can_answer":["ann"]}]}`).
			on("GET /reviews", 200, `{"reviews":[{"id":"v-1","of":"pull","says":"stop L3 of everything","by":"op-2","due":"2026-11-23T12:00:00Z"}]}`).
			on("GET /runs", 200, `{"runs":[],"pending":[{"run":"r-1","step":"ask","do":"decide","what":"contained?","who":"somebody who decides","due":"2026-11-20T11:50:00Z","late":true},{"run":"r-2","do":"decide","what":"what follows the stop-gap of leak","who":"somebody who decides","due":"2026-11-20T12:20:00Z"}]}`).
			on("GET /decisions", 200, `{"decisions":[{"id":"d-1","question":"withdraw sim-large?","state":"open","deadline":"2026-11-20T13:00:00Z"}]}`).
			on("GET /incidents", 200, `{"incidents":[{"id":"i-1","title":"leak","status":"contained","severity":"sev2","commander":"op-1","corrections_in_force":1},{"id":"i-2","title":"worse","status":"open","severity":"sev1","corrections_in_force":0}]}`).
			on("GET /on-call", 200, onCallNow).
			on("GET /plan", 200, `{"version":2,"plan":{"review_by":"2026-11-01"}}`).
			on("GET /alerts", 500, `{"title":"Something went wrong inside","status":500,"code":"internal"}`)
		r := f.run(t, "status", "--chores")
		r.want(t, 0,
			"a-2 needs your approval: lift c-1, due in 2h\n      andon approvals approve a-2", "next: andon incidents show i-2",
			"a-1 has 0 of 2 approvals: lift c-9, waiting for bea, due in 30m\n      andon approvals show a-1",
			"a-3 has 1 of 1 approvals",
			"! Correction c-1 needs 1 more confirmation (approver), due 60m ago\n      andon corrections confirm c-1", "! Reminder...c-2 is still needed",
			"v-1...second operator...stop L3 of everything, due in 3d\n      andon approvals reviews complete v-1 justified...\n      or andon approvals reviews complete v-1 not-justified",
			"! Playbook run r-1, step ask: contained?, due 10m ago\n      andon playbooks runs show r-1", "  Playbook run r-2: what follows the stop-gap of leak, due in 20m\n      andon playbooks runs show r-2",
			"Decision d-1 is open: withdraw sim-large?, due in 60m\n      andon incidents decisions show d-1",
			"i-1  sev2...\"leak\" (contained, 1 active correction)...\n      andon incidents show i-1", "  i-2  sev1...\"worse\" (open, 0 active corrections, no incident lead)",
			"! nobody who may agree to loosen (approver) is on call from now", "bea is on call for safety, but has no account", "On call: ann and bea (roster safety)",
			"  Version 2...review...2026-11-01\n      andon plan check",
			"! Gateway gw-1 reports an error: another root", "credential of gateway gw-2 expires", "warning: Could not read alerts: Something went wrong inside",
			"3 of 3 gateways are up to date", "c-3  active")
		for _, not := range []string{"gateway gw-3", "c-3 is still needed", "c-3 needs", "team safety is on call from", "\x1b"} {
			if strings.Contains(r.out, not) {
				t.Errorf("the output has %q", not)
			}
		}
		if a, b := strings.Index(r.out, "a-2 needs"), strings.Index(r.out, "a-3 has"); a > b || strings.Index(r.out, "a-3 has") > strings.Index(r.out, "a-1 has") {
			t.Error("yours do not come first, or not by the clock")
		}
		if strings.Index(r.out, "i-2  sev1") > strings.Index(r.out, "i-1  sev2") {
			t.Error("a contained incident comes before an uncontained one")
		}
		if strings.Index(r.out, "GATEWAY") < strings.Index(r.out, "gw-1 reports an error") {
			t.Error("what waits is not at the top")
		}
		r = f.run(t, "status", "-o", "json")
		var got struct {
			Points  []struct{} `json:"points"`
			Waiting []struct {
				ID    string `json:"id"`
				Yours bool   `json:"yours"`
			} `json:"waiting"`
			OnCall []string
			Unread []string `json:"unread"`
		}
		if err := json.Unmarshal([]byte(r.out), &got); err != nil || len(got.Points) != 3 || len(got.Waiting) != 16 || len(got.Unread) != 1 || got.Waiting[1].ID != "a-2" || !got.Waiting[1].Yours {
			t.Errorf("%v %d %+v", err, len(got.Waiting), got)
		}
	})
}

// TestStatusWhereNothingWaits checks that status adds no line if nothing waits, except for what the
// operator may not read.
func TestStatusWhereNothingWaits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, `{"revision":0,"points":[]}`).on("GET /corrections", 200, `{"corrections":[]}`).on("GET /approvals", 403, `{"status":403,"code":"forbidden","title":"no"}`)
		r := f.run(t, "status")
		if hidden, rest, _ := strings.Cut(r.out, "\n\n"); !strings.HasSuffix(hidden, "does not allow you to see: approvals.") || !strings.HasPrefix(rest, "No active corrections. No gateway is connected.\n") {
			t.Errorf("%q", r.out)
		}
		f.run(t, "status", "-o", "json").want(t, 0, `"waiting":[]`, `"on_call":[]`)
	})
}

// TestStatusBeginsWithHeldCalls checks that requests waiting for a person come first, since they are
// refused within minutes. Only the alarm that the ledger shows two histories comes before them.
func TestStatusBeginsWithHeldCalls(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /points", 200, `{"revision":0,"points":[]}`).on("GET /corrections", 200, `{"corrections":[]}`).
			on("GET /whoami", 200, `{"id":"op-1","name":"ann","roles":["administrator"]}`).
			on("GET /ledger/witnesses", 200, `{"forks":[{"says":"two histories","said_by":["gw-1"]}]}`).
			on("GET /holds", 200, `{"holds":[
			{"id":"h-a-2","correction":"c-3","direction":"output","model":"sim-large","until":"2026-11-20T12:01:50Z","excerpt":"x"},
			{"id":"h-a-1","correction":"c-3","direction":"input","model":"sim-large","org":"acme","until":"2026-11-20T12:01:40Z","excerpt":"x"}]}`).
			on("GET /custody", 200, `{"cases":[
			{"id":"case-1","state":"open","models":["sim-large"],"missing":["copy m-1 is not under seal"],"transfers":[{"id":"t-1","copy":"m-1","from":"op-2","to":"op-1"},{"id":"t-2","copy":"m-1","from":"op-2","to":"op-1"},{"id":"t-3","copy":"m-2","from":"op-2","to":"op-3"}]},
			{"id":"case-2","state":"withdrawn","models":["sim-small"],"missing":[],"transfers":[{"id":"t-1","copy":"m-1","from":"op-2","to":"op-1"}]}]}`).
			on("GET /cases", 200, `{"cases":[{"id":"t-7","title":"odd answers","severity":"sev2","step":{"action":{"verb":"case.show","id":"t-7"}}}]}`).
			on("GET /concerns", 200, `{"concerns":[{"id":"k-1","topic":"loss_of_control"}]}`)
		r := f.run(t, "status")
		first := "  A request to sim-large for organization acme is held for review by correction c-3, expires in 100s\n" +
			"      andon approvals held allow h-a-1\n      or andon approvals held reject h-a-1\n"
		if !strings.HasPrefix(r.out, "Needs your attention\n"+first+"  A response from sim-large is held") {
			t.Errorf("the held call that ends first does not come first:\n%s", r.out)
		}
		r.wantGolden(t, 0)
		if strings.Contains(r.out, "case-2") || strings.Contains(r.out, "t-1 ") {
			t.Errorf("it lists what nobody waits for:\n%s", r.out)
		}
		f.run(t, "status", "-o", "json").want(t, 0, `"do":"andon approvals held allow h-a-1"`, `"or":"andon approvals held reject h-a-1"`)
	})
}

func TestStatusBoundsWhatItLists(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var acts []string
		for _, id := range []string{"a-1", "a-2", "a-3", "a-4", "a-5", "a-6", "a-7", "a-8"} {
			acts = append(acts, `{"id":"`+id+`","says":"x","state":"open","until":"2026-11-20T12:10:00Z","takes":{"approvals":1}}`)
		}
		f := newFake(t).on("GET /points", 200, `{"points":[]}`).on("GET /corrections", 200, `{"corrections":[]}`).on("GET /approvals", 200, `{"approvals":[`+strings.Join(acts, ",")+`]}`)
		r := f.runOnTerminal(t, "status")
		r.wantGolden(t, 0, "a-5 has 0 of 1")
		if strings.Contains(r.out, "a-6") {
			t.Error("it lists all")
		}
	})
}
