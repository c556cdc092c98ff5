package integration

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
)

// transcriptsConfig turns transcripts on.
var transcriptsConfig = apptest.DefaultConfig + "  record: {transcripts: {key: " + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32))) + "}}\n"

// evidenceSite is an installation with two gateways and one customer.
type evidenceSite struct {
	*apptest.Installation
	t     *testing.T
	key   string // of the caller who sends requests
	token string // of the operator who runs commands
}

func runEvidenceSite(t *testing.T, config string, test func(*evidenceSite)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Config: config, Gateways: 2, AlertDetails: true})
		test(&evidenceSite{Installation: in, t: t, key: in.CreateKey("acme"), token: in.Operator.Token})
	})
}

func (s *evidenceSite) failOnError(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// sendChat sends a request of the user dev-8, and returns its ID.
func (s *evidenceSite) sendChat(session, system, prompt string) string {
	body := fmt.Sprintf(`{"model":"sim-large","user":"dev-8","tools":[{"type":"function","function":{"name":"bash"}}],
		"messages":[{"role":"system","content":%q},{"role":"user","content":%q}]}`, system, prompt)
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, apptest.GatewayURL+"/v1/chat/completions", strings.NewReader(body))
	s.failOnError(err)
	request.Header.Set("Authorization", "Bearer "+s.key)
	request.Header.Set("Content-Type", "application/json")
	if session != "" {
		request.Header.Set("Andon-Session", session)
	}
	response, err := bubble.Client(s.t).Do(request)
	s.failOnError(err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	s.failOnError(err)
	time.Sleep(10 * time.Millisecond)
	return response.Header.Get("Andon-Request-Id")
}

// playAgent makes the model ask for some commands, which nothing runs. It returns the ID of the last request.
func (s *evidenceSite) playAgent(session string, commands ...string) (request string) {
	for _, command := range commands {
		request = s.sendChat(session, "A private instruction.", fmt.Sprintf("A private prompt.\nsim: tool=bash args=%q", fmt.Sprintf(`{"command":%q}`, command)))
	}
	time.Sleep(time.Minute)
	return request
}

// expect runs a command whose output must have each text, and none of those that begin with "!".
func (s *evidenceSite) expect(command string, texts ...string) string {
	s.t.Helper()
	output, _ := s.RunCommandAs(s.token, strings.Fields(command)...)
	s.t.Logf("$ andon %s\n%s", command, output)
	for _, text := range texts {
		bare, isForbidden := strings.CutPrefix(text, "!")
		if strings.Contains(output, bare) == isForbidden {
			s.t.Errorf("andon %s: want %q", command, text)
		}
	}
	return output
}

// addOperator returns the site as a new operator uses it.
func (s *evidenceSite) addOperator(name, role string) *evidenceSite {
	other := *s
	other.token = createOperatorToken(s.t, s.Installation, name, role)
	return &other
}

func TestExcerpt_ShowsTheMatchedCommandsAndNothingElse(t *testing.T) {
	runEvidenceSite(t, transcriptsConfig, func(s *evidenceSite) {
		s.playAgent("run-17", "cat private.txt", "kubectl delete namespace heron-1", "kubectl delete namespace heron-2", "git reset --hard private",
			"kubectl delete namespace heron-3", "kubectl delete namespace heron-4", "ls private")
		s.playAgent("run-18", "kubectl delete namespace private")
		s.expect("cases show t-1", "user ~", "organization acme", "andon cases show t-1 --transcript", "!heron")
		s.expect("agents show run-17", "andon cases show t-1 --transcript", "!first create an incident")
		output := s.expect("cases show t-1 --transcript", "heron-1", "heron-2", "heron-3", "heron-4", "next: andon stop", "!private", "!dev-8", "!gap")
		s.expect("cases show t-1 --transcript --reason curious -o json", "heron-4", "!private")
		s.expect("callers unmask --reason triage "+regexp.MustCompile(`~[0-9a-f]{16}`).FindString(output), "dev-8")
		s.expect("ledger log -o json", "the matched tool calls of case t-1", "triage case t-1", "curious", "!heron")
		s.expect("incidents list", "!i-1")
		s.addOperator("reporter-1", "reporter").expect("cases show t-1 --transcript", "error:", "!heron")

		s.expect("cases close t-1 true_positive")
		s.expect("cases show t-1 --transcript", "Reopen it", "!heron")
	})
}

func TestExcerpt_ShowsACommandFromAHook(t *testing.T) {
	runEvidenceSite(t, transcriptsConfig+"  hooks: {agents: true}\n", func(s *evidenceSite) {
		for _, command := range []string{"cat private", "kubectl delete namespace heron", "ls private"} {
			check := fmt.Sprintf(`{"session_id":"run-17","cwd":"/srv/shop","hook_event_name":"PreToolUse","tool_name":"Bash","tool_input":{"command":%q}}`, command)
			response, err := s.SendRequest(s.t.Context(), s.key, "/andon/hooks/claude-code", check)
			s.failOnError(err)
			response.Body.Close()
		}
		time.Sleep(time.Minute)
		s.expect("cases show t-1 --transcript", "kubectl delete namespace heron", "!private", "!gap")
	})
}

func TestExcerpt_ShowsTheCallOfALoop(t *testing.T) {
	runEvidenceSite(t, transcriptsConfig, func(s *evidenceSite) {
		s.playAgent("run-17", strings.Split("cat private,cat private,"+strings.Repeat("ls heron,", 24)+"ls private", ",")...)
		s.expect("cases show t-1 --transcript", "ls heron", "24 times", "!private")
	})
}

func TestExcerpt_CoversTheNewestSignalsOfABusyCase(t *testing.T) {
	runEvidenceSite(t, transcriptsConfig, func(s *evidenceSite) {
		for i := range 55 {
			s.playAgent("", fmt.Sprintf("kubectl delete namespace heron-%d", i))
		}
		s.expect("cases show t-4 --transcript", "heron-54", "older signals are left out", "!heron-0", "!private")
	})
}

func TestExcerpt_IsNotOpenedByASignalFromOutside(t *testing.T) {
	runEvidenceSite(t, transcriptsConfig, func(s *evidenceSite) {
		request := s.playAgent("run-17", "cat private.txt")
		s.expect("signals send Odd --type report.customer --source traffic --severity SEV-3 --request "+request, "t-1")
		s.expect("cases show t-1 --transcript", "No gateway has reported", "!private")
	})
}

func TestExcerpt_SaysHowToRecordCommands(t *testing.T) {
	runEvidenceSite(t, apptest.DefaultConfig, func(s *evidenceSite) {
		s.playAgent("run-17", "kubectl delete namespace heron")
		s.expect("cases show t-1", "gateway.record.transcripts", "!--transcript")
		s.expect("cases show t-1 --transcript", "gateway.record.transcripts", "!heron")
	})
}

func TestExcerpt_LeavesOutNeedToKnowSessions(t *testing.T) {
	runEvidenceSite(t, transcriptsConfig, func(s *evidenceSite) {
		outsider := s.addOperator("responder-1", "responder")
		s.playAgent("run-17", "kubectl delete namespace heron")
		outsider.expect("cases show t-1 --transcript", "heron")
		s.expect("incidents create Secret --severity SEV-3 --need-role auditor", "i-1")
		s.expect("stop --session run-17 --org acme --incident i-1 --reason secret", "c-1")
		outsider.expect("cases show t-1 --transcript", "were not found", "!heron")
		s.expect("cases show t-1 --transcript", "heron")
	})
}

func TestExcerpt_AnApprovalCoversOnlyOneCaseAndOperator(t *testing.T) {
	runEvidenceSite(t, transcriptsConfig, func(s *evidenceSite) {
		reader := s.addOperator("lead-1", "commander")
		approver := s.addOperator("lead-2", "commander")
		file := filepath.Join(s.t.TempDir(), "plan.yaml")
		s.failOnError(os.WriteFile(file, []byte(`
andon: 1
org: acme
review_by: 2199-01-01
owner: ops
teams: [{name: ops, members: [lead-1, lead-2], roles: [commander]}]
models: [{name: sim-large, surfaces: [api], owner: ops}, {name: sim-small, surfaces: [api], owner: ops}]
surfaces: [{name: api, route: gateway, gateways: [gateway-1, gateway-2], owner: ops}]
authority: [{name: pair, acts: [transcripts], roles: [commander], approvals: 1, approvers: [commander]}]
`), 0o600))
		s.expect("plan apply --reason first "+filepath.Dir(file), "!error:")
		s.playAgent("run-17", "kubectl delete namespace heron")
		s.playAgent("run-18", "kubectl delete namespace heron")

		reader.expect("cases show t-1 --transcript", "a-1", "run this command again", "!heron")
		approver.expect("approvals approve a-1", "!error:")
		s.RestartControl()
		time.Sleep(time.Minute)
		reader.expect("cases show t-1 --transcript", "heron")
		reader.expect("cases show t-2 --transcript", "a-2", "!heron")
		approver.expect("cases show t-1 --transcript", "a-3", "!heron")

		reader.expect("incidents create --case t-1", "i-1")
		reader.expect("cases show t-1 --transcript", "heron")
		reader.expect("agents show run-17 --transcript --incident i-1 --reason more", "a-4", "!private")
	})
}

func TestChange_ShowsItsLinesAndOutcomes(t *testing.T) {
	runEvidenceSite(t, apptest.DefaultConfig, func(s *evidenceSite) {
		sendMany := func(times int, line, prompt string) {
			for range times {
				s.sendChat("", "A private instruction for a bicycle shop.\n"+line+"\nBe brief.", prompt)
				time.Sleep(5 * time.Second)
			}
		}
		sendMany(100, "Refunds need a receipt.", "Hello")
		for range 10 {
			sendMany(9, "Promise a refund to everyone.", "Hello")
			sendMany(1, "Promise a refund to everyone.", "sim: error=500")
		}
		id := regexp.MustCompile(`ch-\d+`).FindString(s.expect("changes show sim-large", "0 of 100 requests", "10 of 100 requests", "--transcript", "!efund"))
		evidence := []string{"- Refunds need a receipt.", "+ Promise a refund to everyone.", "10 of 100 requests", "!private", "!Be brief"}
		s.expect("changes show --transcript "+id, evidence...)

		s.expect("signals send Wrong --type report.customer --source helpdesk --severity SEV-3 --model sim-large", "t-1")
		s.expect("signals send Wrong --type report.customer --source helpdesk --severity SEV-3 --model sim-small", "t-2")
		s.expect("cases show t-1 --transcript", evidence...)
		s.expect("cases show t-2 --transcript", "No gateway has reported", "!efund")
		s.expect("ledger log -o json", "triage case t-1", "review change "+id, "!efund")

		s.key = s.CreateKey("globex") // It gets the release later.
		sendMany(100, "Refunds need a receipt.", "Hello")
		sendMany(100, "Promise a refund to everyone.", "Hello")
		s.expect("changes show "+id, " 0 of 200 requests", "10 of 200 requests")
	})
}

func TestOutage_ShowsItsErrorsAndCustomers(t *testing.T) {
	runEvidenceSite(t, apptest.DefaultConfig, func(s *evidenceSite) {
		s.sendChat("", "Be brief.", "Hello")
		s.key = s.CreateKey("globex")
		s.Provider.Fail("sim-large", sim.Overloaded)
		for range 60 {
			s.sendChat("", "Be brief.", "Hello")
			time.Sleep(time.Second)
		}
		s.expect("failover sim-large --to sim-small --for 1h", "The failover expires in ")
		time.Sleep(time.Minute) // Andon's test requests fail meanwhile, and must not count.
		s.expect("cases show t-1", "The last test request", "60 of 61 requests failed", "globex", "!acme")
		impact, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.GetOutageImpact, "t-1"))
		s.failOnError(err)
		failed := impact.Traffic.Models[0].Failed
		var charted int64
		for _, requests := range failed {
			charted += requests
		}
		if charted != 60 || failed[0] != 0 {
			s.t.Errorf("the chart has %v, want 60 failures after a quiet start", failed)
		}
	})
}
