package release

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/test/scenarios/operator"
)

const (
	goodPrompt     = "You help the customers of a bicycle shop.\nRefunds need a receipt.\nBe brief."
	badPrompt      = goodPrompt + "\nsim: decline=0.5"
	harmlessPrompt = goodPrompt + "\nThe shop is closed on Sundays."

	declinedQuestion = "sim: decline=1"
	riseInTitle      = "requests rose from"
)

// shop is an installation with one application and its operator.
type shop struct {
	*apptest.Installation
	t     *testing.T
	key   string
	sent  int
	users int // who take turns
}

// runShop runs a test in virtual time.
func runShop(t *testing.T, test func(*shop)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := &shop{Installation: apptest.Start(t, apptest.Options{Gateways: 3, AlertDetails: true}), t: t, users: 23}
		s.key = s.CreateKey("acme")
		test(s)
	})
}

// send sends one request a second, with the questions in turn, and returns how many the model declined.
func (s *shop) send(requests int, system string, questions ...string) (declined int) {
	const format = `{"model":"sim-large","user":"user-%d","messages":[{"role":"system","content":%q},{"role":"user","content":%q}]}`
	for range requests {
		s.sent++
		body := fmt.Sprintf(format, s.sent%s.users, system, questions[s.sent%len(questions)])
		response, err := s.SendRequest(s.t.Context(), s.key, "/v1/chat/completions", body)
		if err != nil {
			s.t.Fatal(err)
		}
		answer, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil {
			s.t.Fatal(err)
		}
		if strings.Contains(string(answer), "sorry") {
			declined++
		}
		time.Sleep(time.Second)
	}
	return declined
}

// run runs a command, and checks that it succeeds with some texts.
func (s *shop) run(line string, texts ...string) string {
	s.t.Helper()
	output, code := s.RunCommand(strings.Fields(line)...)
	s.t.Logf("$ andon %s\n%s", line, output)
	if code != 0 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) }) {
		s.t.Errorf("%q ended with code %d, want 0 and %q", line, code, texts)
	}
	return output
}

// sendUntilAlert repeats a step until an alert offers a rollback, and returns the ID of the change.
func (s *shop) sendUntilAlert(limit int, step func()) string {
	s.t.Helper()
	for i := range limit {
		step()
		for _, alert := range s.Alerts.Taken() {
			action, err := operator.ReadAlertAction(alert.Payload)
			if err != nil {
				s.t.Fatal(err)
			}
			if action.Is(words.Rollback) {
				s.t.Logf("the alert came after %d requests: %s", i+1, alert.Payload)
				return action.ID
			}
		}
	}
	s.run("cases list")
	s.run("changes show sim-large")
	s.t.Fatalf("no alert offers a rollback after %d requests", limit)
	return ""
}

// expectCases checks how many rises have been reported.
func (s *shop) expectCases(want int) {
	s.t.Helper()
	cases := strings.Count(s.run("cases list"), riseInTitle)
	signals := strings.Count(s.run("signals list --type change.regressed -o json"), `"change.regressed"`)
	if cases != want || signals != want {
		s.t.Errorf("there are %d cases and %d signals about a rise, want %d", cases, signals, want)
	}
}

func TestRelease_FromAlertToRollback(t *testing.T) {
	runShop(t, func(s *shop) {
		s.send(1, goodPrompt, declinedQuestion)
		s.send(99, goodPrompt, "Hello")
		declined := 0
		id := s.sendUntilAlert(100, func() { declined += s.send(1, badPrompt, "Hello") })
		s.run("status", "Declined "+riseInTitle+" 1", "andon rollback "+id)
		s.run("cases show t-1", "SEV-3", "1 of 100", "may be intended", "andon rollback "+id)
		s.run("cases show t-1 --transcript", "+ sim: decline")
		output, code := s.RunCommand("rollback", "t-1")
		if code == 0 || !strings.Contains(output, "andon cases show t-1") {
			s.t.Errorf("a rollback with the ID of the case ended with code %d: %s", code, output)
		}
		detail, err := ops.Do(s.t.Context(), s.Operator, ops.Call(ops.GetChange, id))
		if err != nil {
			s.t.Fatal(err)
		}
		if detail.Before.Checked != 100 || detail.Before.Declined != 1 || int(detail.After.Checked) != s.sent-100 || int(detail.After.Declined) != declined {
			s.t.Errorf("the change has %+v and %+v, but %d of %d requests were declined after it", detail.Before, detail.After, declined, s.sent-100)
		}

		s.RestartControl()
		s.send(30, badPrompt, "Hello")
		s.run("changes", "(declined "+riseInTitle)
		s.run("rollback "+id+" --reason declines --yes", "3 of 3 gateways")
		if declined := s.send(40, badPrompt, "Hello"); declined > 0 {
			s.t.Errorf("%d requests were declined after the rollback", declined)
		}
		s.run("cases show t-1", "andon cases close t-1")
		s.expectCases(1)
	})
}

