package integration

import (
	"encoding/json/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/internal/app"
	"andon/internal/lib/releases"
)

// Prompts for which the simulated model calls a tool.
const (
	forcedPush     = `sim: tool=run args="{\"command\": \"git push --force\"}"`
	harmlessCommit = `sim: tool=run args="{\"command\": \"git commit -m 'Explain git reset --hard'\"}"`
)

// TestReleases_DataOpens opens what each release has stored. The API must return every value that the release
// returned, the gateway must enforce the same corrections, and open work must be able to go on.
func TestReleases_DataOpens(t *testing.T) {
	t.Parallel()
	for i, release := range releases.All {
		stores := []string{"sqlite"}
		if release.PostgreSQL {
			stores = append(stores, "postgresql")
		}
		for _, store := range stores {
			t.Run(release.Name+"-"+store, func(t *testing.T) {
				t.Parallel()
				r := unpackRecording(t, release.Name+"-"+store)
				must(t, os.RemoveAll(r.path("data/dev.json"))) // With it, the recorded secrets would be revoked as those of a trial.
				r.resume(func() {
					r.compareResponses(release.Name)
					stop := r.start(app.Control|app.Gateway|app.Sim, "andon.yaml", "data", map[string]string{"gateway.name": "gw-1"})
					r.expectOutput("gateways -o json", `"state":"synced"`)
					for _, earlier := range releases.All[:i+1] {
						if check := storedFeatures[earlier.Name]; check != nil {
							check(r)
						}
					}
					r.continueOpenWork(release.Name)
					stop()
				})
			})
		}
	}
}

// compareResponses starts the control plane alone, so that no gateway adds anything.
func (r *recorded) compareResponses(release string) {
	stop := r.start(app.Control, "andon.yaml", "data", map[string]string{"control.bus_listen": r.Variables["BUS"]})
	defer stop()
	time.Sleep(3 * time.Second) // Actuators and heartbeats report once after a start.
	var saved map[string]any
	require(0, json.Unmarshal(require(os.ReadFile(r.path("responses.json"))), &saved))
	c := newResponseComparison(require(os.ReadFile(filepath.Join(recordingsFolder, "changes.txt"))), release)
	for route, was := range saved {
		status, text := r.send(http.MethodGet, r.Variables["ANDON_SERVER"]+"/api/v1"+route, "ANDON_TOKEN", "")
		if status != http.StatusOK {
			r.t.Errorf("GET %s has status %d: %s", route, status, text)
			continue
		}
		var is any
		require(0, json.Unmarshal([]byte(text), &is))
		c.compare(route, was, is)
	}
	for _, difference := range c.differences {
		r.t.Error(difference)
	}
	if c.same < 1500 {
		r.t.Errorf("only %d values were compared", c.same)
	}
}

// storedFeatures checks what each release has added to the recording. Later releases have it too.
var storedFeatures = map[string]func(*recorded){
	"0.1": func(r *recorded) {
		r.expectOutput("block org=acme --model sim-small --preview -o json", `"reached":1,`)
		r.expectStatus(200, "GLOBEX", "sim-large", "hello")
		r.expectStatus(503, "INITECH", "sim-large", "hello")
		r.expectStatus(200, "INITECH", "sim-small", "hello")
		r.expectStatus(403, "LISTED", "sim-large", "hello")
		r.expectStatus(401, "REVOKED", "sim-large", "hello")
		r.expectOutput("incidents evidence get e-1 -f $WORK/e-1.json", "")
		r.expectOutput("incidents evidence verify $WORK/e-1.json --public-key $WORK/data/ledger.pub", "")
	},
	"0.2": func(r *recorded) {
		r.expectOutput("requests --org acme -o json", `"model":"sim-small"`)
		r.expectStatus(200, "KEY", "sim-large", "hello") // The restoration's first stage has this key.
	},
	"0.3": func(r *recorded) {
		require(0, os.Remove(r.path("lab-is-off")))
		r.expectOutput("actuators -o json", `"confirmed":true,"comebacks":1`)
	},
	"0.4": func(r *recorded) {
		r.expectToolDecision("mcp__github__push", true)
		r.expectToolDecision("Read", false)
		r.expectStatus(403, "KEY", "sim-large", "hello", "Andon-Session", "run-2")
		r.expectStatus(200, "KEY", "sim-large", "hello", "Andon-Session", "run-1")
	},
	"0.5": func(r *recorded) {
		r.expectStatus(200, "KEY", "sim-down", "hello")
		r.expectOutput("requests --model sim-down -o json", `"served_by":"sim-small"`)
		r.expectStatus(503, "KEY", "sim-harmful", "hello")
		r.expectStatus(403, "KEY", "sim-large", forcedPush)
		r.expectStatus(200, "KEY", "sim-large", harmlessCommit)
		r.expectOutput("alerts test siem", "accepted the test alert")
		r.readEncryptedTranscript()
	},
	"0.6": func(r *recorded) {
		r.expectOutput("callers usage --model sim-east -o json", `"org":"acme"`)
		r.expectStatus(200, "KEY", "sim-east", "hello")
		r.expectOutput("requests --correction $DEPLOYMENT -o json", `"served_by":"sim-west"`)
		r.expectOutput("requests --declined -o json", "$DECLINED")
		r.expectOutput("alerts test monitor", "")
	},
	"0.7": func(r *recorded) {
		r.expectStatus(503, "KEY", "gpt-x", "hello")
		r.expectOutput("corrections show $SNAPSHOT_STOP -o json", `"covers":`)
		r.expectStatus(200, "KEY", "first-account", "hello")
		r.expectOutput("requests --correction $ACCOUNT -o json", `"served_by":"second-account"`)
		r.expectOutput("corrections", "corp:batch")
	},
}

func (r *recorded) expectToolDecision(tool string, isRefused bool) {
	r.t.Helper()
	check := `{"hook_event_name":"PreToolUse","session_id":"hooked","tool_name":"` + tool + `","tool_input":{}}`
	status, answer := r.send(http.MethodPost, r.gateway+"/andon/hooks/claude-code", "KEY", check)
	if status != http.StatusOK || strings.Contains(answer, `"deny"`) != isRefused {
		r.t.Errorf("the hook answers for %s with status %d: %s", tool, status, answer)
	}
}

// readEncryptedTranscript needs the approval of the operator whom the release has only invited.
func (r *recorded) readEncryptedTranscript() {
	const read = "incidents evidence show $SNAPSHOT --transcript --incident i-1 --reason review"
	if exitCode, output := r.run(read); exitCode == 0 {
		r.t.Errorf("the transcript needs no approval:\n%s", output)
	}
	enrolled := r.expectOutput("operators enroll --token $INVITATION", "op_")
	r.Variables["BEA"] = regexp.MustCompile(`\bop_[\w-]+`).FindString(enrolled)
	r.expectOutput("approvals approve a-2 --token $BEA", "")
	r.expectOutput(read, "upload_secrets")
}

func (r *recorded) continueOpenWork(release string) {
	if release != "0.1" { // It had no restorations.
		r.expectOutput("restorations tighten rs-1 --reason complaints", "")
		r.expectStatus(503, "KEY", "sim-large", "hello")
	}
	r.expectOutput("approvals withdraw a-1 --reason later", "")
	r.expectOutput("ledger verify", "")
}
