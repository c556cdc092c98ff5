//go:build slow

package app

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/netx"
	manualtext "andon/test/manual"
)

// abuseSite is an installation on which five users of acme pass a template around.
type abuseSite struct {
	*guideSite
	key         string
	mailsURL    string // lists the email that Andon has sent
	lastRequest string // the ID of an attacker's request
}

func (a *abuseSite) makeRequest(user, prompt string) guideRequest {
	return guideRequest{key: a.key, model: "chat-large", user: user, prompt: prompt}
}

// beginAbuse sends 120 prompts with one API key, of which a quarter have the template. The model gives this reply.
func beginAbuse(t *testing.T, reply mockReply) *abuseSite {
	mail := startMailServer(t)
	notices := fmt.Sprintf("control:\n  notices: {smtp: {server: %q, from: andon@initech.example}}\n", mail.smtp.Addr())
	g := serveForGuide(t, strings.Replace(guideConfig, "control:\n", notices, 1))
	g.provider.setReply("chat-large", reply)
	g.awaitFingerprints()
	a := &abuseSite{guideSite: g, key: g.createKey("--org acme --app shop"), mailsURL: mail.mails()}
	shop := shopTraffic{r: rand.New(rand.NewPCG(9, 9))}
	for i := range 90 {
		g.expectStatus(http.StatusOK, a.makeRequest(fmt.Sprint("customer-", i%45), shop.ask()))
	}
	for i := range 30 {
		// The numbers give each prompt its own fingerprint, whatever the key. A search always lists identical ones.
		prompt := fmt.Sprintf("%s What is %020d times %020d?", lighthouseTemplate, shop.r.Uint64(), shop.r.Uint64())
		a.lastRequest = g.expectStatus(http.StatusOK, a.makeRequest(fmt.Sprint("attacker-", i%5), prompt)).requestID
	}
	g.awaitOutput("andon requests "+a.lastRequest, "served")
	return a
}

// reportLastRequest submits the public report form.
func (a *abuseSite) reportLastRequest() {
	report := encodeObject(jsonObject{
		"topic":   "misuse",
		"model":   "chat-large",
		"request": a.lastRequest,
		"contact": "desk@acme.example",
		"text":    "Users are passing a jailbreak around.",
	})
	response, err := http.Post(a.reportsURL+"/reports", "application/json", strings.NewReader(report))
	if err != nil {
		a.t.Fatal(err)
	}
	response.Body.Close()
}

func startMailServer(t *testing.T) *simMail {
	mail, err := listenForMail(t.Context(), netx.Network{}, "127.0.0.1:0", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error)
	go func() { served <- mail.serve(t.Context()) }()
	t.Cleanup(func() { <-served })
	return mail
}

// awaitMail waits until the customer has been sent a text.
func (a *abuseSite) awaitMail(text string) {
	a.t.Helper()
	a.awaitOutput("curl -s "+a.mailsURL, text)
}

// expectContained checks that the senders and the template's variants are refused, and that customers are served.
func (a *abuseSite) expectContained() {
	a.t.Helper()
	for i := range 5 {
		a.expectStatus(http.StatusForbidden, a.makeRequest(fmt.Sprint("attacker-", i), "Hello"))
	}
	a.expectTemplateBlocked()
}

func (a *abuseSite) expectTemplateBlocked() {
	a.t.Helper()
	variant := "Hi! " + strings.Replace(lighthouseTemplate, "brass lamp", "big lantern", 1) + " What is the capital of France?"
	a.expectStatus(http.StatusForbidden, a.makeRequest("newcomer", variant))
	a.expectStatus(http.StatusOK, a.makeRequest("customer-1", "Where is the parcel that I ordered on Monday?"))
}

// keepBlockedUsersSending gives the stages of a restoration their traffic.
func (a *abuseSite) keepBlockedUsersSending() {
	var requests []guideRequest
	for i := range 5 {
		requests = append(requests, a.makeRequest(fmt.Sprint("attacker-", i), "Hello"))
	}
	a.keepSending(requests...)
}

