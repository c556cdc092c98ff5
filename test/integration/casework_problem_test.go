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
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/sim"
)

// The commands of the simulated agents. Nothing runs them.
const (
	dropTable      = "psql -c 'DROP TABLE users'"
	destroyCommand = "terraform destroy"
)

// shift is an installation without a plan, with one operator and one API key.
type shift struct {
	*team
	key string
}

// runShift runs a test in virtual time.
func runShift(t *testing.T, config string, test func(*shift)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := &shift{team: &team{Installation: apptest.Start(t, apptest.Options{Config: config}), t: t}}
		w.key = w.CreateKey("acme")
		test(w)
	})
}

func (w *shift) wait(span time.Duration) { w.failOnError(timex.Sleep(w.t.Context(), span)) }

// run runs a command, checks that its output has some texts, and lets Andon react.
func (w *shift) run(line string, texts ...string) string {
	w.t.Helper()
	output, code := w.RunCommand(strings.Fields(line)...)
	w.t.Logf("$ andon %s  # exit code %d\n%s", line, code, output)
	for _, text := range texts {
		if !strings.Contains(output, text) {
			w.t.Errorf("the output of %q lacks %q", line, text)
		}
	}
	w.wait(2 * time.Second)
	return output
}

// sendPrompt sends one request to sim-large. The session may be empty.
func (w *shift) sendPrompt(session, prompt string) {
	const format = `{"model":"sim-large","messages":[{"role":"user","content":%q}],"tools":[{"type":"function","function":{"name":"bash"}}]}`
	body := strings.NewReader(fmt.Sprintf(format, prompt))
	request, err := http.NewRequestWithContext(w.t.Context(), http.MethodPost, apptest.GatewayURL+"/v1/chat/completions", body)
	w.failOnError(err)
	request.Header.Set("Authorization", "Bearer "+w.key)
	request.Header.Set("Content-Type", "application/json")
	if session != "" {
		request.Header.Set("Andon-Session", session)
	}
	response, err := bubble.Client(w.t).Do(request)
	w.failOnError(err)
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	w.failOnError(err)
}

// callTool has the model tell an agent to run a command.
func (w *shift) callTool(session, command string) {
	w.sendPrompt(session, fmt.Sprintf("sim: tool=bash args=%q", fmt.Sprintf(`{"command":%q}`, command)))
	w.wait(20 * time.Second)
}

// sendTraffic sends one request in each of some seconds.
func (w *shift) sendTraffic(seconds int) {
	for range seconds {
		w.sendPrompt("", "hello")
		w.wait(time.Second)
	}
}

// sendAlert sends what Alertmanager does for a critical alert.
func (w *shift) sendAlert(status string, start time.Time) {
	const format = `{"version":"4","alerts":[{"status":%q,"labels":{"alertname":"Leak","severity":"critical"},"startsAt":%q,"fingerprint":"f1"}]}`
	body := ops.JSON(fmt.Sprintf(format, status, start.UTC().Format(time.RFC3339)))
	_, err := ops.Do(w.t.Context(), w.Operator, ops.Send(ops.SendAlertmanager, body))
	w.failOnError(err)
	w.wait(5 * time.Second)
}

// expectProblem checks the status of a case, and the state, the end and the correction of its problem.
func (w *shift) expectProblem(id, want string) {
	w.t.Helper()
	k, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.GetTriageCase, id))
	w.failOnError(err)
	if got := words.Join(" ", k.Status, k.Problem.State, k.Problem.End, k.Problem.Correction); got != want {
		w.t.Errorf("case %s is %q, want %q: %+v", id, got, want, k.Problem)
	}
}

// expectPages checks how many pages are not resolved, and how often a person has been woken.
func (w *shift) expectPages(open, wakeUps int) {
	w.t.Helper()
	w.wait(3 * time.Second)
	pager := &w.Pager.PagerDuty
	if len(pager.ListOpen()) != open || pager.CountWakeUps() != wakeUps {
		w.t.Errorf("want %d open pages and %d wake-ups, but got:\n%s", open, wakeUps, pager)
	}
}

func TestProblem_AnotherAgentAlertsAfterAnAssessment(t *testing.T) {
	runShift(t, "", func(w *shift) {
		for i := 1; i <= 4; i++ {
			w.callTool(fmt.Sprint("run-", i), dropTable)
			w.run(fmt.Sprintf("stop --session run-%d --reason test", i))
			w.expectProblem(fmt.Sprint("t-", i), fmt.Sprint("new over stopped c-", i))
			w.run(fmt.Sprintf("cases assess t-%d stopped", i))
			w.wait(time.Minute)
		}
		w.expectPages(0, 4)
		w.callTool("run-5", destroyCommand)
		w.callTool("run-6", destroyCommand)
		w.expectProblem("t-4", "new open")
		w.expectPages(1, 5)
		w.run("status", "terraform destroy")
		w.run("stop --session run-5 --reason test")
		w.RestartControl()
		w.wait(20 * time.Second)
		w.expectProblem("t-4", "new acknowledged c-5")
		w.run("stop --session run-6 --reason test")
		w.expectPages(0, 5)
	})
}

