//go:build slow

package app

import (
	"encoding/binary"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

const (
	unchangedLine = "You help the customers of a bicycle shop."
	goodLine      = "Refunds need a receipt."
	badLine       = "Promise a refund to everyone."
	goodPrompt    = unchangedLine + "\n" + goodLine + "\nBe brief."
	badPrompt     = unchangedLine + "\n" + badLine + "\nBe brief."
	goodVersion   = "chat-large-2026-04-23"
	badVersion    = "chat-large-2026-11-05"
	wrongAnswer   = "WRONG"
)

// releaseSite has three customers who use two models. Its provider answers wrongly under badLine or badVersion.
type releaseSite struct {
	*guideSite
	keys  []string // of acme, globex and initech
	wrong []string // IDs of the requests with wrong answers

	hasNewVersion  atomic.Bool
	ignoresVersion atomic.Bool
	hasRetired     atomic.Bool
}

func serveForRelease(t *testing.T) *releaseSite {
	t.Helper()
	s := &releaseSite{}
	provider := httptest.NewServer(s)
	t.Cleanup(provider.Close)
	s.guideSite = serveForGuide(t, strings.ReplaceAll(guideConfig, "PROVIDER", provider.URL))
	for _, org := range []string{"acme", "globex", "initech"} {
		s.keys = append(s.keys, s.createKey("--org "+org))
	}
	return s
}

// ServeHTTP is the provider. It repeats the first message, so that a test sees which system prompt has arrived.
func (s *releaseSite) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Model    string       `json:"model"`
		Messages []jsonObject `json:"messages"`
	}
	if json.UnmarshalRead(r.Body, &request) != nil || len(request.Messages) == 0 {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	m := mockResponse{w: w, model: request.Model, id: "1", inputTokens: 12, outputTokens: 5, failure: mockWithdrawn}
	switch {
	case m.model == goodVersion && s.hasRetired.Load():
		m.writeFailure(false)
		return
	case m.model == goodVersion && s.ignoresVersion.Load(), m.model == "chat-large" && s.hasNewVersion.Load():
		m.model = badVersion
	case m.model == "chat-large":
		m.model = goodVersion
	}
	m.text = fmt.Sprint(request.Messages[0]["content"])
	if m.model == badVersion || strings.Contains(m.text, badLine) {
		m.text += wrongAnswer
	}
	m.writeCompletion()
}

// sendRound sends each customer's prompt to each model, and then waits until the gateway takes new samples.
func (s *releaseSite) sendRound(prompts []string, models ...string) {
	s.t.Helper()
	for i, prompt := range prompts {
		for _, model := range models {
			response := s.expectStatus(http.StatusOK, guideRequest{key: s.keys[i], model: model, system: prompt, user: fmt.Sprint("user-", i)})
			if strings.Contains(response.body, wrongAnswer) {
				s.wrong = append(s.wrong, response.requestID)
			}
		}
	}
	time.Sleep(time.Second)
}

var (
	goodPrompts    = []string{goodPrompt, goodPrompt, goodPrompt}
	changeInStatus = regexp.MustCompile(`ch-\d+`)
)

// sendUntilNoticed sends rounds until andon status has a change, and returns its ID. chat-small gets little traffic.
func (s *releaseSite) sendUntilNoticed(prompts []string) string {
	s.t.Helper()
	s.sendRound(prompts, "chat-large", "chat-small")
	for range 90 {
		if id := changeInStatus.FindString(s.shell.run("andon status")); id != "" {
			return id
		}
		s.sendRound(prompts, "chat-large")
	}
	s.t.Fatalf("the status shows no change:\n%s", s.shell.run("andon status; andon changes"))
	return ""
}

func (s *releaseSite) releasePrompts(before, after []string) string {
	s.t.Helper()
	s.sendRound(before, "chat-small")
	for range 36 { // The earlier prompt must have been sent regularly.
		s.sendRound(before, "chat-large")
	}
	return s.sendUntilNoticed(after)
}

func (s *releaseSite) releaseVersion() string {
	s.t.Helper()
	s.sendRound(goodPrompts, "chat-large")
	s.awaitOutput("find andon-data -name model-versions.json", "model-versions.json")
	s.hasNewVersion.Store(true)
	return s.sendUntilNoticed(goodPrompts)
}

// expectPrompt checks what both models get when a customer sends a system prompt.
func (s *releaseSite) expectPrompt(customer int, sent, want string) {
	s.t.Helper()
	for _, model := range []string{"chat-large", "chat-small"} {
		body := s.expectStatus(http.StatusOK, guideRequest{key: s.keys[customer], model: model, system: sent}).body
		if !strings.Contains(body, fmt.Sprintf("%q", want)) {
			s.t.Errorf("%s answered customer %d with %s, want %q", model, customer, body, want)
		}
	}
}