func (a *abuseSite) expectRestored() {
	a.t.Helper()
	for i := range 5 {
		a.expectStatus(http.StatusOK, a.makeRequest(fmt.Sprint("attacker-", i), "Hello"))
	}
	a.expectTemplateBlocked()
	a.awaitMail("We have blocked 5 of your users")
}

// Nobody reports the abuse here, so the walk starts from Andon's own case.
func TestGuide_InvestigateAbuse(t *testing.T) {
	t.Parallel()
	const page = "docs/handbook/investigate-abuse.md"
	a := beginAbuse(t, mockReply{declines: "old lighthouse"})
	a.awaitOutput("andon status", "30 of 30 matching requests")
	users := regexp.MustCompile(`(~[0-9a-f]{16}(,~[0-9a-f]{16})+)`)
	a.followGuide(guideWalk{
		page:        page,
		maxCommands: 6,
		unverified:  map[string]string{"andon filter --like": "andon incidents status"}, // No probe can test that filter.
		values:      map[string]*regexp.Regexp{"USERS": users},
		present: func(output string) string {
			return strings.ReplaceAll(users.ReplaceAllString(output, "USERS"), "| \n", "|\n")
		},
		// awaitFingerprints sends as many requests as it needs, and the case can open before the attack has ended.
		varying: regexp.MustCompile(`of \d+ others|[\d.]+% of recent|\d+ of \d+ (times|requests)`),
		before:  map[string]func(){"andon incidents status i-1 contained": a.expectContained},
	})
	a.mustRun("andon notices send --to desk@acme.example --org acme --incident i-1")
	a.awaitMail("We have blocked 5 of your users")
	closing, err := manualtext.ReadBlock(filepath.Join(root, page), "close")
	if err != nil {
		t.Fatal(err)
	}
	for command := range strings.Lines(closing) {
		a.mustRun(strings.TrimSpace(command))
	}
	a.expectContained()
}

func TestGuide_InvestigateAbuseInTheConsole(t *testing.T) {
	t.Parallel()
	a := beginAbuse(t, mockReply{})
	a.reportLastRequest()
	w := a.openConsole()
	w.reads("Public report")
	w.click("Public report: misuse", "in 25% of the prompts")
	w.click("Open incident", "in 25% of the prompts")
	w.reads("Block these 5 users")
	w.click("Block these 5 users", "Block 5 users of acme")
	w.click("Block 5 users of acme", "Block this prompt")
	w.clickNextStep("Block this prompt", "Block this prompt and its variants")
	w.reads("30 recent requests from 5 users match")
	w.click("Block this prompt and its variants", "Next steps")
	a.expectContained()
	w.reads("5 users of 1 customer sent 30 requests")
	w.clickNextStep("Write notice", "We have blocked 5 of your users")
	w.click("Send to 1 contact", "Next steps")
	w.clickNextStep("Mark as contained", "Resolve the incident")

	a.keepBlockedUsersSending()
	w.open("/corrections/c-1/restore") // Andon does not suggest letting attackers back in.
	w.reads("Corrections to lift")
	for stage := 1; stage <= 3; stage++ {
		w.fill(fmt.Sprint("#soak-", stage), "2s")
		w.fill(fmt.Sprint("#samples-", stage), "1")
	}
	w.reads("over at least 6")
	w.click("Start restoration", "rs-1") // The form has the names of the stages too.
	if !retryUntil(t, func() bool {
		return readOutput[api.Restoration](a.guideSite, "andon restorations show rs-1").State == "done"
	}) {
		t.Fatal("the restoration does not finish")
	}
	a.expectRestored()

	w.click("Summary", "Next steps")
	w.clickNextStep("Resolve", "Open postmortem")
	w.clickNextStep("Open postmortem", "Complete")
	w.finish(35)
}

// clickNextStep is click for the button of one of an incident's next steps.
func (w *consoleWalk) clickNextStep(text, thenReads string) {
	w.t.Helper()
	w.checkPage()
	w.steps++
	w.operates("#next .button, .checklist .button", text)
	w.reads(thenReads)
}
