package integration

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim/sink"
)

// newsReader follows the chat and the pager of an installation.
type newsReader struct {
	*apptest.Installation
	t    *testing.T
	read int // how many messages of the chat were checked
}

// readNews runs a test with a new installation, in virtual time.
func readNews(t *testing.T, options apptest.Options, test func(*newsReader)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) { test(&newsReader{Installation: apptest.Start(t, options), t: t}) })
}

// runCommand returns the output of a command that must succeed.
func (r *newsReader) runCommand(line string) string {
	r.t.Helper()
	output, code := r.RunCommand(strings.Fields(line)...)
	if code != 0 {
		r.t.Fatalf("andon %s: %s", line, output)
	}
	return output
}

// expectMessages waits, and checks that the chat has got one new message for each text, and no other.
func (r *newsReader) expectMessages(wait time.Duration, texts ...string) {
	r.t.Helper()
	time.Sleep(wait)
	got := slicesx.Map(r.Chat.Taken()[r.read:], func(m sink.Request) string { return string(m.Payload) })
	r.read += len(got)
	if !slices.EqualFunc(got, texts, strings.Contains) {
		r.t.Errorf("the chat got %s, want %q", got, texts)
	}
}

// expectNoGateway checks whether the status and the pager say that no gateway is left, and how often someone was woken.
func (r *newsReader) expectNoGateway(want bool, wakeUps int) {
	r.t.Helper()
	open := r.Pager.PagerDuty.ListOpen()
	if (len(open) > 0) != want || r.Pager.PagerDuty.CountWakeUps() != wakeUps || want && open[0].Severity != "critical" {
		r.t.Errorf("want %d wake-ups and an open page (%t), but PagerDuty has: %s", wakeUps, want, r.Pager.PagerDuty.String())
	}
	status, _ := r.RunCommand("status")
	if strings.Contains(status, "No gateway is left") != want {
		r.t.Errorf("the status should list the problem (%t): %s", want, status)
	}
}

func TestNoGateway_PagesOnceAndEnds(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		bubble.Hosts(r.t).Cut("gateway-1", apptest.ControlHost)
		r.expectMessages(65*time.Second, "SEV-1: No gateway is left")
		r.expectNoGateway(true, 1)
		r.RestartControl()
		r.expectMessages(4 * time.Minute)
		r.expectNoGateway(true, 1)
		bubble.Hosts(r.t).Heal("gateway-1", apptest.ControlHost)
		r.expectMessages(time.Minute, "Resolved: Gateway gateway-1 is connected.")
		r.expectNoGateway(false, 1)

		bubble.Hosts(r.t).Cut("gateway-1", apptest.ControlHost)
		time.Sleep(65 * time.Second)
		r.expectNoGateway(true, 2)
		r.runCommand("gateways delete gateway-1")
		time.Sleep(time.Minute)
		r.expectNoGateway(false, 2)
		bubble.Hosts(r.t).Heal("gateway-1", apptest.ControlHost)
	})
}

func TestNoGateway_RoutineWorkPagesNobody(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		r.RemoveGateway(r.ReplaceGateway("gateway-1"))
		time.Sleep(30 * time.Second)
		r.AddGateway()
		r.RestartControl()
		r.expectMessages(2 * time.Minute)
		second := r.AddGateway()
		bubble.Hosts(r.t).Cut(second, apptest.ControlHost)
		r.expectMessages(3*time.Minute, "has stopped reporting")
		r.expectNoGateway(false, 0)
		bubble.Hosts(r.t).Heal(second, apptest.ControlHost)
	})
}

func TestNoGateway_APodThatIsNotReplacedPagesForAnHour(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		r.RemoveGateway("gateway-1")
		r.expectMessages(59*time.Minute, "No gateway is left")
		r.expectNoGateway(true, 1)
		r.expectMessages(3*time.Minute, "No gateway is expected any more")
		r.expectNoGateway(false, 1)
	})
}

func TestAccess_AChatHearsWhoDidWhat(t *testing.T) {
	readNews(t, apptest.Options{}, func(r *newsReader) {
		for _, step := range [][]string{
			{"stop sim-large", " stopped sim-large (c-1)."},
			{"stop --all --level L2", " stopped all models (c-2)."},
			{"lift c-1", " lifted a stop of sim-large (c-1), but access is still restricted by c-2."},
			{"lift c-2", " restored access to all models (c-2)."},
			{"failover sim-large --to sim-small", " failed sim-large over to sim-small (c-3)."},
			{"lift c-3", " ended the failover of sim-large (c-3)."},
			{"stop --session run-17 --org acme"},
		} {
			r.runCommand(step[0] + " --reason test --yes")
			r.expectMessages(10*time.Second, step[1:]...)
		}
		r.runCommand("stop sim-large --reason test --yes")
		r.runCommand("stop sim-small --reason test --yes")
		r.expectMessages(10*time.Second, " stopped sim-small (c-6).")
		isAccess := func(m sink.Request) bool { return m.Type == "alert.access" }
		if len(r.Pager.Taken()) > 0 || slices.ContainsFunc(r.Alerts.Taken(), isAccess) {
			r.t.Errorf("the news reached the pager or the webhook: %s", r.Pager.PagerDuty.String())
		}
	})
}

func TestSubject_AHoldHasItsRuleAndDeadline(t *testing.T) {
	readNews(t, apptest.Options{AlertDetails: true}, func(r *newsReader) {
		key := r.CreateKey("acme")
		r.runCommand("filter --in tool-calls --ready sql --action hold --hold-for 20s --all --reason test --yes")
		prompt := strconv.Quote(`sim: tool=run args="{\"sql\":\"DROP TABLE herons\"}"`)
		body := `{"model":"sim-large","tools":[{"type":"function","function":{"name":"run"}}],"messages":[{"role":"user","content":` + prompt + `}]}`
		response, err := r.SendRequest(r.t.Context(), key, "/v1/chat/completions", body)
		if err != nil {
			r.t.Fatal(err)
		}
		defer response.Body.Close()
		time.Sleep(time.Second)
		chat := fmt.Sprint(slicesx.Map(r.Chat.Taken(), func(m sink.Request) string { return string(m.Payload) }))
		if !strings.Contains(chat, "Rule: DROP TABLE. The request is refused unless someone allows it by ") || strings.Contains(chat, "herons") {
			r.t.Errorf("the chat got %s", chat)
		}
	})
}