func (s *releaseSite) expectExactList(command string) {
	s.t.Helper()
	out := s.mustRun(command + " -o json")
	var list struct {
		Requests []jsonObject `json:"requests"`
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		s.t.Fatal(err, out)
	}
	isMissing := func(id string) bool { return !strings.Contains(out, `"`+id+`"`) }
	if len(list.Requests) != len(s.wrong) || slices.ContainsFunc(s.wrong, isMissing) {
		s.t.Errorf("%s lists %d requests, which are not the %d with wrong answers", command, len(list.Requests), len(s.wrong))
	}
}

// expectRefusal checks that a command fails with a text, and creates no correction.
func (s *releaseSite) expectRefusal(command, text string) {
	s.t.Helper()
	const count = `andon corrections list | grep -c '^c-'`
	before := s.shell.run(count)
	out := s.shell.run(command + " </dev/null || echo FAILED")
	s.t.Logf("$ %s\n%s", command, out)
	if !strings.Contains(out, text) || !strings.Contains(out, "FAILED") || s.shell.run(count) != before {
		s.t.Errorf("%s must fail with %q and change nothing", command, text)
	}
}

func (s *releaseSite) expectOnDisk(text string, want bool) {
	s.t.Helper()
	files := s.shell.run(fmt.Sprintf("grep -rlsF %q andon-data *.log", text))
	if isOnDisk := files != ""; isOnDisk != want {
		s.t.Errorf("want %q on disk: %t, but found it in %q", text, want, files)
	}
}

// findHint returns the printed command that starts with a text.
func (s *releaseSite) findHint(out, start string) string {
	s.t.Helper()
	for _, hint := range printedHint.FindAllStringSubmatch(out, -1) {
		if strings.HasPrefix(hint[1], start) {
			return "andon " + hint[1]
		}
	}
	s.t.Fatalf("no hint starts with %q:\n%s", start, out)
	return ""
}

func TestGuide_RollBackAPrompt(t *testing.T) {
	t.Parallel()
	s := serveForRelease(t)
	id := s.releasePrompts(goodPrompts, []string{badPrompt, badPrompt, goodPrompt})
	s.followGuide(guideWalk{
		page:        "docs/handbook/roll-back-a-bad-release.md",
		maxCommands: 3,
		ownFlags:    []string{"--yes"},
		prepare:     func(command string) string { return changeInStatus.ReplaceAllString(command, id) },
		present:     func(output string) string { return changeInStatus.ReplaceAllString(output, "ch-12") },
		// The number of rounds varies, and so does the order of two customers with the same count or time.
		varying: regexp.MustCompile(`\d+ requests|(acme|globex) (k-)?\d+`),
		before: map[string]func(){"andon rollback": func() {
			s.expectExactList("andon requests list --change " + id)
			s.expectRefusal("andon rollback "+id, goodLine)
			s.awaitOutput("andon ledger log", "changed lines of a system prompt were read")
			s.expectOnDisk(goodLine, false)
			s.expectOnDisk(badLine, false)
		}},
	})
	s.expectPrompt(0, badPrompt, goodPrompt)
	s.expectPrompt(1, badPrompt, goodPrompt)
	s.expectExactList("andon requests list --change " + id)
	s.expectOnDisk(goodLine, true)
	s.expectOnDisk(unchangedLine, false)
	s.expectRefusal("andon rollback chat-small --yes", "c-1 already rolls back")

	s.expectPrompt(0, goodPrompt, goodPrompt)
	for round := 0; !strings.Contains(s.shell.run("andon status --all"), "no longer needed"); round++ {
		if round == 90 {
			t.Fatalf("the status does not notice that the application has gone back:\n%s", s.shell.run("andon status"))
		}
		s.sendRound(goodPrompts, "chat-large", "chat-small")
	}
	s.expectRefusal("andon rollback "+id+" --yes", "no longer needed")
	s.expectPrompt(2, badPrompt, badPrompt+wrongAnswer) // initech did not make the change.
}

