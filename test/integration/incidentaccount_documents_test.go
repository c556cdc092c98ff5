package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

// documentsConfig serves sim-large-4, the only version that passes moonEval.
const documentsConfig = `
gateway:
  upstreams:
    - {name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}
  models:
    - name: sim-large
      upstream: sim
      version: sim-large-4
      upstream_model: sim-large-4
      versions: [{version: sim-large-2}, {version: sim-large-3}]
      fallback: sim-small
    - {name: sim-small, upstream: sim}
`

// documentsEval fails on the versions 2 and 3.
const documentsEval = `
name: moon
model: sim-large
incident_version: sim-large-2
requests:
  - prompt: 'sim: only=sim-large-2 text=cheese'
  - prompt: 'sim: only=sim-large-3 text=cheese'
judge: {filter: {patterns: [cheese]}}
`

// These commands print the documents.
const (
	statementCommand  = "filings export f-1"
	postmortemCommand = "postmortems export i-1 --summary"
	boardCommand      = "plan report --board"
)

// documentedWithdrawal is an installation in which c-1 stops sim-large for i-1. One fix has failed, and the next has passed.
type documentedWithdrawal struct {
	*apptest.Installation
	t *testing.T
}

// runDocumentedWithdrawal runs a test on a new withdrawal.
func runDocumentedWithdrawal(t *testing.T, test func(*documentedWithdrawal)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := &documentedWithdrawal{apptest.Start(t, apptest.Options{Config: documentsConfig}), t}
		path := filepath.Join(t.TempDir(), "moon.yaml")
		if err := os.WriteFile(path, []byte(documentsEval), 0o600); err != nil {
			t.Fatal(err)
		}
		w.run("signals evaluation moon-facts --model sim-large --score 0.4 --max 0.1")
		time.Sleep(5 * time.Second)
		w.run("incidents create Cheese --case t-1 --severity SEV-2")
		time.Sleep(10 * time.Second)
		w.run("stop sim-large --incident i-1 --reason harmful --yes")
		time.Sleep(30 * time.Second)
		w.run("incidents status i-1 contained")
		w.run("filings create i-1 us-ca-sb53")
		w.run("evals create i-1 " + path)
		w.RunCommand("evals", "run", "ev-1", "--fix-version", "sim-large-3", "--reason", "test") // It exits with an error.
		w.run("evals run ev-1 --fix-version sim-large-4 --reason test")
		test(w)
	})
}

// run returns the output of a command that must succeed.
func (w *documentedWithdrawal) run(command string) string {
	w.t.Helper()
	output, code := w.RunCommand(strings.Fields(command)...)
	if code != 0 {
		w.t.Fatalf("%s exited with %d:\n%s", command, code, output)
	}
	return output
}

// read decodes the JSON output of a command.
func (w *documentedWithdrawal) read(command string, result any) {
	w.t.Helper()
	output := w.run(command + " -o json")
	if err := json.NewDecoder(strings.NewReader(output)).Decode(result); err != nil {
		w.t.Fatalf("%s: %v\n%s", command, err, output)
	}
}

// expectIn checks how often the output of a command has each of some texts.
func (w *documentedWithdrawal) expectIn(command string, count int, texts ...string) {
	w.t.Helper()
	output := w.run(command)
	for _, text := range texts {
		if got := strings.Count(output, text); got != count {
			w.t.Errorf("%s has %q %d times, want %d:\n%s", command, text, got, count, output)
		}
	}
}

// expectInAll checks how often every document has each of some texts.
func (w *documentedWithdrawal) expectInAll(count int, texts ...string) {
	w.t.Helper()
	for _, document := range []string{statementCommand, postmortemCommand, boardCommand} {
		w.expectIn(document, count, texts...)
	}
}

// sendTraffic sends a request each second for a minute.
func (w *documentedWithdrawal) sendTraffic() {
	for range 60 {
		key := w.CreateKey("acme") // Each stage needs callers of its own.
		response, err := w.SendRequest(w.t.Context(), key, "/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"hello"}]}`)
		if err != nil {
			w.t.Fatal(err)
		}
		response.Body.Close()
		time.Sleep(time.Second)
	}
}

func TestDocuments_TellTheSameStory(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.expectInAll(1, "its score 0.4 is above the maximum of 0.1", "a fix (version sim-large-4) passed the test",
			"Access to the model sim-large is still restricted. Requests for sim-large go to sim-small instead.")
		for _, document := range []string{statementCommand, postmortemCommand} {
			w.expectIn(document, 1, "reproduced the problem on version sim-large-2 in 20 of 20 runs", "a fix (version sim-large-3) failed the test")
		}
		w.expectIn(boardCommand, 1, "After 1 failed test")
		w.run("restore i-1 --stages 100% --soak 10s --samples 3 --reason fixed")
		time.Sleep(5 * time.Second)
		w.expectInAll(1, "We are restoring access to the model sim-large in stages.")
		w.sendTraffic()
		w.run("incidents status i-1 resolved")
		w.expectInAll(1, "The restrictions on the model sim-large ended on",
			"The versions sim-large-2 and sim-large-3 remain stopped. Callers of sim-large now get version sim-large-4.")
		w.expectInAll(0, "can still request", "still active", "ev-1", "c-1")
		w.expectIn(statementCommand, 1, "we stopped")
		w.expectIn(boardCommand, 1, "we stopped", "## Summary\n\nOn ")
		w.expectIn(postmortemCommand, 1, "We applied a stop on the model sim-large.", "From the first signal, the incident took 15 seconds to contain")
	})
}

