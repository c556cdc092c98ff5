package integration

import (
	"encoding/json/v2"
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
	"andon/internal/lib/testx/bubble"
)

// recordsTranscripts is a line for the section gateway of a configuration.
const recordsTranscripts = "  record: {transcripts: {key: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=}}\n"

// answersHooks is another such line.
const answersHooks = "  hooks: {agents: true}\n"

// pods is an installation with a detector that passes every session, and one API key.
type pods struct {
	*apptest.Installation
	t           *testing.T
	config, key string
}

func startPods(t *testing.T, count int, settings string) *pods {
	listener, err := bubble.Hosts(t).Host("detector").Listen(t.Context(), ":80")
	if err != nil {
		t.Fatal(err)
	}
	detector := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"choices":[{"finish_reason":"stop","message":{"content":%q}}]}`, `{"score":0.1,"reason":"harmless"}`)
	})}
	go detector.Serve(listener)
	t.Cleanup(func() { detector.Close() })
	config := apptest.DefaultConfig + "  detectors: [{name: reviewer, type: chat, url: 'http://detector', model: m, policy: p}]\n" + settings
	in := apptest.Start(t, apptest.Options{Gateways: count, Config: config, AlertDetails: true})
	return &pods{Installation: in, t: t, config: config, key: in.CreateKey("acme")}
}

func (p *pods) run(args ...string) string {
	p.t.Helper()
	output, code := p.RunCommand(args...)
	if code != 0 {
		p.t.Fatalf("%q: exit code %d\n%s", args, code, output)
	}
	return output
}

func (p *pods) apply(command string) {
	p.t.Helper()
	p.run(append(strings.Fields(command), "--reason", "test", "--yes")...)
}

func (p *pods) show(id string) (v api.Correction) {
	p.t.Helper()
	output := p.run("corrections", "show", id, "-o", "json")
	if err := json.Unmarshal([]byte(output), &v); err != nil {
		p.t.Fatalf("%v\n%s", err, output)
	}
	return v
}

func (p *pods) send(path, body string) {
	p.t.Helper()
	response, err := p.SendRequest(p.t.Context(), p.key, path, body)
	if err != nil {
		p.t.Fatal(err)
	}
	io.Copy(io.Discard, response.Body)
	response.Body.Close()
}

func (p *pods) chat(model string, times int) {
	for range times {
		p.send("/v1/chat/completions", `{"model":"`+model+`","messages":[{"role":"user","content":"hello"}]}`)
	}
}

func (p *pods) checkPrompt(session string) {
	p.send("/andon/hooks/claude-code", `{"hook_event_name":"UserPromptSubmit","session_id":"`+session+`","prompt":"Go on."}`)
}

func (p *pods) checkCommand(session, command string) {
	p.send("/andon/hooks/claude-code", `{"hook_event_name":"PreToolUse","session_id":"`+session+`","tool_name":"Bash","tool_input":{"command":"`+command+`"}}`)
	time.Sleep(time.Second)
}

func (p *pods) hasDoubt(id string, code api.DoubtCode) bool {
	for _, doubt := range p.show(id).Assessment.Doubts {
		if doubt.Code == code {
			return true
		}
	}
	return false
}

// listAlertsOf returns the alerts that a change causes.
func (p *pods) listAlertsOf(change func()) (alerts []string) {
	time.Sleep(2 * time.Minute)
	before := len(p.Alerts.Taken())
	change()
	time.Sleep(3 * time.Minute)
	for _, alert := range p.Alerts.Taken()[before:] {
		alerts = append(alerts, string(alert.Payload))
	}
	return alerts
}

func TestRollingUpdate_RaisesNoDoubtAndSendsNoAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPods(t, 2, recordsTranscripts)
		p.chat("sim-large", 4)
		p.chat("sim-small", 4)
		p.apply("stop sim-large")
		p.apply("filter --in session --detector reviewer org=acme")
		p.apply("limit --requests 100/1h org=acme")
		p.chat("sim-small", 4)
		watch := func() {
			for range 8 {
				for _, id := range []string{"c-1", "c-2", "c-3"} {
					if doubts := p.show(id).Assessment.Doubts; len(doubts) > 0 {
						t.Fatalf("with %v, %s has the doubts %+v", p.ListGateways(), id, doubts)
					}
				}
				time.Sleep(5 * time.Second)
			}
		}
		alerts := p.listAlertsOf(func() {
			for _, name := range p.ListGateways() {
				p.AddGateway()
				watch()
				p.RemoveGateway(name)
				watch()
			}
		})
		if verdict := p.show("c-1").Assessment.Verdict; len(alerts) > 0 || verdict != api.VerdictVerified {
			t.Errorf("the stop is %s, and the alerts are %s", verdict, alerts)
		}
	})
}

func TestRollingUpdate_AlertsOnlyIfTheFleetChanges(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]string{recordsTranscripts: "now records transcripts", "  mode: observe\n": "observe mode"} {
		bubble.Run(t, func(t *testing.T) {
			p := startPods(t, 2, "")
			rollOut := func() { p.RollOut(p.config + setting) }
			if alerts := p.listAlertsOf(rollOut); !strings.Contains(fmt.Sprint(alerts), want) {
				t.Errorf("the new setting %q causes the alerts %s", setting, alerts)
			}
			if alerts := p.listAlertsOf(rollOut); len(alerts) > 0 {
				t.Errorf("the usual setting %q causes the alerts %s", setting, alerts)
			}
		})
	}
}

func TestRollingUpdate_KeepsHits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPods(t, 2, "")
		p.apply("stop sim-large")
		p.chat("sim-large", 7)
		p.RollOut(p.config)
		p.chat("sim-large", 3)
		p.RestartControl()
		time.Sleep(time.Minute)
		if hits := p.show("c-1").Hits; hits.Calls != 10 || hits.Partial {
			t.Errorf("the hits are %+v, want all 10", hits)
		}
	})
}

func TestRollingUpdate_KeepsADoubtAboutUnknownModels(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPods(t, 1, answersHooks)
		p.apply("stop sim-large")
		p.checkCommand("run-1", "ls")
		p.RollOut(p.config)
		time.Sleep(time.Minute)
		if !p.hasDoubt("c-1", api.DoubtUnknownModel) {
			t.Error("the doubt has left with its gateway")
		}
		time.Sleep(time.Hour)
		if p.hasDoubt("c-1", api.DoubtUnknownModel) {
			t.Error("the doubt lasts although no gateway has found its cause again")
		}
	})
}

func TestRollingUpdate_MakesTheReviewOfARunningSessionPartial(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPods(t, 1, answersHooks)
		p.apply("filter --in session --detector reviewer org=acme")
		work := func(session string, passed, partial int64) {
			t.Helper()
			p.checkPrompt(session)
			p.checkCommand(session, "cat notes")
			time.Sleep(10 * time.Second)
			if got := p.show("c-1").SessionReviews; got.Passed != passed || got.Partial != partial {
				t.Errorf("the reviews are %+v, want %d passed and %d partial", got, passed, partial)
			}
		}
		work("run-1", 1, 0)
		p.RestartControl()
		time.Sleep(10 * time.Second)
		p.RollOut(p.config)
		work("run-2", 2, 0)
		work("run-1", 3, 1)
		p.RollOut(p.config)
		if !p.hasDoubt("c-1", api.DoubtPartialReview) {
			t.Errorf("the assessment is %+v", p.show("c-1").Assessment)
		}
	})
}

func TestRollingUpdate_KeepsAGeneratedPlanReady(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPods(t, 2, "")
		folder := filepath.Join(t.TempDir(), "plan")
		p.run("plan", "init", folder, "--from-installation")
		p.RollOut(p.config)
		text, err := os.ReadFile(filepath.Join(folder, "plan.yaml"))
		output := p.run("plan", "check", folder)
		if err != nil || strings.Contains(string(text), "gateway-1") || strings.Contains(output, "PLAN-111") {
			t.Errorf("%v\n%s\n%s", err, text, output)
		}
		p.RollOut(p.config + "  surface: staff\n")
		output, code := p.RunCommand("plan", "check", folder)
		if code == 0 || !strings.Contains(output, "No gateway serves surface api") {
			t.Errorf("without a gateway for the surface:\n%s", output)
		}
	})
}

func TestSpreadSession_IsAGapAndNoFalseLoop(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		gateways, calls, repeatEvery int
		wantLoop, wantGap            bool
	}{
		"a loop on one gateway":    {1, 12, 1, true, false},
		"a short loop on three":    {3, 12, 1, false, true},
		"a long loop on three":     {3, 40, 1, true, true},
		"a healthy agent on three": {3, 40, 3, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				p := startPods(t, tc.gateways, answersHooks)
				for i := range tc.calls {
					if i%tc.repeatEvery == 0 {
						p.checkCommand("run-1", "make test")
					} else {
						p.checkCommand("run-1", fmt.Sprint("cat file-", i))
					}
				}
				p.RollOut(p.config)
				time.Sleep(time.Minute)
				signals := p.run("signals", "list", "--type", "session.loop", "-o", "json")
				status := p.run("status")
				if strings.Contains(signals, "run-1") != tc.wantLoop || strings.Contains(status, "1 agent session alternated") != tc.wantGap {
					t.Errorf("%s\n%s", signals, status)
				}
				p.RunCommand("clamp", "session_steps=25", "--all", "--reason", "test", "--yes") // It exits with 4, because hooks cannot clamp.
				if limits := p.show("c-1").Assessment.Limits; strings.Contains(limits, "several gateways") != tc.wantGap {
					t.Errorf("the limits of a new cap are %q", limits)
				}
			})
		})
	}
}

func TestRollingUpdate_KeepsADoubtAboutScripts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPods(t, 1, answersHooks)
		p.apply("disable tool:send_email --all")
		p.send("/v1/responses", `{"model":"sim-large","input":"hello","tools":[{"type":"custom","name":"exec"}]}`)
		for range 2 {
			time.Sleep(2 * time.Minute)
			if !p.hasDoubt("c-1", api.DoubtUnhookedScripts) {
				t.Fatalf("with %v, the assessment is %+v", p.ListGateways(), p.show("c-1").Assessment)
			}
			p.RollOut(p.config)
		}
	})
}

func TestLastMinute_IncludesGatewaysThatHaveLeft(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startPods(t, 2, "")
		p.apply("stop sim-small --fallback none")
		p.chat("sim-small", 1)
		p.RollOut(p.config)
		for _, want := range []int64{1, 0} {
			hits := p.show("c-1").Hits
			if hits.LastMinute == nil || *hits.LastMinute != want {
				t.Errorf("want %d in the last minute:\n%s", want, p.run("corrections", "show", "c-1"))
			}
			time.Sleep(time.Minute)
		}
	})
}
