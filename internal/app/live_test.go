//go:build slow

package app

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	neturl "net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestRowsStayUnderTheFocus checks that a new row waits while somebody is about to open another
// one, and the keys that lead there.
func TestRowsStayUnderTheFocus(t *testing.T) {
	in := install(t)
	block := func(org string) {
		in.command(in.a.OperatorToken, "POST", "/corrections", `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["`+org+`"]},"reason":"scraping"}`, nil)
	}
	block("initech")
	b := openBrowser(t, in.a.ControlURL(), 1440)
	b.open(in.a.control.LocalLink(firstOperator, false))
	b.do(chromedp.KeyEvent("g"), chromedp.KeyEvent("c"))
	b.reads("1 active correction")
	b.live()
	b.do(chromedp.KeyEvent("j"))
	block("globex")
	b.do(chromedp.WaitVisible(chromedp.Search(`//*[@id='news']/button[.='1 new']`)))
	if first := evaluate[string](b, `document.activeElement.textContent + "/" + document.querySelectorAll("main tbody tr").length`); first != "Organization initech blocked/1" {
		t.Errorf("the focus is on %q", first)
	}
	b.do(chromedp.Click(chromedp.CSS("#news button")))
	b.reads("Organization globex blocked")

	b.do(chromedp.KeyEvent("/"), chromedp.WaitVisible(chromedp.CSS("dialog input")), chromedp.KeyEvent(kb.Escape), chromedp.WaitNotPresent(chromedp.CSS("dialog")))
	b.do(chromedp.Click(chromedp.CSS("a.find")), chromedp.WaitVisible(chromedp.CSS("dialog input")), chromedp.KeyEvent("gw-1"))
	b.look("find")
	b.do(chromedp.KeyEvent(kb.Enter))
	b.reads("gw-1 enforces revision")
	b.do(chromedp.KeyEvent("?"), chromedp.WaitVisible(chromedp.CSS("dialog kbd")))
	b.look("keys")
	b.do(chromedp.Click(chromedp.CSS("dialog input")), chromedp.KeyEvent(kb.Escape), chromedp.WaitNotPresent(chromedp.CSS("dialog")), chromedp.KeyEvent("s"))
	if path := evaluate[string](b, "location.pathname"); path != "/gateways/gw-1" {
		t.Errorf("a key that was switched off led to %s", path)
	}
}

// TestThePageLooksOldWithoutTheControlPlane cuts the browser off, and lets it come back.
func TestThePageLooksOldWithoutTheControlPlane(t *testing.T) {
	in := install(t)
	in.command(in.a.OperatorToken, "POST", "/incidents", `{"title":"wrong doses","subject":{"models":["sim-large"]}}`, nil)
	to, err := neturl.Parse(in.a.ControlURL())
	if err != nil {
		t.Fatal(err)
	}
	between := &httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to); r.Out.Host = r.In.Host }}
	front := httptest.NewServer(between)
	cut := func() { // no new connections first, since the browser tries again at once
		front.Listener.Close()
		front.CloseClientConnections()
		front.Close()
	}
	defer func() { cut() }()
	b := openBrowser(t, front.URL, 1440)
	b.open(in.a.control.LocalLink(firstOperator, false))
	b.open("/incidents/i-1")
	b.live()
	b.types("[name=text]", "half a note")

	address := front.Listener.Addr().String()
	cut()
	evaluate[float64](b, `(() => { const now = Date.now; Date.now = () => now() + 48000; return 0 })()`) // 48 s pass
	b.reads("The control plane has not responded for")
	b.reads("Stop a model without the control plane")
	if off := evaluate[bool](b, `[...document.querySelectorAll("main > :not(.banner, #without) button")].every((b) => b.disabled) && document.querySelector("h2 em").textContent.startsWith("at ")`); !off {
		t.Error("something can still be pressed, or looks current")
	}
	evaluate[bool](b, `(document.activeElement.blur(), true)`)
	b.do(chromedp.KeyEvent("s"))
	if hash := evaluate[string](b, "location.hash"); hash != "#without" {
		t.Errorf("S leads to %q", hash)
	}

	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	front = &httptest.Server{Listener: l, Config: &http.Server{Handler: between}}
	front.Start()
	b.do(chromedp.WaitNotPresent(chromedp.CSS("#without")))
	if note := evaluate[string](b, `document.querySelector("[name=text]").value`); note != "half a note" {
		t.Errorf("the note is now %q", note)
	}
	if title := evaluate[string](b, "document.title"); strings.Contains(title, "not current") {
		t.Errorf("the title is still %q", title)
	}
}

