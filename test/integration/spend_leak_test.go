package integration

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
)

// leakConfig has the prices of a real model.
var leakConfig = strings.ReplaceAll(pricedConfig, "input_per_m: 300, output_per_m: 1000", "input_per_m: 1.25, output_per_m: 10")

func TestLeak_AlertsAndRecommendsWhatStopsTheThief(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		config, thiefsModel string
		want                string
	}{
		"another model":  {leakConfig, "sim-large", "andon block"},
		"without prices": {apptest.DefaultConfig, "sim-large", "andon block"},
		"the same model": {leakConfig, "sim-small", "andon keys rotate k-1 --reason"}, // The application's users are only claimed.
	} {
		t.Run(name, func(t *testing.T) {
			runSpendSite(t, apptest.Options{Gateways: 2, Config: c.config}, func(t *testing.T, s *spendSite) {
				application := spendRequest{model: "sim-small", user: "u-1", tokens: 200}
				theft := spendRequest{model: c.thiefsModel, tokens: 32_000}
				for range 20 * 6 {
					s.send(s.acme, application)
					s.send(s.globex, spendRequest{tokens: 500})
					time.Sleep(10 * time.Second)
				}
				began := time.Now()
				for len(s.listChat("usage")) == 0 {
					if time.Since(began) > 3*time.Minute {
						s.t.Fatal("The leak has raised no alert.")
					}
					s.send(s.acme, theft)
					time.Sleep(time.Second / 2)
				}
				s.t.Logf("The alert came after %v.", time.Since(began))
				s.send(s.acme, application)

				next := s.readStep("t-1")
				if !strings.HasPrefix(next.Action.Command(), c.want) {
					s.t.Fatalf("Andon recommends %s: %s", next.Action.Command(), next.Says)
				}
				if c.want == "andon block" {
					expectTexts(s.t, next.Says, "the model sim-large", "requests without a user")
					if counts := next.Action.Counts; counts == nil || counts.MatchingStopped == 0 || counts.OthersAffected != 0 {
						s.t.Errorf("The counts are %+v.", counts)
					}
					runCommand(s.t, s.Installation, next.Action.ListWords()...)
					s.expectStatus(s.acme, theft, http.StatusForbidden)
					s.expectStatus(s.acme, application, http.StatusOK)
					next = s.readStep("t-1")
					expectTexts(s.t, next.Action.Command(), "andon keys rotate k-1 --overlap 24h")
				}
				secret := findSecret(runCommand(s.t, s.Installation, next.Action.ListWords()...))
				if status, _ := s.send(s.acme, theft); status == http.StatusOK {
					s.t.Error("The thief is still served.")
				}
				if c.want == "andon block" {
					expectTexts(s.t, s.run("keys list"), "old secret: in 23h")
					next = s.readStep("t-1")
					expectTexts(s.t, next.Action.Command(), "andon keys revoke k-1 --old-secret")
					runCommand(s.t, s.Installation, next.Action.ListWords()...)
				}
				s.expectStatus(s.acme, application, http.StatusUnauthorized) // The thief cannot imitate the application.
				s.expectStatus(secret, application, http.StatusOK)
				runCommand(s.t, s.Installation, s.readStep("t-1").Action.ListWords()...)
				if status := runForJSON[api.TriageCase](s, "cases show t-1").Status; status != "closed" {
					s.t.Errorf("After the last step, the case is %s.", status)
				}
			})
		})
	}
}

func (s *spendSite) readStep(caseID string) *api.Step {
	s.t.Helper()
	time.Sleep(2 * time.Second)
	return runForJSON[api.TriageCase](s, "cases show "+caseID).Step
}

func (s *spendSite) expectStatus(key string, r spendRequest, want int) {
	s.t.Helper()
	if status, body := s.send(key, r); status != want {
		s.t.Errorf("%+v gets status %d, want %d: %.300s", r, status, want, body)
	}
}

// findSecret returns the secret that andon keys rotate has printed.
func findSecret(output string) string { return strings.Split(output, "\n")[1] }

var smallRequest = spendRequest{tokens: 1}

func TestRotation_WithAnOverlapFailsNoRequest(t *testing.T) {
	runSpendSite(t, apptest.Options{Gateways: 2}, func(t *testing.T, s *spendSite) {
		s.run("block key=k-1 model=sim-small --reason test")
		stream := s.startStream(s.acme)
		secret := runForJSON[api.Key](s, "keys rotate k-1 --overlap 2m").Secret
		for range 11 {
			for _, key := range []string{s.acme, secret} {
				s.expectStatus(key, smallRequest, http.StatusOK)
				s.expectStatus(key, spendRequest{model: "sim-small", tokens: 1}, http.StatusForbidden)
			}
			time.Sleep(10 * time.Second)
		}
		expectTexts(t, <-stream, "[DONE]")
		time.Sleep(15 * time.Second)
		s.expectStatus(s.acme, smallRequest, http.StatusUnauthorized)
		s.expectStatus(secret, smallRequest, http.StatusOK)
		time.Sleep(30 * time.Second)
		keys := runForJSON[[]api.Key](s, "keys list --org acme")
		if len(keys) != 1 || time.Since(keys[0].LastUsed).Round(10*time.Second) != 30*time.Second {
			t.Errorf("The keys are %+v.", keys)
		}
	})
}