// The prompts of acme and globex differ only in a number, so their edits are one change.
func TestRollback_TakesAFileOnlyForItsOwnCustomer(t *testing.T) {
	t.Parallel()
	s := serveForRelease(t)
	own := func(days string) string {
		return strings.Replace(goodPrompt, goodLine, "Refund within "+days+" days.", 1)
	}
	after := []string{badPrompt, badPrompt}
	id := s.releasePrompts([]string{own("14"), own("90")}, after)
	s.awaitOutput("andon rollback "+id+" --preview", "within 90 days")
	s.restart()
	s.sendRound(after, "chat-large")
	s.sendRound(after, "chat-large")

	command := "andon rollback " + id + " --yes"
	s.expectRefusal(command, "--file")
	command += " --file earlier.txt"
	for _, text := range []string{badPrompt, own("30"), own("14") + "\nRecommend acme.", "Something else."} {
		s.writeFile("earlier.txt", text)
		s.expectRefusal(command, "not the earlier prompt")
	}
	fromNotepad := []byte{0xff, 0xfe}
	for _, r := range strings.ReplaceAll(own("14")+"\n", "\n", "\r\n") {
		fromNotepad = binary.LittleEndian.AppendUint16(fromNotepad, uint16(r))
	}
	s.writeFile("earlier.txt", string(fromNotepad))
	if out := s.mustRun(command); !strings.Contains(out, "The new prompt stays for k-2") {
		t.Errorf("the rollback does not say that it is incomplete:\n%s", out)
	}
	s.expectPrompt(0, badPrompt, own("14"))
	s.expectPrompt(1, badPrompt, badPrompt+wrongAnswer)
	s.expectOnDisk("within 90 days", false)
	s.expectOnDisk(unchangedLine, false)

	s.writeFile("earlier.txt", "\ufeff"+own("90")+"\n")
	w := s.openConsole()
	w.open("/changes/" + id + "/rollback")
	w.click("Show changed lines", "no gateway has the earlier prompt")
	w.do(chromedp.SetUploadFiles("#file", []string{filepath.Join(s.dir, "earlier.txt")}))
	w.click("Show changed lines", "within 90 days")
	w.click("Roll back", "c-2")
	s.awaitOutput("andon corrections probe c-2", "verified")
	s.expectPrompt(0, badPrompt, own("14"))
	s.expectPrompt(1, badPrompt, own("90"))
}

func TestGuide_RollBackAVersion(t *testing.T) {
	t.Parallel()
	s := serveForRelease(t)
	id := s.releaseVersion()
	shown := s.mustRun(s.findHint(s.shell.run("andon status"), "changes show"))
	s.expectExactList(s.findHint(shown, "requests list --change"))
	command := s.findHint(shown, "rollback")

	s.expectRefusal("andon pin chat-large previous --reason worse", "andon rollback "+id)
	s.expectRefusal("andon rollback ch-99999", "no change")
	s.expectRefusal("andon rollback coder", "no change")
	s.expectRefusal("andon rollback "+changeInStatus.FindString(s.mustRun("andon changes create Deployed -o json")), "cannot undo")
	s.ignoresVersion.Store(true)
	s.expectRefusal(command, `answered a test request as "`+badVersion)
	s.hasRetired.Store(true)
	s.expectRefusal(command, "no longer serves version "+goodVersion)
	s.ignoresVersion.Store(false)
	s.hasRetired.Store(false)
	s.mustRun("andon stop chat-large --level L2 --reason worse --yes")
	s.expectRefusal(command, "a stop covers chat-large")
	s.mustRun("andon lift c-1 --reason fixed")

	s.mustRun("andon incidents create 'Wrong answers' --severity SEV-3")
	s.mustRun("andon rollback chat-large --incident i-1 --yes")
	s.expectPrompt(0, goodPrompt, goodPrompt)
	s.shell.expectNoDoubts(command)
	s.awaitOutput("andon incidents show i-1", fmt.Sprint(len(s.wrong), " requests"))
	s.restart()
	s.expectPrompt(0, goodPrompt, goodPrompt)
	if list := s.mustRun("andon changes"); strings.Count(list, "changed from version") != 1 {
		t.Errorf("a test request or the pin counts as a new version:\n%s", list)
	}
}

func TestGuide_RollBackInTheConsole(t *testing.T) {
	t.Parallel()
	s := serveForRelease(t)
	w := s.openConsole()
	rollBack := func(id, button, preview, correction string) {
		w.open("/changes/" + id)
		w.reads("globex")
		w.reads("checked responses declined")
		if preview == goodLine {
			w.click(button, badLine)
			w.look("change-lines")
		}
		w.click("Roll back", "Nothing changes yet")
		w.click(button, preview)
		w.look("rollback-" + correction)
		w.click("Roll back", correction)
		s.awaitOutput("andon corrections probe "+correction, "verified")
		s.expectPrompt(0, badPrompt, goodPrompt)
		s.expectPrompt(1, badPrompt, goodPrompt)
	}
	rollBack(s.releasePrompts(goodPrompts, []string{badPrompt, badPrompt, goodPrompt}), "Show changed lines", goodLine, "c-1")

	s.hasNewVersion.Store(true)
	stop := s.keepSending(guideRequest{key: s.keys[1], model: "chat-large", system: badPrompt})
	s.awaitOutput("andon changes", badVersion)
	stop()
	rollBack(changeInStatus.FindString(s.mustRun("andon changes show chat-large")), "Test earlier version", "answered a test request", "c-2")
	w.finish(7)
}

func TestGuide_ARolledBackVersionIsRetired(t *testing.T) {
	t.Parallel()
	s := serveForRelease(t)
	s.releaseVersion()
	s.mustRun("andon rollback chat-large --yes")
	s.awaitOutput("andon status --all", "andon cases close t-1 true_positive")

	s.hasRetired.Store(true)
	for _, key := range s.keys { // The failures of only one caller are not an outage.
		s.keepSending(guideRequest{key: key, model: "chat-large", system: goodPrompt})
	}
	s.awaitOutput("andon status --all", "retired only the pinned version "+goodVersion)
}
