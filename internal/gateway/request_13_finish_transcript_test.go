package gateway

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/record"
	envoy "andon/internal/gateway/extproc/extproctest"
	"andon/internal/gateway/settings"
	"andon/internal/gateway/transcript"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire"
	"andon/internal/wire/hook"
	"andon/order"
)

func recordText(c *Config) {
	c.Record.Transcripts.Key = base64.StdEncoding.EncodeToString(make([]byte, 32))
}

// listRecordedSteps returns the steps of all sessions as "kind: text", and their requests.
func listRecordedSteps(t *testing.T, g *Gateway) (steps []string, requests []transcript.Request) {
	g.transcripts.Flush()
	g.transcripts.Scan(t.Context(), time.Time{}, func(s transcript.Session) bool {
		read := g.transcripts.Read(s)
		var own []string
		for _, step := range read.Steps() {
			own = append(own, string(step.Kind)+": "+step.Text)
		}
		steps = slices.Concat(own, read.Gaps, steps)
		requests = slices.Concat(read.Requests, requests)
		return true
	})
	return steps, requests
}

// awaitRecordedSteps waits for exactly these steps, since a request is recorded after its caller has the response.
func awaitRecordedSteps(t *testing.T, g *Gateway, want ...string) []transcript.Request {
	t.Helper()
	for deadline := time.Now().Add(generous); ; time.Sleep(time.Millisecond) {
		got, requests := listRecordedSteps(t, g)
		if slices.Equal(got, want) {
			return requests
		}
		if len(got) >= len(want) || time.Now().After(deadline) {
			t.Fatalf("recorded %q, want %q", got, want)
		}
	}
}

func TestRecording_EveryAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), recordText)
		const prompt = `sim: tool=run_sql args="{\"sql\":\"select 1\"}"`
		var want []string
		for i, r := range listToolRequests(prompt) {
			send(t, g, r.Path, r.Body, "Andon-Session", fmt.Sprint("run-", i))
			want = append(want, "user: "+prompt, `tool_call: {"sql":"select 1"}`)
			request := awaitRecordedSteps(t, g, want...)[i]
			body, err := request.Rebuild()
			if err != nil || !strings.HasPrefix(r.Path, request.Path) || !reflect.DeepEqual(decodeAnyJSON(body), decodeAnyJSON([]byte(r.Body))) {
				t.Fatalf("%s was rebuilt as %s: %v", r.Body, body, err)
			}
		}
	})
}

func decodeAnyJSON(data []byte) (value any) {
	json.Unmarshal(data, &value)
	return value
}

func TestRecording_RefusedAndWithheld(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), recordText)
		id := p.apply(1, phraseFilter("input", "block"))
		send(t, g, chatPath, chat("sim-large", "a forbidden phrase"))
		awaitRecordedSteps(t, g, "user: a forbidden phrase")
		p.lift(1, id)
		p.apply(1, phraseFilter("output", "block"))
		const prompt = `sim: text="forbidden phrase"`
		if a := send(t, g, chatPath, chat("sim-large", prompt)); a.status == http.StatusOK {
			t.Fatalf("the response was not withheld: %s", a.body)
		}
		for _, request := range awaitRecordedSteps(t, g, "user: a forbidden phrase", "user: "+prompt, "text: forbidden phrase") {
			if request.Outcome != record.Refused {
				t.Errorf("the outcome is %v", request.Outcome)
			}
		}
	})
}

func TestRecording_HasTheTokensOfEachResponse(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), recordText)
		send(t, g, spoken[1].path, said(spoken[1].stream, "sim: text=Yes."), "Andon-Session", "run-1")
		p.apply(1, phraseFilter("output", "block"))
		send(t, g, spoken[0].path, said(spoken[0].plain, `sim: text="a forbidden phrase"`), "Andon-Session", "run-1")
		p.await("the tokens of both responses", func() bool {
			g.transcripts.Flush()
			counted := 0
			for _, session := range g.transcripts.Find("", "run-1", false) {
				g.transcripts.Read(session).VisitSteps(func(_ *transcript.Request, s *order.TranscriptStep, _ bool) {
					if s.Tokens.Input > 0 && s.Tokens.Output > 0 {
						counted++
					}
				})
			}
			return counted == 2
		})
	})
}

func TestRecording_FollowsConditionAndErasure(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), func(c *Config) {
			recordText(c)
			c.Record.Transcripts.When = `model == "sim-small"`
		})
		const prompt = `sim: text="yes"`
		send(t, g, chatPath, chat("sim-large", "unwanted"))
		send(t, g, chatPath, chat("sim-small", prompt, `,"user":"u-17"`))
		awaitRecordedSteps(t, g, "user: "+prompt, "text: yes")
		g.traits.Apply(&order.TraitTerms{Version: "erased", Erased: []order.ErasedUser{{User: g.pseudo.Of("u-17"), At: time.Now()}}})
		awaitRecordedSteps(t, g)
		if transcript.HasSessions(filepath.Join(g.cfg.Data, transcript.Folder)) {
			t.Error("the erased session still has a file")
		}
	})
}