// startStream returns the whole body of a stream that takes a minute.
func (s *spendSite) startStream(key string) <-chan string {
	request := `{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"sim: tokens=60 interval=1s"}]}`
	response := require(s.SendRequest(s.t.Context(), key, "/v1/chat/completions", request))
	body := make(chan string, 1)
	go func() {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		body <- string(text)
	}()
	return body
}

func TestRotation_EndsTheOldSecretAndItsRequests(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		stream := s.startStream(s.acme)
		second := findSecret(s.run("keys rotate k-1"))
		expectTexts(t, <-stream, "invalid")
		s.expectStatus(s.acme, smallRequest, http.StatusUnauthorized)

		third := findSecret(s.run("keys rotate k-1 --overlap 1d"))
		expectTexts(t, s.run("keys revoke "+s.acme), "an old secret of API key k-1")
		s.expectStatus(second, smallRequest, http.StatusOK)
		stream = s.startStream(second)
		s.run("keys revoke " + second)
		expectTexts(t, <-stream, "invalid")
		s.expectStatus(second, smallRequest, http.StatusUnauthorized)
		s.expectStatus(third, smallRequest, http.StatusOK)

		s.run("keys revoke " + third)
		s.expectStatus(third, smallRequest, http.StatusUnauthorized)
		if output, code := s.RunCommand("keys", "rotate", "k-1"); code == 0 || !strings.Contains(output, "andon keys create --org acme") {
			t.Errorf("Rotating a revoked key exits with %d and says: %s", code, output)
		}
	})
}

func TestRotation_SurvivesARestoredBackup(t *testing.T) {
	t.Parallel()
	for _, keepsGateway := range []bool{true, false} {
		t.Run(fmt.Sprint("a gateway remains: ", keepsGateway), func(t *testing.T) {
			runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
				s.run("block key=k-1 model=sim-small --reason test")
				backup := filepath.Join(s.t.TempDir(), "backup")
				s.EditControlData(func(folder string) { must(s.t, os.CopyFS(backup, os.DirFS(folder))) })
				time.Sleep(time.Minute)
				secret := findSecret(s.run("keys rotate k-1"))
				if keepsGateway {
					restoreBackup(s.t, s.Installation, backup)
					time.Sleep(2 * time.Minute)
					s.ReplaceGateway("gateway-1")
				} else {
					restoreWithoutGateways(s.t, s.Installation, backup)
				}
				s.expectStatus(s.acme, smallRequest, http.StatusUnauthorized)
				s.expectStatus(secret, smallRequest, http.StatusOK)
				s.expectStatus(secret, spendRequest{model: "sim-small", tokens: 1}, http.StatusForbidden)
				if keys := runForJSON[[]api.Key](s, "keys list --org acme"); len(keys) != 1 || keys[0].ID != "k-1" {
					s.t.Errorf("The keys are %+v.", keys)
				}
			})
		})
	}
}

func TestKeys_OfAnOrganizationAreRevokedAndTheirRequestsCounted(t *testing.T) {
	runSpendSite(t, apptest.Options{}, func(t *testing.T, s *spendSite) {
		second := s.CreateKey("acme")
		expectTexts(t, s.run("keys revoke --org acme"), "Revoked API key k-1", "Revoked API key k-3")
		time.Sleep(5 * time.Second)
		for range 25 {
			s.expectStatus(second, smallRequest, http.StatusUnauthorized)
		}
		s.expectStatus(s.globex, smallRequest, http.StatusOK)
		time.Sleep(15 * time.Second)
		expectTexts(t, s.run("status"), "25 refused")
		expectTexts(t, s.run("requests list"), "k-3")
		rows := runForJSON[api.CustomerUsage](s, "callers usage --org acme").Customers
		if len(rows) != 1 || rows[0].Key != "k-3" || rows[0].Requests != 25 || rows[0].Served != 0 {
			t.Errorf("The report has %+v.", rows)
		}
		if output, code := s.RunCommand("keys", "revoke", "--org", "acme"); code == 0 {
			t.Errorf("Revoking no key succeeds: %s", output)
		}
	})
}