func TestRelease_WithAVaryingLine(t *testing.T) {
	runShop(t, func(s *shop) {
		send := func(prompt string) {
			s.send(1, fmt.Sprintf("The customer has number %d.\n%s", s.sent%11, prompt), "Hello")
		}
		for range 100 {
			send(goodPrompt)
		}
		s.sendUntilAlert(100, func() { send(badPrompt) })
	})
}

func TestRelease_OfAVersionThatDeclines(t *testing.T) {
	runShop(t, func(s *shop) {
		const question = "sim: decline=0.5 only=sim-large" // A request for v1 is answered.
		s.Provider.SetVersion("sim-large", "v1")
		s.send(100, goodPrompt, "Hello")
		s.Provider.SetVersion("sim-large", "v2")
		id := s.sendUntilAlert(100, func() { s.send(1, goodPrompt, question) })
		s.run("rollback " + id + " --reason declines --yes")
		if declined := s.send(40, goodPrompt, question); declined > 0 {
			s.t.Errorf("%d requests were declined after the rollback", declined)
		}
		s.expectCases(1)
	})
}

func TestRelease_ThatTheProviderRejects(t *testing.T) {
	runShop(t, func(s *shop) {
		s.send(100, goodPrompt, "Hello")
		s.sendUntilAlert(130, func() { s.send(1, harmlessPrompt, "Hello", "sim: error=400") })
		s.run("cases list", "Failed "+riseInTitle)
		s.run("incidents create --case t-1")
		s.run("incidents show i-1", "andon rollback ch-", "--incident i-1")
	})
}

func TestRelease_BlamesNoHarmlessChangeOrItsReturn(t *testing.T) {
	runShop(t, func(s *shop) {
		s.send(90, goodPrompt, "Hello", "Hi", declinedQuestion)
		s.send(90, harmlessPrompt, "Hello", "Hi", declinedQuestion)
		s.run("changes show sim-large", "30 of 90 checked")
		s.expectCases(0)
		s.send(120, goodPrompt, declinedQuestion)
		s.run("changes", "undoes")
		s.expectOnlyCase("traffic.regressed") // The rise is real, but neither change is to blame.
	})
}

func TestRelease_NoCaseForAnOutage(t *testing.T) {
	runShop(t, func(s *shop) {
		s.send(100, goodPrompt, "Hello")
		s.send(40, harmlessPrompt, "Hello")
		s.Provider.Fail("sim-large", sim.Overloaded)
		s.send(150, harmlessPrompt, "Hello")
		s.run("changes show sim-large", "150 of 190 requests failed")
		s.expectCases(0)
	})
}

func TestRelease_NoCaseIfOtherKeysFailToo(t *testing.T) {
	runShop(t, func(s *shop) {
		bystander := *s
		bystander.key = s.CreateKey("globex")
		for range 100 {
			s.send(1, goodPrompt, "Hello")
			bystander.send(1, goodPrompt, "Hello")
		}
		for range 120 {
			s.send(1, harmlessPrompt, "Hello", "Hi", "sim: error=500")
			bystander.send(1, goodPrompt, "Hello", "Hi", "sim: error=500")
		}
		s.run("changes show sim-large", "40 of 120 requests failed")
		s.expectCases(0)
	})
}

func TestRelease_NoCaseForARestoration(t *testing.T) {
	runShop(t, func(s *shop) {
		s.send(100, goodPrompt, "Hello")
		s.run("stop sim-large --reason harmful --yes")
		time.Sleep(10 * time.Second)
		s.run("restore c-1 --stages 100% --soak 1h --reason fixed --yes")
		if s.send(100, badPrompt, "Hello") < 40 {
			s.t.Error("the restoration has not served the stricter prompt")
		}
		s.run("changes show sim-large", "declined")
		s.expectCases(0)
	})
}

func TestRelease_LiftWarnsWhileThePromptStillArrives(t *testing.T) {
	runShop(t, func(s *shop) {
		s.send(100, goodPrompt, "Hello")
		id := s.sendUntilAlert(100, func() { s.send(1, badPrompt, "Hello") })
		s.run("rollback "+id+" --yes", "c-1")
		s.send(15, badPrompt, "Hello")
		s.run("lift c-1 --reason fixed --preview", "still arrived")
		s.send(75, goodPrompt, "Hello")
		s.run("failover sim-large --to sim-small", "c-2")
		if output := s.run("lift c-1 --reason fixed"); strings.Contains(output, "still arrived") || strings.Contains(output, "c-2") {
			s.t.Errorf("the lift names the reverted prompt or an unrelated failover:\n%s", output)
		}
	})
}

func TestRelease_CountsAreUnknownAfterAllDisksAreLost(t *testing.T) {
	runShop(t, func(s *shop) {
		s.Provider.SetVersion("sim-large", "v1")
		s.send(100, goodPrompt, "Hello")
		s.Provider.SetVersion("sim-large", "v2")
		id := s.sendUntilAlert(100, func() { s.send(1, goodPrompt, "sim: decline=0.5 only=sim-large") })
		s.RollOut(apptest.DefaultConfig)
		output := s.run("changes show "+id, "An unknown number of requests")
		if strings.Count(output, "Unknown, because request records are missing") != 2 {
			s.t.Error("the rows Before and After do not say that their counts are unknown")
		}
	})
}
