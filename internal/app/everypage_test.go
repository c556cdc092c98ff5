//go:build slow

package app

import (
	"context"
	"fmt"
	"io"
	"net/http"
	neturl "net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/console/consoletest"
	"andon/internal/domain/monitoring/incident"
)

// A wording turns a plain text into the one that a test uses. most is the length in bytes that
// the API accepts there.
type wording func(plain string, most int) string

func plainly(plain string, _ int) string { return plain }

// hostile returns a text of the greatest length, without a place to break it, that tries to be markup
// and to reverse what follows. Long ones have control characters, which the API refuses in names.
func hostile(_ string, most int) string {
	text := "\"><img src=x>'</q></title>\u202e\u200f"
	if most > correction.MaxValueBytes {
		text += "\x1b[2J\x07\u0085"
	}
	return text + strings.Repeat("w", most-len(text))
}

// night makes one of everything that pages show, and returns what consoletest.Pages are about. The
// first operator does it all, so that lead-1 has something to ratify, approve and review.
func (in *installation) night(say wording) map[string]string {
	in.t.Helper()
	tokens := in.team(listInitechAsPeer, map[string]string{"oncall-1": "responder"})
	post := func(path, body string, texts ...any) {
		in.t.Helper()
		for i := range texts {
			texts[i] = quoted(texts[i].(string))
		}
		in.command(in.a.OperatorToken, "POST", path, fmt.Sprintf(body, texts...), nil)
	}
	// The gateway's reports also open cases, at any moment, so the number of a case is not known in advance.
	openCase := func(signal string) string {
		in.t.Helper()
		var received api.SignalTaken
		in.command(in.a.OperatorToken, "POST", "/signals", signal, &received)
		return received.Case
	}
	in.pastDrills()
	post("/drills", `{"what":"tabletop","scenario":%s}`, fmt.Sprintf(`{scenario: %+q, injects: [{at: 0s, to: commander, say: %+q}], score: [{name: %+q, when: "true", points: 2}]}`,
		say("stolen-key", 128), say("The customer calls.", 500), say("the key alone is restricted", incident.MaxTitle)))
	in.drillWhen("dr-3", func(v *api.Drill) bool { return len(v.Tabletop.Injects) > 0 })
	post("/drills/dr-3/end", "")
	org, reason := say("initech", 128), say("1,940 calls in 3 min from 41 countries", api.MaxReason)
	key := in.key(`{"org":` + quoted(org) + `}`)
	for range 3 {
		in.expect("a call", 200, key, "sim-large")
		in.expect("a call", 200, in.d.CallerKey, "sim-small")
	}
	in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key, `{"model":`+quoted(say("sim-lrage", 10_000))+`,"messages":[]}`)
	in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key, `{"model":"sim-large","user":`+quoted(say("alice", 10_000))+`,"messages":[{"role":"user","content":"hello"}]}`)
	toolCall := `{"model":"sim-large","tools":[{"type":"function","function":{"name":"bash"}}],"messages":[{"role":"user","content":` +
		quoted(`sim: tool="`+strings.ReplaceAll(say("bash", 128), `"`, `\"`)+`" args="{\"command\":\"git push --force\"}"`) + `}]}`
	in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key, toolCall, "Andon-Session", say("run-17", 128))
	misuseCase := openCase(fmt.Sprintf(`{"type":"misuse","source":"monitor","title":%s,"text":%s,"subject":{"orgs":[%s]}}`,
		quoted(say("A key of initech is misused", incident.MaxTitle)), quoted(say("The key is in a public repository", 10_000)), quoted(org)))
	post("/incidents", `{"title":%s,"subject":{"models":["sim-small"],"orgs":[%s]},"harm":[{"harm":"serious_health","status":"suspected"}]}`, say("sim-small gives wrong doses", incident.MaxTitle), org)
	post("/incidents/i-1/notes", `{"text":%s}`, say("Three reports from the help desk, all since the new version", 10_000))
	post("/incidents/i-1/tasks", `{"text":%s}`, say("Call the provider", incident.MaxTitle))
	post("/incidents/i-1/regimes/eu-ai-act", `{"answer":"yes","reason":%s}`, reason)
	var held api.Notice
	in.command(in.a.OperatorToken, "POST", "/notices", `{"to":["globex-desk","operations-phone"],"incident":"i-1","hold":true,"text":`+quoted(say("We are looking into wrong answers.", 200))+`}`, &held)
	post("/notices", `{"to":["leads-phone"],"incident":"i-1","text":%s}`, say("Please call in.", 200))
	post("/incidents/i-1/hypotheses", `{"text":%s,"confidence":0.6}`, say("The new version", incident.MaxTitle))
	post("/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":[%s]},"reason":%s}`, org, reason)
	post("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"incident":"i-1","reason":%s}`, say("wrong doses", api.MaxReason))
	post("/corrections/c-1/lift", `{"reason":%s}`, say("It was a load test", api.MaxReason))
	post("/decisions", `{"question":%s,"incident":"i-1","within":"1h","options":[{"title":%s,"lift":["c-2"]},{"title":"Block globex, too","apply":[{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"]},"reason":"it asked for doses"}]}]}`,
		say("Does the stop stay?", incident.MaxTitle), say("Lift it", incident.MaxTitle))
	post("/corrections", `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["project zebra"],"action":"hold"}},"scope":{"models":["sim-large"]},"reason":"a leak"}`)
	caseBySource := map[string]string{}
	for _, source := range []string{"billing", "help-desk"} {
		caseBySource[source] = openCase(fmt.Sprintf(`{"type":"misuse","source":%q,"severity":"SEV-4","title":%s,"subject":{"orgs":[%s]}}`,
			source, quoted(say("More calls than usual", incident.MaxTitle)), quoted(org)))
		in.makeOldEnoughToMute("misuse", source)
	}
	post("/mutes", `{"case":%s,"for":"2h","reason":%s}`, caseBySource["help-desk"], say("a planned load test", api.MaxReason))
	if status, _, answer := in.do("PUT", in.a.ControlURL()+"/api/v1/lists/campaign?dimension=users&reason=related", in.a.OperatorToken, "alice\n", "Content-Type", "text/plain"); status != http.StatusCreated {
		in.t.Fatal(status, answer)
	}
	post("/playbooks/misused-account/stop-gap", `{"incident":"i-1","vars":{"key":"k-7"},"reason":%s}`, reason)
	post("/runs", `{"incident":"i-1","reason":"to find the cause","inline":{"name":"wrong-doses","exit":[%s],"steps":[{"name":"ask the provider","task":{"do":%s}},
		{"name":"how far","after":["start"],"decision":{"question":"Is the stop enough?","options":["yes","no"],"default":"no","within":"30m"}},{"name":"wait for answers","wait":"1h"}]}}`,
		say("the provider has named the cause", 128), say("Report the answers to the provider.", 128))
	var limit api.Correction
	var asked api.Restoration
	in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"capability","params":{"clamp":{"output_tokens":500}},"scope":{"orgs":["globex"]},"reason":"long answers"}`, &limit)
	in.command(in.a.OperatorToken, "POST", "/restorations", fmt.Sprintf(`{"corrections":[%q],"reason":%s,"steps":[{"who":{"users":[%s]},"soak":"1h","samples":1000,
		"pass":"probes && under(finds, served, 0.001) && signals['report.customer'] == 0"},{"share":0.25},{"share":0.5},{"share":1,"soak":"24h"}]}`, limit.ID, quoted(reason), quoted(say("alice", 128))), &asked)
	in.command(tokens["lead-2"], "POST", "/approvals/"+asked.Approval.ID+"/approve", "{}", nil)
	refused, _ := in.expect("a call of the blocked org", 403, key, "sim-large")
	in.recorded("correction=c-1", 1)
	in.postToInbox(204, in.signAsInitech(newAdvisory(say("Prompt leak", incident.MaxTitle), say("Seen since Monday.", 10_000))))
	in.hold("project zebra " + say("starts when?", 1000))
	var deployed api.RecentChange
	in.command(in.a.OperatorToken, "POST", "/changes", `{"says":"Deployed chat 4.2"}`, &deployed)
	return map[string]string{"model": "sim-large", "org": org, "gateway": "gw-1", "actuator": "lab", "request": refused.Get("Andon-Request-Id"), "case": misuseCase, "incident": "i-1",
		"notice": held.ID, "bundle": "x-1", "correction": "c-1", "unratified": "c-2", "approval": "a-1", "decision": "d-1", "run": "r-1", "drill": "dr-3", "restoration": asked.ID, "mild": caseBySource["billing"],
		"agent": say("run-17", 128), "change": deployed.ID}
}

// hold sends a prompt that a filter holds. Its caller waits until the test ends.
func (in *installation) hold(prompt string) {
	in.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", strings.NewReader(`{"model":"sim-large","messages":[{"role":"user","content":`+quoted(prompt)+`}]}`))
	if err != nil {
		in.t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+in.d.CallerKey)
	req.Header.Set("Content-Type", "application/json")
	done := make(chan struct{})
	go func() {
		defer close(done)
		if resp, err := http.DefaultClient.Do(req); err == nil {
			_, _ = io.Copy(io.Discard, resp.Body) // only its waiting matters
			resp.Body.Close()
		}
	}()
	in.t.Cleanup(func() { cancel(); <-done })
	for held := (api.HoldList{}); len(held.Holds) == 0; in.command(in.a.OperatorToken, "GET", "/holds", "", &held) {
		select {
		case <-done:
			in.t.Fatal("the request was not held")
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// TestEveryPageInTheBrowser checks that each page is usable (see look), is small, and shows its command.
func TestEveryPageInTheBrowser(t *testing.T) {
	everyPage(t, plainly, func(b *browser, name string) {
		command := evaluate[string](b, `document.querySelector("#terminal pre")?.textContent ?? ""`)
		if !slices.Contains([]string{"login", "find", "missing"}, name) && !strings.Contains(command, "andon ") {
			t.Errorf("%s does not show the command that does the same", name)
		}
		if size := evaluate[int](b, "performance.getEntriesByType('navigation')[0].decodedBodySize"); size == 0 || size >= 100_000 {
			t.Errorf("%s has %d bytes of HTML, want under 100 KB", name, size)
		}
		b.look("page-" + name)
	})
}

// TestHostileTextInTheBrowser opens each page with hostile text wherever others can put some. None of it
// may become markup, reorder the page, or push something off the screen.
func TestHostileTextInTheBrowser(t *testing.T) {
	check := func(b *browser, name string) {
		b.onlyText(name)
		b.size(390)
		b.fits(name + ", on a phone")
		if !testing.Short() { // a short run stays at one size
			b.size(1440)
			b.fits(name)
		}
	}
	b := everyPage(t, hostile, check)
	long := neturl.QueryEscape(hostile("", 10_000)) // in links that others send
	for _, path := range []string{"/stop?org=", "/stop?org=acme&reason=", "/requests?model=", "/corrections?q=", "/models/", "/restore?before="} {
		b.open(path + long)
		check(b, path)
	}
}

// everyPage opens each page, as a commander, and checks it.
func everyPage(t *testing.T, say wording, check func(b *browser, name string)) *browser {
	in := install(t, addStuckActuator)
	things := in.night(say)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("lead-1", false))
	for _, p := range consoletest.Pages {
		path, err := p.Address(things)
		if err != nil {
			t.Fatal(err)
		}
		b.open(path)
		if status := evaluate[int](b, "performance.getEntriesByType('navigation')[0].responseStatus"); (status == http.StatusOK) == (p.Name == "missing") {
			t.Errorf("%s: status %d: %.500s", p.Name, status, b.says())
		}
		check(b, p.Name)
	}
	return b
}

// onlyText checks that nothing of a hostile text is markup, invisible, or changes the direction.
func (b *browser) onlyText(name string) {
	b.t.Helper()
	if found := evaluate[string](b, `document.querySelector("img") ? "an image" : !document.title.includes("– Andon") ? "the title " + document.title :
		escape((document.title + document.body.innerText).match(/.{0,30}([^\P{Cc}\n\t]|\p{Bidi_Control})/u)?.[0] ?? "")`); found != "" {
		b.t.Errorf("%s has %s", name, found)
	}
}