func TestRecording_Checks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		hooked := startHooked(t, recordText)
		hooked.ask(hook.ClaudeCode, promptCheck(hook.ClaudeCode, "s", "go on"))
		hooked.ask(hook.ClaudeCode, toolCheck(hook.ClaudeCode, "s", "Bash", "ls"))
		hooked.ask(hook.ClaudeCode, promptCheck(hook.ClaudeCode, "s", "go on"))
		awaitRecordedSteps(t, hooked.g, "user: go on", `tool_call: {"command":"ls"}`, "user: go on")

		guarded := startGuardrail(t, recordText)
		guarded.expect("", checkOf("request", "1", "sim-large", "hello"))
		guarded.expect("", checkOf("response", "1", "sim-large", "good"))
		guarded.expect("", checkOf("response", "1", "sim-large", "good morning"))
		awaitRecordedSteps(t, guarded.g, "user: hello", "text: good morning")
	})
}

func TestRecording_BehindEnvoy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startForEnvoy(t, recordText)
		s := askAsEnvoy(t, g, envoyChat, chat("sim-large", "hi"))
		s.Send(envoy.ResponseHeaders(false, ":status", "200"), envoy.ResponseBody(`{"choices":[{"message":{"content":"hello"}}]}`, true))
		s.Expect("request_body", "response_headers", "response_body")
		awaitRecordedSteps(t, g, "user: hi", "text: hello")
	})
}

func TestRecording_SkipsTestRequests(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), recordText)
		for _, tc := range []struct {
			org   string
			probe *order.Probe
			want  bool
		}{{"acme", nil, true}, {"acme", new(order.Probe), false}, {order.DrillOrg, nil, false}, {order.EvalOrg, nil, false}} {
			x := &exchange{g: g, probe: tc.probe}
			x.rt.Op = wire.OpGenerate
			c := &call{asked: g.catalog().Models[0]}
			c.req.Org = tc.org
			if x.isRecordable(c) != tc.want {
				t.Errorf("%+v: the opposite holds", tc)
			}
		}
	})
}

func TestRecording_ChecksSettings(t *testing.T) {
	t.Parallel()
	key := base64.StdEncoding.EncodeToString(make([]byte, 32))
	for field, wrong := range map[string][]settings.Transcripts{
		"key":  {{Keep: time.Hour}, {Key: "c2hvcnQ="}, {Key: "not Base64"}},
		"keep": {{Key: key, Keep: time.Second}},
		"disk": {{Key: key, Disk: 1000}},
		"when": {{Key: key, When: "prompt == 1"}},

		"former_keys": {{Key: key, FormerKeys: []string{key, "c2hvcnQ="}}},
	} {
		for _, transcripts := range wrong {
			s := settings.Default()
			s.Record.Transcripts = transcripts
			if faults := fmt.Sprint(Faults(s.Check())); !strings.Contains(faults, "record.transcripts."+field) || strings.Contains(faults, key) {
				t.Errorf("%+v: %s", transcripts, faults)
			}
		}
	}
}

func TestRecording_HasAPausedCallBeforeTheDecision(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, `"detector":"reviewer","action":"hold"`, "enforce", recordText)
		isAllowing := answerPauses(r.plane)
		const prompt = `sim: tool=wipe args="{\"path\":\"/\"}"`
		want := []string{"user: " + prompt, `tool_call: {"path":"/"}`}
		status := make(chan int, 1)
		go func() { status <- send(t, r.g, chatPath, chat("sim-large", prompt), "Andon-Session", "run-1").status }()
		if requests := awaitRecordedSteps(t, r.g, want...); !requests[0].IsRunning {
			t.Error("the request has ended without a decision")
		}
		isAllowing.Store(true)
		r.g.pauses.Wake()
		if got := <-status; got != http.StatusOK {
			t.Errorf("the allowed request got status %d", got)
		}
		r.plane.await("the record of the request's end", func() bool {
			steps, requests := listRecordedSteps(t, r.g)
			return slices.Equal(steps, want) && len(requests) == 1 && !requests[0].IsRunning
		})
	})
}

func TestRecording_AnErasureReachesEveryNameAndTheSystemPrompt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), recordText)
		sendAs := func(user, system string) {
			send(t, g, chatPath, `{"model":"sim-small","user":"`+user+`","messages":[{"role":"system","content":"`+system+`"},{"role":"user","content":"hi"}]}`)
		}
		sendAs("U-17", "of the erased user")
		sendAs("u-18", "of another user")
		user := g.pseudo.Of("u-17")
		p.await("a session names the user", func() bool {
			isNamed := false
			g.transcripts.Flush()
			g.transcripts.Scan(t.Context(), time.Time{}, func(s transcript.Session) bool {
				isNamed = isNamed || slices.Contains(g.transcripts.Read(s).Users, user)
				return true
			})
			return isNamed
		})
		g.traits.Apply(&order.TraitTerms{Version: "erased", Erased: []order.ErasedUser{{User: user, At: time.Now()}}})
		var kept []string
		for _, m := range g.catalog().Models {
			texts, _ := m.Prompts.ListTexts()
			for _, text := range texts {
				kept = append(kept, string(text))
			}
		}
		if len(kept) != 1 || !strings.Contains(kept[0], "of another user") {
			t.Errorf("the gateway keeps the system prompts %q", kept)
		}
	})
}
