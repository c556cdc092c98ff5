package outages

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
)

// testedConfig has a model with a fallback.
const testedConfig = `
gateway:
  upstreams:
    - {name: east, wire: openai, base_url: "http://provider/v1", key: provider-key}
  models:
    - {name: big, upstream: east, fallback: small}
    - {name: small, upstream: east}
`

// usualRequest is what the callers of the model big send.
type usualRequest struct{ path, body string }

var (
	usualChat       = usualRequest{chatPath, `{"model":"big","messages":[{"role":"user","content":"hi"}]}`}
	usualOldChat    = usualRequest{chatPath, `{"model":"big","max_tokens":500,"messages":[{"role":"user","content":"hi"}]}`}
	usualWarmChat   = usualRequest{chatPath, `{"model":"big","temperature":1,"messages":[{"role":"user","content":"hi"}]}`}
	usualResponse   = usualRequest{"/v1/responses", `{"model":"big","input":"hi"}`}
	usualEmbedding  = usualRequest{"/v1/embeddings", `{"model":"big","input":"hi"}`}
	usualModeration = usualRequest{"/v1/moderations", `{"model":"big","input":"hi"}`}
)

// testedSite is an installation whose model big gets test requests.
type testedSite struct {
	*apptest.Installation
	t    *testing.T
	keys []string
}

// runTestedSite runs a subtest on a new installation.
func runTestedSite(t *testing.T, name string, play func(*testedSite)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		bubble.Run(t, func(t *testing.T) {
			in := apptest.Start(t, apptest.Options{Config: testedConfig})
			play(&testedSite{in, t, []string{in.CreateKey("acme"), in.CreateKey("globex"), in.CreateKey("initech")}})
		})
	})
}

// sendRounds sends the requests with every key once a second, and waits until the gateway has reported them.
func (s *testedSite) sendRounds(rounds int, requests ...usualRequest) {
	for range rounds {
		var running sync.WaitGroup
		for _, key := range s.keys {
			for _, request := range requests {
				running.Go(func() { s.sendUsualRequest(key, request) })
			}
		}
		running.Wait()
		time.Sleep(time.Second)
	}
	time.Sleep(30 * time.Second)
}

// sendUsualRequest sends one request and reads its response.
func (s *testedSite) sendUsualRequest(key string, request usualRequest) {
	response, err := s.SendRequest(s.t.Context(), key, request.path, request.body)
	if err != nil {
		s.t.Error(err)
		return
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
}

// expectOutput runs a command, which must print one text and none of the others.
func (s *testedSite) expectOutput(command, want string, unwanted ...string) {
	s.t.Helper()
	output, _ := s.RunCommand(strings.Fields(command)...)
	isPrinted := func(text string) bool { return strings.Contains(output, text) }
	if !isPrinted(want) || slices.ContainsFunc(unwanted, isPrinted) {
		s.t.Fatalf("andon %s must print %q and none of %q:\n%s", command, want, unwanted, output)
	}
}

// expectAlerts waits, and then checks how many alerts have had a text.
func (s *testedSite) expectAlerts(wait time.Duration, text string, want int) {
	s.t.Helper()
	time.Sleep(wait)
	count := 0
	for _, alert := range s.Chat.Taken() {
		if strings.Contains(string(alert.Payload), text) {
			count++
		}
	}
	if count != want {
		requests, _ := s.RunCommand("requests", "list", "--limit", "5")
		s.t.Fatalf("%d alerts say %q, want %d:\n%s", count, text, want, requests)
	}
}

// beginOutage lets the model serve requests, and then fail them.
func (s *testedSite) beginOutage(failure sim.Failure, requests ...usualRequest) {
	s.sendRounds(1, requests...)
	s.Provider.Fail("big", failure)
	s.sendRounds(15, requests...)
}

func TestRecoveryChecks_DifficultModelsComeBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		traits  sim.Traits
		traffic []usualRequest
	}{
		"only Responses":            {sim.Traits{OnlyResponses: true}, []usualRequest{usualResponse}},
		"only Responses, unused":    {sim.Traits{OnlyResponses: true}, nil},
		"only max_tokens":           {sim.Traits{RejectsMaxCompletionTokens: true}, []usualRequest{usualOldChat}},
		"only max_tokens, no limit": {sim.Traits{RejectsMaxCompletionTokens: true}, []usualRequest{usualChat}},
		"only embeddings, unused":   {sim.Traits{OnlyEmbeddings: true}, nil},
		"uses up the limit":         {sim.Traits{ReasoningTokens: 5000}, []usualRequest{usualChat}},
	} {
		runTestedSite(t, name, func(s *testedSite) {
			s.Provider.SetTraits("big", c.traits)
			s.sendRounds(1, c.traffic...)
			s.expectOutput("failover big", "(c-1)", "cannot test")
			s.expectAlerts(150*time.Second, "andon lift c-1 --reason", 1)
		})
	}
}

func TestRecoveryChecks_TellThinkingFromAHang(t *testing.T) {
	t.Parallel()
	runTestedSite(t, "a minute", func(s *testedSite) {
		s.Provider.SetTraits("big", sim.Traits{ThinksFor: time.Minute, ReasoningTokens: 200})
		s.beginOutage(sim.Overloaded, usualChat)
		s.expectOutput("failover big", "alerts you")
		s.Provider.Recover("big")
		s.expectAlerts(11*time.Minute, "andon lift c-1 --reason", 1)
		s.Provider.Hang("big")
		s.expectAlerts(5*time.Minute, "Keep the failover", 1)
		s.expectOutput("cases show t-1", "got no response within 3")
	})
}