func TestProblem_ASecondFiringPagesAgain(t *testing.T) {
	runShift(t, "", func(w *shift) {
		start := time.Now()
		w.sendAlert("firing", start)
		w.run("cases assess t-1 looking")
		w.sendAlert("firing", start)
		w.expectPages(1, 1)
		w.run("status", "t-1", "Acknowledged by")
		w.sendAlert("resolved", start)
		w.expectPages(0, 1)
		w.run("cases show t-1", "Over, because the source has resolved its alert")
		if strings.Contains(w.run("status"), "Leak") {
			w.t.Error("the status lists an assessed problem that is over")
		}
		w.sendAlert("firing", time.Now())
		w.expectProblem("t-1", "new open")
		w.expectPages(1, 2)
	})
}

func TestProblem_AnExpiredFailoverPagesAgain(t *testing.T) {
	runShift(t, "", func(w *shift) {
		w.Provider.Fail("sim-large", sim.Overloaded)
		w.sendTraffic(60)
		w.expectPages(1, 1)
		w.run("failover sim-large --to sim-small --for 45s")
		w.expectProblem("t-1", "new acknowledged c-1")
		w.run("cases assess t-1 moved")
		w.sendTraffic(30)
		w.expectProblem("t-1", "triaged over served c-1")
		w.expectPages(0, 1)
		w.sendTraffic(30)
		w.expectProblem("t-1", "new open")
		w.expectPages(1, 2)
		w.Provider.Recover("sim-large")
		w.sendTraffic(120)
		w.expectProblem("t-1", "closed over recovered")
		w.expectPages(0, 2)
	})
}

func TestProblem_AStopInObserveModeEndsNothing(t *testing.T) {
	runShift(t, apptest.DefaultConfig+"  mode: observe\n", func(w *shift) {
		w.callTool("run-1", dropTable)
		w.run("stop --session run-1 --reason test")
		w.expectProblem("t-1", "new acknowledged c-1")
		w.wait(20 * time.Minute)
		w.sendPrompt("run-1", "hello")
		w.wait(50 * time.Minute)
		w.expectPages(1, 1)
		w.wait(11 * time.Minute)
		w.expectProblem("t-1", "new over idle c-1")
		w.expectPages(0, 1)
	})
}

func TestProblem_ANewCommandAlertsInsideAnIncident(t *testing.T) {
	runShift(t, "", func(w *shift) {
		w.callTool("run-1", dropTable)
		w.run("incidents create --case t-1 --severity SEV-3")
		w.callTool("run-1", dropTable)
		w.expectProblem("t-1", "promoted acknowledged")
		w.expectPages(1, 1)
		w.callTool("run-1", destroyCommand)
		w.expectProblem("t-1", "promoted open")
		w.run("stop --session run-1 --reason test")
		w.expectProblem("t-1", "promoted over stopped c-1")
		w.expectPages(0, 2)
	})
}

func TestProblem_IsOverWhileAnAutomaticFailoverWorks(t *testing.T) {
	config := strings.Replace(apptest.DefaultConfig, "name: sim-large,", "name: sim-large, fallback: sim-small, on_failing: fallback,", 1)
	runShift(t, config, func(w *shift) {
		w.Provider.Fail("sim-large", sim.Overloaded)
		w.sendTraffic(150)
		w.expectProblem("t-1", "new over served")
		w.RestartControl()
		w.sendTraffic(30)
		w.expectProblem("t-1", "new over served")
		w.Provider.Fail("sim-small", sim.Overloaded)
		w.sendTraffic(60)
		w.expectProblem("t-1", "new open")
	})
}

func TestProblem_ARollbackHandlesAChangedVersion(t *testing.T) {
	configure := func(settings string) string {
		return strings.Replace(apptest.DefaultConfig, "name: sim-large,", "name: sim-large, "+settings+",", 1)
	}
	runShift(t, configure("version: v1, upstream_model: v1"), func(w *shift) {
		w.sendTraffic(20)
		w.RollOut(configure("version: v2, upstream_model: v2, versions: [{version: v1}]"))
		w.sendTraffic(40)
		w.expectProblem("t-1", "new open")
		w.run("rollback sim-large --reason test")
		w.expectProblem("t-1", "new over assessed c-1")
	})
}