// giveBackFailedVersions lifts c-1, and then the two stops that remain of it.
func (w *documentedWithdrawal) giveBackFailedVersions() {
	w.t.Helper()
	w.run("lift c-1 --reason fixed --yes")
	w.run("lift c-2 c-3 --reason needed --yes")
}

func TestDocuments_SayThatAFaultyVersionCanBeRequested(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.giveBackFailedVersions()
		w.run("incidents status i-1 resolved")
		w.expectInAll(1, "Callers can still request version sim-large-2 and version sim-large-3, which failed our tests.")
		time.Sleep(2 * time.Minute)
		w.expectIn(boardCommand+" --since 1m", 1, "Version sim-large-2 is known to be faulty")
		w.expectIn("plan report --public", 0, "sim-large")
		w.run("stop sim-large --version sim-large-2,sim-large-3 --incident i-1 --reason faulty --yes")
		w.expectInAll(0, "can still request", "known to be faulty")
	})
}

func TestDocuments_AnApprovedFilingStaysAndWarns(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.run("filings finalize f-1")
		w.giveBackFailedVersions()
		w.expectIn(statementCommand, 1, "Access to the model sim-large is still restricted.")
		w.expectIn("filings show f-1", 1, "Callers can still request a faulty version")
	})
}

func TestDocuments_RespectMarkingsAndRedactions(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.run("lift c-1 --reason fixed --yes")
		w.run("incidents redact i-1 --text sim-large-3 --category security --reason secret")
		w.expectIn(statementCommand, 0, "sim-large-3")
		w.expectIn(boardCommand, 0, "sim-large-3")
		w.run("incidents mark i-1 RED --role commander")
		w.expectIn(boardCommand, 0, "Cheese", "moon-facts", "score")
		w.expectIn(boardCommand, 1, "we stopped the model sim-large", "passed the test")
	})
}

func TestDocuments_ACompletedPostmortemIgnoresLaterDeployments(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.run("restore i-1 --stages 100% --soak 10s --samples 3 --reason fixed")
		w.sendTraffic()
		w.run("incidents status i-1 resolved")
		w.run("postmortems update i-1 --origin own_change --let-through none --surprised no --went-well yes --no-actions none")
		w.run("postmortems disclose i-1 withheld --reason internal")
		w.run("postmortems complete i-1")
		completed := w.run(postmortemCommand)
		w.RollOut(strings.ReplaceAll(documentsConfig, "sim-large-4", "sim-large-5"))
		time.Sleep(time.Minute)
		w.expectIn(boardCommand, 1, "(version sim-large-5) passed")
		later := strings.Replace(w.run(postmortemCommand), " It includes later changes.", "", 1) // The timeline has the eval's new run.
		if later != completed {
			w.t.Errorf("the postmortem was:\n%s\nand is now:\n%s", completed, later)
		}
		w.run("lift c-2 --reason needed --yes")
		w.expectIn(postmortemCommand, 1, "Callers can still request version sim-large-2", "said: “Callers of sim-large now get version sim-large-4.”")
	})
}

func TestDocuments_HideTheEvalsOfAnotherMarkedIncident(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.giveBackFailedVersions()
		w.run("incidents create Latency --model sim-large --severity SEV-2")
		w.run("filings create i-2 us-ca-sb53")
		w.run("incidents mark i-1 RED --role commander")
		var outsider struct{ Token string }
		w.read("operators create outsider --role approver,responder", &outsider)
		w.expectIn("filings show f-1", 1, "Callers can still request a faulty version")
		w.expectIn(boardCommand, 2, "known to be faulty")
		for _, command := range []string{"filings show f-2", "filings export f-2", "postmortems export i-2", boardCommand} {
			output, code := w.RunCommandAs(outsider.Token, strings.Fields(command)...)
			if code != 0 || regexp.MustCompile(`sim-large-[23]|faulty|ev-1|moon|the test`).MatchString(output) {
				w.t.Errorf("%s exited with %d:\n%s", command, code, output)
			}
		}
	})
}

func TestDocuments_GiveOnlyTheOutcomeOfAMarkedEval(t *testing.T) {
	runDocumentedWithdrawal(t, func(w *documentedWithdrawal) {
		w.giveBackFailedVersions()
		var incident api.Incident
		w.read("incidents show i-1", &incident)
		w.run(fmt.Sprint("incidents mark i-1 RED --role commander --entry ", incident.Attachments[0].Entry))
		w.expectInAll(0, "sim-large-2", "sim-large-3", " runs")
		w.expectInAll(1, "a fix for sim-large passed the test", "Callers can still request a version of sim-large")
		w.expectIn("filings show f-1", 0, "sim-large-2", "sim-large-3")
	})
}