func TestRecoveryChecks_RejectedTestEndsThePromise(t *testing.T) {
	t.Parallel()
	for name, reject := range map[string]func(*sim.Sim){
		"one of two routes":               func(p *sim.Sim) { p.SetTraits("big", sim.Traits{NoEmbeddings: true}) },
		"the callers' name for the limit": func(p *sim.Sim) { p.SetTraits("big", sim.Traits{RejectsMaxTokens: true}) },
		"status 401":                      func(p *sim.Sim) { p.Fail("big", sim.RejectedKey) },
	} {
		runTestedSite(t, name, func(s *testedSite) {
			s.beginOutage(sim.Overloaded, usualOldChat, usualEmbedding)
			s.expectOutput("failover big", "alerts you")
			s.Provider.Recover("big")
			s.expectAlerts(150*time.Second, "andon lift c-1 --reason", 1)
			reject(s.Provider)
			s.expectAlerts(30*time.Second, "No alert will say that it is back", 1)
			s.expectOutput("cases show t-1", "rejects the test request itself", "alerts you")
			s.expectOutput("status", "cannot test", "alerts you", "big is back", "API key")
		})
	}
}

func TestRecoveryChecks_GoOnIfTheOutageIsARejection(t *testing.T) {
	t.Parallel()
	for name, failure := range map[string]sim.Failure{
		"a common error":     {Status: 400, Body: `{"error":{"message":"Your region is closed.","code":"closed"}}`},
		"a disabled account": sim.DisabledAccount,
		"a rejected key":     sim.RejectedKey,
		"a forbidden key":    {Status: 403},
	} {
		runTestedSite(t, name, func(s *testedSite) {
			s.beginOutage(failure, usualChat)
			s.expectOutput("failover big", "alerts you")
			time.Sleep(20 * time.Second)
			s.expectOutput("cases show t-1", "The last test request got", "cannot test")
			s.Provider.Recover("big")
			s.expectAlerts(150*time.Second, "andon lift c-1 --reason", 1)
		})
	}
}

func TestRecoveryChecks_PromiseNothingThatATestCannotShow(t *testing.T) {
	t.Parallel()
	runTestedSite(t, "a route without a test", func(s *testedSite) {
		bubble.Hosts(s.t).Cut("gateway-1", apptest.ProviderHost) // The simulator would reject this route.
		s.sendRounds(1, usualChat, usualModeration)
		bubble.Hosts(s.t).Heal("gateway-1", apptest.ProviderHost)
		s.expectOutput("failover big", "for which Andon has no test request", "alerts you")
		s.expectAlerts(150*time.Second, "andon lift c-1 --reason", 0)
	})
	runTestedSite(t, "a rejected option", func(s *testedSite) {
		s.sendRounds(1, usualWarmChat)
		s.Provider.SetTraits("big", sim.Traits{RejectsTemperature: true})
		s.sendRounds(15, usualWarmChat)
		s.expectOutput("failover big", "rejects the option temperature", "alerts you")
		s.expectAlerts(150*time.Second, "andon lift c-1 --reason", 0)
	})
}

func TestRollback_TestsTheVersionAsItsCallersWould(t *testing.T) {
	t.Parallel()
	runTestedSite(t, "only Responses", func(s *testedSite) {
		const earlier = "big-2026-04-23"
		s.Provider.SetTraits("big", sim.Traits{OnlyResponses: true})
		s.Provider.SetVersion("big", earlier)
		s.sendRounds(5, usualResponse)
		s.Provider.SetVersion("big", "big-2026-11-05")
		s.sendRounds(15, usualResponse)
		for want, failure := range map[string]sim.Failure{
			"needs its own deployment": {Status: 404, Body: `{"error":{"code":"DeploymentNotFound"}}`},
			"no longer serves":         {Status: 400, Body: `{"error":{"code":"model_decommissioned"}}`},
			"cannot test version":      {Status: 404, Body: `{"error":{"message":"This model is not supported in v1/responses."}}`},
		} {
			s.Provider.Fail(earlier, failure)
			s.expectOutput("rollback big --yes", want, "c-1")
		}
		s.Provider.Recover(earlier)
		s.Provider.SetTraits("big", sim.Traits{OnlyResponses: true, ThinksFor: 70 * time.Second, ReasoningTokens: 200})
		s.sendRounds(4, usualResponse)
		s.expectOutput("rollback big --yes", "c-1")
	})
}

func TestEvals_SendPlainPromptsAsCallersWould(t *testing.T) {
	t.Parallel()
	for request, traits := range map[usualRequest]sim.Traits{
		usualResponse: {OnlyResponses: true},
		usualChat:     {RejectsMaxCompletionTokens: true},
	} {
		runTestedSite(t, filepath.Base(request.path), func(s *testedSite) {
			s.Provider.SetTraits("big", traits)
			s.sendRounds(1, request)
			file := filepath.Join(s.t.TempDir(), "eval.yaml")
			const eval = "name: a\nmodel: big\nrequests: [{prompt: hello}]\njudge: {cel: answer != ''}\n"
			if err := os.WriteFile(file, []byte(eval), 0o600); err != nil {
				s.t.Fatal(err)
			}
			s.expectOutput("incidents create Wrong --severity SEV-3", "i-1")
			s.expectOutput("evals create i-1 "+file, "ev-1")
			s.expectOutput("evals run ev-1", "failed 20 of 20")
		})
	}
}