// TestTwoWriteInTheBrowser has one person write on an incident's page while another one changes the
// incident: the page follows, and no text is lost, also not in a conflict.
func TestTwoWriteInTheBrowser(t *testing.T) {
	in := install(t)
	other := func(path, body string) { in.command(in.a.OperatorToken, "POST", path, body, nil) }
	other("/incidents", `{"title":"wrong doses","severity":"SEV-3","subject":{"models":["sim-large"]}}`)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false))
	b.open("/incidents/i-1")
	b.live()
	b.types("[action$=notes] [name=text]", "half a")
	other("/incidents/i-1/notes", `{"text":"the provider is called"}`)
	b.reads("the provider is called")
	other("/decisions", `{"question":"Do we stop it?","incident":"i-1","within":"1h","options":[{"title":"stop it","apply":[{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}]}]}`)
	b.reads("Do we stop it?")
	other("/runs", `{"incident":"i-1","reason":"r","inline":{"name":"doses","exit":["the cause is known"],"steps":[{"name":"ask","task":{"do":"Ask the provider."}}]}}`)
	b.reads("Playbook “doses”") // above what is written
	b.do(chromedp.KeyEvent(" note"), chromedp.KeyEvent(kb.Enter))
	b.reads("half a note")

	b.open("/incidents/i-1/details")
	b.live()

	const reason = "[action$=severity] [name=reason]"
	evaluate[bool](b, `document.querySelector("`+reason+`").closest("details").open = true`)
	b.types(reason, "my reason")
	other("/incidents/i-1/severity", `{"severity":"SEV-1","reason":"a second report"}`)
	tries[bool](b, "the new severity is not shown", `document.querySelector(".page-header").innerText.includes("SEV-1") ? [true] : []`)
	b.do(chromedp.KeyEvent(kb.Enter))
	b.reads("Your values are kept below")
	other("/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`)
	b.do(chromedp.WaitVisible(chromedp.CSS(".sidebar nav [href='/corrections'] .count"))) // the page has heard of it
	if kept := evaluate[string](b, `document.querySelector("`+reason+`")?.value ?? document.body.innerText`); kept != "my reason" {
		t.Errorf("after the conflict, the page has %.300q", kept)
	}
	b.look("conflict")
}

// TestAReviewKeepsWhatIsWritten checks that a live update keeps the answers of a postmortem, and that they can still be saved.
func TestAReviewKeepsWhatIsWritten(t *testing.T) {
	in := install(t)
	in.post("/incidents", `{"title":"wrong doses","severity":"SEV-2","subject":{"models":["sim-large"]}}`)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false))
	b.open("/incidents/i-1/postmortem")
	b.live()
	b.types("#went_well", "the stop")
	b.types("#surprised", "no signal")
	in.post("/incidents/i-1/severity", `{"severity":"SEV-1","reason":"a second report"}`)
	b.reads("SEV-1")
	b.do(chromedp.KeyEvent(" came"))
	b.clicks("Save draft")
	tries[bool](b, "the draft is not saved", `location.search.includes("saved") && document.readyState === "complete" ? [true] : []`)
	b.open("/after-actions/i-1")
	b.reads("the stop")
	b.reads("no signal came")
}

// TestFormsKeepTheirDrafts fills in several forms of an incident. They stay open, with
// their text, when the ledger changes and when another one is saved.
func TestFormsKeepTheirDrafts(t *testing.T) {
	in := install(t)
	in.command(in.a.OperatorToken, "POST", "/incidents", `{"title":"wrong doses","severity":"SEV-2","subject":{"models":["sim-large"]}}`, nil)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false))
	b.open("/incidents/i-1/details")
	b.live()
	const why, barrier = "[action$=marking] [name=reason]", "[name=barrier]"
	b.clicks("Change sharing")
	b.types(why, "one customer")
	b.clicks("Record a near miss")
	b.types(barrier, "the stop")
	kept := func(after string) {
		t.Helper()
		got := tries[string](b, "the page is not loaded", `document.readyState === "complete" ? [["`+why+`", "`+barrier+`"].map((s) => document.querySelector(s)).map((e) => e.closest("details").open + " " + e.value).join()] : []`)
		if got[0] != "true one customer,true the stop" {
			t.Errorf("after %s, the forms are open and hold: %s", after, got[0])
		}
	}
	in.command(in.a.OperatorToken, "POST", "/incidents/i-1/tasks", `{"text":"the provider is called"}`, nil)
	b.reads("the provider is called")
	kept("a new entry")

	b.clicks("Add a task")
	b.types("[action$=tasks] [name=text]", "check the new prompt")
	b.clicks("Add task")
	b.reads("Tasks 2")
	kept("another form was saved")
}

// TestTheCommandOfTheStopPageFollowsTheForm checks that the command does what the button would do.
func TestTheCommandOfTheStopPageFollowsTheForm(t *testing.T) {
	in := install(t)
	in.command(in.a.OperatorToken, "POST", "/incidents", `{"title":"wrong doses","subject":{"models":["sim-large"]}}`, nil)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false))
	b.open("/corrections/new?do=stop&model=sim-large&incident=i-1&for=1h&edit=1")
	b.clicks("Do this in a terminal")
	const command = "andon stop --level L3 --model sim-large --incident i-1"
	b.reads(command + " --reason 'wrong doses' --for 1h")
	b.selects("#field-stop_fallback", "none")
	b.clicks("4 hours")
	evaluate[bool](b, `(document.querySelector("#field-reason").select(), true)`)
	b.types("#field-reason", "it's wrong")
	b.reads(command + ` --reason 'it'\''s wrong' --for 4h --fallback none`)
}

// TestIDsStayOnOneLine makes a heading narrower than the ID in it, before and after a live update.
func TestIDsStayOnOneLine(t *testing.T) {
	in := install(t)
	in.post("/incidents", `{"title":"Misuse of k-12"}`)
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink(firstOperator, false))
	b.open("/incidents/i-1")
	b.live()
	const countLines = `(() => {
		const heading = document.querySelector("h1"), range = new Range();
		heading.style.width = "1px";
		range.selectNodeContents(heading.lastChild);
		const tops = [...range.getClientRects()].map((box) => box.top);
		heading.removeAttribute("style");
		return new Set(tops).size;
	})()`
	before := evaluate[int](b, countLines)
	in.post("/incidents/i-1/notes", `{"text":"the customer is called"}`)
	b.reads("the customer is called")
	b.reads("Misuse of k-12")
	if after := evaluate[int](b, countLines); before != 1 || after != 1 {
		t.Errorf("the ID takes %d lines, and %d after an update", before, after)
	}
}
