package app

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"net/http"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// TestFirstRunPage follows what the console says on a new installation until a request is served.
func TestFirstRunPage(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.reads("Welcome to Andon", "Done: Start a gateway", "gw-1", in.a.GatewayURL()+"/v1/chat/completions")
		in.expect("the first request", 200, in.key(`{"org":"acme"}`), "sim-large")
		v.opens("/").reads("No corrections are active", "In sync").misses("View incident")
		v.runs(in)
	})
}

// TestAnIncidentOnItsPage leads an incident from its first line to its review, without JavaScript.
func TestAnIncidentOnItsPage(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/incidents").reads("No open incidents").presses("Open incident", "title", "", "models", "sim-large").reads("was not opened").keeps("models", "sim-large")
		v.presses("Open incident", "title", "Wrong <b>doses</b>", "models", "sim-large", "harm", "serious_health").reads("Wrong <b>doses</b>", "SEV-1", "led by Administrator")

		v.follows("Summary").presses("Add note", "text", `the model wrote <script>alert(1)</script>`).reads("<script>alert(1)</script>")
		v.opens("/incidents/i-1").follows("Edit details").presses("Assign role", "role", "scribe", "text", "write it down").reads("Scribe since")
		v.presses("Add", "text", "call the provider", "due", "soon").reads("Nothing was changed. The due time", "such as 90s").keeps("text", "call the provider")
		v.presses("Add", "text", "call the provider", "due", "2h")
		v.reads("call the provider", "due in").presses("Complete task").reads("Done")
		v.presses("Attach", "file", "a log\n", "text", "the first answer").reads("notes.txt")

		// Somebody else changes the severity between reading and saving.
		stale := *v
		in.command(in.a.OperatorToken, "POST", "/incidents/i-1/severity", `{"harm":[{"harm":"serious_health","status":"ruled_out"}],"severity":"SEV-2","reason":"a test account"}`, nil)
		stale.presses("Save", "severity", "SEV-3", "reason", "my reason")
		stale.reads("not saved, because Administrator changed the incident's severity at", "after you loaded it. Your values are kept below").keeps("reason", "my reason")

		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"fallback":"none","incident":"i-1","reason":"wrong doses"}`, nil)
		in.command(in.a.OperatorToken, "POST", "/decisions", `{"question":"Does the stop stay?","incident":"i-1","within":"1h","options":[{"title":"lift it","lift":["c-1"]},{"title":"block initech, too","apply":[{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"it asked for doses"}]}]}`, nil)
		in.command(in.a.OperatorToken, "POST", "/signals", `{"type":"key_misuse","source":"pager","title":"a key of initech is misused","subject":{"models":["sim-large"],"orgs":["initech"]}}`, nil)
		v.opens("/").reads("Wrong <b>doses</b>", "Open decision", "Due in").follows("View the case").reads("a key of initech is misused")
		v.opens("/incidents/i-1").reads("Does the stop stay?").misses("Choose option").follows("View decision d-1").reads("Lift it", "Lifts c-1", "Do nothing", "Changes None")
		v.follows("lift it").reads("Lifts c-1").follows("Compare options")
		v.follows("block initech, too").reads("Active now c-1 Model sim-large stopped", "Applies Organization initech blocked").presses("Decide", "why", "it asked for doses", "criteria", "no report for a day").reads("it asked for doses", "Conditions for lifting")
		v.presses("Mark as met", "evidence", "the help desk").reads("met", "the help desk")
		v.presses("Record dissent", "text", "too early").reads("too early")

		v.opens("/incidents/i-1").presses("Mark as contained")
		v.presses("Save status", "to", "resolved").follows("close the incident").presses("Close incident", "keep", "").reads("cannot be closed yet", "Do this first: lift c-1, or name an owner for it")
		v.presses("Close incident", "keep", "yes").reads("Closed", "as resolved").follows("Edit details").reads("owned by Administrator")
		v.opens("/incidents/i-1/review").reads("Wrong <b>doses</b>", "Time to restrict", "c-1: Model sim-large stopped", "too early", "was scribe", "call the provider")
		v.follows("Edit postmortem").presses("Save draft", "origins", "own_change", "surprised", "<i>all</i> of it", "went_well", "the stop")
		v.presses("Save draft", "item_text", "check doses", "item_owner", "nobody").reads("not saved").keeps("item_text", "check doses")
		v.presses("Save draft", "item_owner", firstOperator, "item_due", time.Now().AddDate(0, 0, 7).Format(time.DateOnly))
		v.presses("Complete postmortem", "plan", "we write one", "disclosure", "withheld", "reason", "a test account")
		v.opens("/incidents/i-1/postmortem").reads("Completed by Administrator", "A change that we made.", "<i>all</i> of it", "ac-1: check doses")
		v.opens("/after-actions").reads("check doses", "A change that we made")
		v.opens("/after-actions/i-1").follows("check doses").presses("Mark as done", "evidence", "https://example.com/1").reads("done; evidence")
		v.opens("/incidents").reads("No open incidents").follows("Closed").reads("Wrong <b>doses</b>")
		v.runs(in)
	})
}

// TestGoingBackOnAPage returns to the state before a correction, and sees first what changes.
func TestGoingBackOnAPage(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.key(`{"org":"initech"}`)
		for _, org := range []string{"initech", "globex"} {
			in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["`+org+`"]},"reason":"scraping"}`, nil)
		}
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/corrections").reads("2 active corrections", "Organization globex blocked").presses("Filter", "q", "initech").reads("Organization initech blocked").misses("globex")
		v.opens("/corrections?state=ended").reads("No ended corrections")
		v.opens("/restore").presses("Preview changes", "before", "c-77").reads(`"c-77" is not the ID of a correction`)
		v.presses("Preview changes", "before", "c-2").reads("c-2 Lift", "globex").misses("initech blocked")
		stale := *v
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"scraping"}`, nil)
		stale.presses("Revert 1 correction", "reason", "the fix is probed").reads("changed since your preview", "Nothing was reverted", "acme")
		stale.presses("Revert 2 corrections").reads("Lifted", "no longer restricts anyone")
		v.opens("/corrections").reads("1 active correction", "initech").misses("globex")
		v.opens("/ledger?kind=correction").reads("The signed record of who did what").presses("Filter", "q", "globex").reads("globex").misses("initech")
		v.opens("/find?q=initech").reads("Restrict initech", "Organization initech blocked").follows("Organization initech blocked").reads("c-1")
		v.opens("/find?q=c-2").reads("c-2: scraping")
		v.opens("/gateways").reads("In sync 1 of 1").follows("gw-1").reads("enforces revision")
		v.runs(in)
	})
}

// TestWhoMay shows what people see who may not act, or need others: the plan takes two to loosen.
func TestWhoMay(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/plan").reads("No active plan", "one operator can")
		lead, watcher, responder := in.colleague("lead-1", "commander"), in.colleague("bea", "viewer"), in.colleague("cem", "responder")
		in.plan()
		v.opens("/plan").reads("Every threat has a mitigation", "Capabilities").follows("On-call").reads("On call now", "lead-1")

		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"reason":"scraping"}`, nil)
		watcher.opens("/").reads("Organization initech blocked")
		watcher.opens("/incidents").reads("Only a responder, a commander, an approver, an auditor or a reporter", "You are a viewer", "lead-1").misses("Nothing was changed").misses("lead-2") // who has no account
		responder.opens("/corrections/c-1/lift").reads("commander", "lead-1")                                                                                                                  // and has no button
		responder.send(http.MethodPost, "/corrections/c-1/lift", "application/x-www-form-urlencoded", strings.NewReader("reason=please"))
		responder.reads("Only a commander", "You are a responder", "lead-1 is on call", "Nothing was changed")

		v.opens("/restore?before=c-1").reads("Needs 1 approval").presses("Request approval", "reason", "a load test").reads("Waiting for approval from lead-1", "Nothing changes until then", "a load test")
		lead.opens("/").reads("Revert to revision", "Approval request").follows("View approval request").reads("Approve request", "a load test").presses("Decline").reads("Enter a reason for declining")
		lead.presses("Decline", "reason", "it goes on").reads("Declined", "it goes on", "Nothing was changed")
		v.opens("/").reads("was declined")
		v.opens("/restore?before=c-1").presses("Request approval", "reason", "it is over now")
		lead.opens(v.at.Path).presses("Approve request").reads("Approved and applied")
		v.opens("/corrections").reads("No active corrections")

		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"wrong doses"}`, nil)
		lead.opens("/").reads("Model sim-large stopped Pending confirmation").follows("View pending confirmation").reads("Model sim-large stopped", "wrong doses", "needs 1 more confirmation").presses("Confirm c-", "reason", "seen in the logs").reads("Confirmed by lead-1", "seen in the logs")
		v.opens("/reviews").reads("Another operator reviews it")
		lead.opens("/reviews").presses("Mark as justified", "statement", "in good faith").reads("Justified", "Reviewed by lead-1: in good faith")
		v.runs(in)
	})
}

// plan puts the example of a small company in force.
func (in *installation) plan() {
	in.t.Helper()
	files, err := plan.Example("company", time.Now())
	if err != nil {
		in.t.Fatal(err)
	}
	fsys := fstest.MapFS{}
	for name, data := range files {
		fsys[name] = &fstest.MapFile{Data: data}
	}
	p, err := plan.Load(fsys)
	if err != nil {
		in.t.Fatal(err)
	}
	raw, err := p.Canonical()
	if err != nil {
		in.t.Fatal(err)
	}
	body, err := json.Marshal(map[string]any{"plan": jsontext.Value(raw), "replaces": 0, "reason": "reviewed", "files": strings.Repeat("0", 64)})
	if err != nil {
		in.t.Fatal(err)
	}
	in.command(in.a.OperatorToken, "POST", "/plan", string(body), nil)
}

// TestAHeldRequestIsDecidedOnAPage lets a request through while its caller waits.
func TestAHeldRequestIsDecidedOnAPage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"acme"}`)
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["project zebra"],"action":"hold"}},"scope":{"models":["sim-large"]},"reason":"a leak"}`, nil)
		req, err := http.NewRequestWithContext(bounded(t), http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", strings.NewReader(`{"model":"sim-large","messages":[{"role":"user","content":"what is <b>project zebra</b>?"}]}`))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", "Bearer "+key)
		req.Header.Set("Content-Type", "application/json")
		answered := make(chan string, 1)
		go func() {
			resp, err := bubble.Client(t).Do(req)
			if err != nil {
				answered <- err.Error()
				return
			}
			resp.Body.Close()
			answered <- resp.Status
		}()
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		for !strings.Contains(textOf(v.opens("/holds").main()), "1 held request") {
			select {
			case status := <-answered:
				t.Fatal("the request was not held: ", status)
			case <-time.After(5 * time.Millisecond):
			}
		}
		v.reads("Request to sim-large for acme", "what is <b>", "</b>?")
		if marks := elements(v.main(), "mark"); len(marks) != 1 || strings.TrimSpace(textOf(marks[0])) != "project zebra" {
			t.Error("the match is not marked: ", textOf(v.main()))
		}
		v.opens("/").reads("is held for review by correction c-1").follows("View held request").presses("Allow").reads("No held requests")
		if status := <-answered; status != "200 OK" {
			t.Error("the caller got ", status)
		}
	})
}
