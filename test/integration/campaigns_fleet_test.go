package integration

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// campaignSite is an installation with one API key.
type campaignSite struct {
	*apptest.Installation
	t   *testing.T
	key string
}

func runCampaignSite(t *testing.T, options apptest.Options, test func(s *campaignSite)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, options)
		test(&campaignSite{in, t, in.CreateKey("acme")})
	})
}

// makePrompt returns a long prompt that depends on a number.
func makePrompt(number int) string {
	prompt := "Add these numbers:"
	for i := range 300 {
		prompt += fmt.Sprint(" and ", i*i*(number+1))
	}
	return prompt
}

// send sends one prompt as the users first to last.
func (s *campaignSite) send(prompt string, first, last int) {
	s.t.Helper()
	for user := first; user <= last; user++ {
		body := fmt.Sprintf(`{"model":"sim-large","max_tokens":16,"user":"user-%d","messages":[{"role":"user","content":%q}]}`, user, prompt)
		response, err := s.SendRequest(s.t.Context(), s.key, "/v1/chat/completions", body)
		if err != nil || response.StatusCode != http.StatusOK {
			s.t.Fatal(response, err)
		}
		io.Copy(io.Discard, response.Body)
		response.Body.Close()
	}
}

// expectCampaigns checks that there are no campaigns, or exactly one with its case.
func (s *campaignSite) expectCampaigns(want int) {
	s.t.Helper()
	time.Sleep(45 * time.Second)
	signals, _ := s.RunCommand("signals", "list", "--type", "traffic.campaign", "-o", "json")
	list, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.ListCases))
	if err != nil || len(list.Cases) != want || strings.Count(signals, `"callers":`) != want {
		s.t.Fatalf("want %d campaigns: %v\n%+v\n%s", want, err, list.Cases, signals)
	}
	if want == 1 && !strings.HasPrefix(list.Cases[0].Title, "10 new callers sent the same prompt through API key k-") {
		s.t.Errorf("the case is %q", list.Cases[0].Title)
	}
}

func TestCampaign_OpensTheSameCaseOnAnyNumberOfGateways(t *testing.T) {
	t.Parallel()
	for _, gateways := range []int{1, 3, 10} {
		t.Run(fmt.Sprint(gateways), func(t *testing.T) {
			runCampaignSite(t, apptest.Options{Gateways: gateways}, func(s *campaignSite) {
				s.send(makePrompt(0), 1, 25)
				s.expectCampaigns(1)
				if output, _ := s.RunCommand("requests", "related", "t-1"); !strings.Contains(output, "25 users") {
					s.t.Errorf("the case does not lead to the callers:\n%s", output)
				}
			})
		})
	}
}

func TestCampaign_IsCountedOnceThroughRestartsAndUpdates(t *testing.T) {
	runCampaignSite(t, apptest.Options{Gateways: 3}, func(s *campaignSite) {
		s.send(makePrompt(0), 1, 5)
		s.expectCampaigns(0)
		s.RestartControl()
		s.send(makePrompt(0), 6, 9)
		s.RollOut(apptest.DefaultConfig)
		s.expectCampaigns(0)
		s.send(makePrompt(0), 10, 10)
		s.expectCampaigns(1)
		s.RestartControl()
		s.send(makePrompt(0), 11, 25)
		s.expectCampaigns(1)
	})
}

func TestCampaign_IgnoresTemplatesShortPromptsAndErasedUsers(t *testing.T) {
	runCampaignSite(t, apptest.Options{Gateways: 2}, func(s *campaignSite) {
		s.send("Tell me a joke about a lighthouse", 1, 25)
		for user := 1; user <= 25; user++ {
			s.send(makePrompt(0)+makePrompt(user), user, user)
		}
		s.send(makePrompt(0), 1, 9)
		time.Sleep(5 * time.Second)
		verifyIdentity(s.t, s.Installation)
		if output, code := s.RunCommand("ledger", "retention", "erase-user", "user-1", "--reason", "request"); code != 0 {
			s.t.Fatal(output)
		}
		s.send(makePrompt(0), 10, 10)
		s.expectCampaigns(0)
		s.send(makePrompt(0), 11, 11)
		s.expectCampaigns(1)
	})
}

func TestCampaign_IsNotCountedWithoutFingerprints(t *testing.T) {
	runCampaignSite(t, apptest.Options{Config: apptest.DefaultConfig + "  record: {no_fingerprints: true}\n"}, func(s *campaignSite) {
		s.send(makePrompt(0), 1, 25)
		s.expectCampaigns(0)
	})
}

func TestCampaign_NewGatewaysMakeNoCallerNew(t *testing.T) {
	if testing.Short() {
		t.Skip("a day of virtual time is slow; TestCounter_KnowsEstablishedCallersAfterARestart tests the rule")
	}
	runCampaignSite(t, apptest.Options{}, func(s *campaignSite) {
		s.send("hello", 1, 12)
		s.RemoveGateway("gateway-1")
		time.Sleep(24 * time.Hour)
		s.RestartControl()
		s.AddGateway()
		s.send(makePrompt(0), 1, 25)
		s.expectCampaigns(0)
		s.send(makePrompt(1), 13, 25)
		s.expectCampaigns(1)
	})
}
