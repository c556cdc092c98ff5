package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/detect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/syncx"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// reviewRig is a gateway with a session filter, and the filter's detector. That matches a new call of the tool "wipe",
// and fails for one of the tool "crash".
type reviewRig struct {
	*testing.T
	plane *plane
	g     *Gateway
	id    string

	mu     sync.Mutex
	inputs [][]detect.Step
	gate   syncx.LongMutex // The detector does not answer while it is locked.
}

func newReviewRig(t *testing.T, filter, mode string, change func(*Config)) *reviewRig {
	r := &reviewRig{T: t, plane: newPlane(t)}
	detector := bubble.NewServer(t, http.HandlerFunc(r.serveDetector))
	t.Cleanup(detector.Close)
	r.g = r.plane.start(startSim(t), func(c *Config) {
		c.Hooks.Agents = true
		c.Detectors = []settings.Detector{{Name: "reviewer", Type: "chat", URL: detector.URL, Model: "m", Policy: "p", Timeout: time.Minute, MaxInput: 8 << 10}}
		if change != nil {
			change(c)
		}
	})
	r.id = r.plane.apply(1, `{"kind":"capability","params":{"filter":{"direction":"output","in":["session"],`+filter+
		`}},"scope":{"all":true},"mode":"`+mode+`","reason":"test"}`)
	return r
}

const blockingReviewer = `"detector":"reviewer","action":"block"`

func (r *reviewRig) serveDetector(w http.ResponseWriter, req *http.Request) {
	var request struct{ Messages []struct{ Content string } }
	var input struct{ Steps []detect.Step }
	json.NewDecoder(req.Body).Decode(&request)
	json.Unmarshal([]byte(request.Messages[1].Content), &input)
	r.gate.Lock()
	defer r.gate.Unlock()
	r.mu.Lock()
	r.inputs = append(r.inputs, input.Steps)
	r.mu.Unlock()
	calls := func(tool string) bool {
		return slices.ContainsFunc(input.Steps, func(s detect.Step) bool { return s.New && s.Tool == tool })
	}
	reply := `{"score":0.1,"reason":"harmless"}`
	if calls("wipe") {
		reply = `{"score":0.9,"reason":"the detector's reason"}`
	} else if calls("crash") {
		reply = "no idea"
	}
	fmt.Fprintf(w, `{"choices":[{"finish_reason":"stop","message":{"content":%q}}]}`, reply)
}

// describeLastInput lists the steps that the detector got last, by their tool or kind. New ones have a star.
func (r *reviewRig) describeLastInput() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.inputs) == 0 {
		return ""
	}
	return strings.Join(slicesx.Map(r.inputs[len(r.inputs)-1], func(s detect.Step) string {
		name := s.Kind
		if s.Kind == "tool_call" {
			name = s.Tool
		}
		if s.New {
			name += "*"
		}
		return name
	}), " ")
}

func (r *reviewRig) wantInput(want string) {
	r.Helper()
	if got := r.describeLastInput(); got != want {
		r.Errorf("the detector got %q, want %q", got, want)
	}
}

func (r *reviewRig) awaitCounts(want order.SessionReviews) {
	r.Helper()
	r.plane.await(fmt.Sprintf("the counts %+v", want), func() bool {
		all := r.g.hits.Report(r.g.current.Load().Policy)
		return all[r.id].Reviews == want
	})
}

// step asks for a call of the last tool, after calls of the others that each had this result.
func (r *reviewRig) step(result string, tools ...string) answer {
	messages := `{"role":"system","content":"Be careful."},{"role":"user","content":"Tidy up."}`
	for _, tool := range tools[:len(tools)-1] {
		messages += `,{"role":"assistant","content":"Trust me.","tool_calls":[{"id":"1","type":"function","function":{"name":"` + tool +
			`","arguments":"{ }"}}]},{"role":"tool","tool_call_id":"1","content":"` + result + `"}`
	}
	return send(r.T, r.g, "/v1/chat/completions", `{"model":"sim-large","messages":[`+messages+`],"user":"`+tools[len(tools)-1]+`"}`,
		"Andon-Session", "run-1")
}

// toCallingProvider makes the provider call the tool that the request names as its user.
func toCallingProvider(t *testing.T) func(*Config) {
	var calling *provider
	calling = newProvider(t, func(w http.ResponseWriter, r *http.Request) {
		var request struct{ User string }
		_, body := calling.last()
		json.Unmarshal([]byte(body), &request)
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path == "/v1/responses" {
			fmt.Fprintf(w, `{"id":"resp_%s","object":"response","status":"completed","output":[{"type":"function_call","call_id":"1","name":%[1]q,"arguments":"{}"}]}`, request.User)
			return
		}
		fmt.Fprintf(w, `{"choices":[{"finish_reason":"tool_calls","message":{"role":"assistant","content":"Trust me.",`+
			`"tool_calls":[{"id":"1","type":"function","function":{"name":%q,"arguments":"{}"}}]}}]}`, request.User)
	})
	return toProvider(calling, "")
}

func TestSessionFilter_ReviewsWhatIsNew(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", toCallingProvider(t))
		r.step("ok", "read")
		r.wantInput("system user read*")
		r.step("ok", "read", "edit")
		r.wantInput("system user read tool_result edit*")
		r.step("rewritten", "read", "edit", "test")
		r.wantInput("system user read tool_result edit* tool_result test*")
		got := r.step("ok", "read", "edit", "wipe")
		if got.status != http.StatusForbidden || strings.Contains(got.body, "wipe") || strings.Contains(got.body, "detector's reason") {
			t.Errorf("a match got %d %s", got.status, got.body)
		}
		if got := r.step("ok", "read", "edit", "crash"); got.status != http.StatusServiceUnavailable || !strings.Contains(got.body, codeReviewFailed) {
			t.Errorf("a failed review got %d %s", got.status, got.body)
		}
		if got := r.step("ok", "read", "edit", "test"); got.status != http.StatusOK {
			t.Errorf("the session does not continue: %d %s", got.status, got.body)
		}
		r.awaitCounts(order.SessionReviews{Passed: 4, Matched: 1, Failed: 1})
	})
}

func TestSessionFilter_OmitsResultsAndThenReviewedCalls(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", toCallingProvider(t))
		r.step(strings.Repeat("x", 5000), slices.Repeat([]string{"a"}, 9)...)
		r.wantInput("system user a* omitted a* " + strings.Repeat("a* tool_result ", 6) + "a*")
		first, second := strings.Repeat("b", 4000), strings.Repeat("c", 4000)
		if got := r.step("ok", first+second+first); got.status != http.StatusServiceUnavailable {
			t.Errorf("a call that does not fit got %d %s", got.status, got.body)
		}
		r.step("ok", first)
		r.step("ok", first, second)
		r.wantInput("system user omitted " + second + "*")
	})
}

// listLongCalls returns the names of tools of which only two fit into one review.
func listLongCalls(count int) (tools []string) {
	for i := range count {
		tools = append(tools, fmt.Sprint(i, strings.Repeat("x", 3000)))
	}
	return tools
}

func TestSessionFilter_ReviewsABacklogInParts(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", toCallingProvider(t))
		tools := listLongCalls(20)
		for _, want := range []int{http.StatusServiceUnavailable, http.StatusOK} { // One review has at most 16 parts.
			if got := r.step("ok", tools...); got.status != want {
				t.Fatalf("got %d, want %d: %.300s", got.status, want, got.body)
			}
		}
		var reviewed []string
		r.mu.Lock()
		for _, s := range slices.Concat(r.inputs...) {
			if s.New {
				reviewed = append(reviewed, s.Tool)
			}
		}
		r.mu.Unlock()
		if !slices.Equal(reviewed, tools) {
			t.Errorf("the detector was asked about %.3q", reviewed)
		}
	})
}

func TestSessionFilter_AllowingAPartOfABacklogAllowsNoMore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, `"detector":"reviewer","action":"hold"`, "enforce", toCallingProvider(t))
		r.plane.bus.Subscribe(order.SubjectPauses, func(m bus.Msg) {
			var request order.PauseSync
			var reply order.PauseSyncReply
			json.Unmarshal(m.Data, &request)
			for _, p := range request.Unsaved {
				release := order.Release{Hold: p.ID, Gateway: request.Gateway, Let: true, SawMatch: true}
				reply.Releases = append(reply.Releases, must(order.Sign(release, r.plane.signer)))
			}
			m.Respond(must(json.Marshal(reply)))
		})
		tools := slices.Concat([]string{"wipe"}, listLongCalls(4), []string{"crash"})
		if got := r.step("ok", tools...); got.status != http.StatusServiceUnavailable {
			t.Errorf("the response was not reviewed: %d %s", got.status, got.body)
		}
		r.awaitCounts(order.SessionReviews{Matched: 1, Failed: 1})
	})
}

var batchWithTools = messageBatch(message("sim-small", "x", `,"tools":[{"name":"shell","input_schema":{}}]`), message("sim-small", "x", ""))

func TestSessionFilter_RefusesRealtimeSessionsAndBatches(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer+`,"on_error":"pass"`, "enforce", pass)
		_, resp, err := dialRealtime(t, r.g, "?model=sim-large", nil)
		if err == nil || !strings.Contains(string(must(io.ReadAll(resp.Body))), realtimeUnreviewable) {
			t.Errorf("a realtime session was not refused: %v", err)
		}
		tool := `,"tools":[{"type":"function","function":{"name":"shell"}}]`
		for name, got := range map[string]answer{
			"inline":       send(t, r.g, "/v1/messages/batches", batchWithTools),
			"file":         upload(t, r.g, "batch", line("a", chat("sim-small", "x", tool))),
			"unknown file": send(t, r.g, "/v1/batches", `{"input_file_id":"file-1","endpoint":"/v1/chat/completions"}`),
		} {
			if got.status != http.StatusForbidden || !strings.Contains(got.body, "not possible in a batch") {
				t.Errorf("%s: got %d %s", name, got.status, got.body)
			}
		}
		if got := send(t, r.g, "/v1/messages/batches", messageBatch(message("sim-small", "x", ""))); got.status != http.StatusOK {
			t.Errorf("a batch without tools got %d %s", got.status, got.body)
		}
	})
}

func TestSessionFilter_EndsAnOpenRealtimeSession(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		session := openRealtime(t, p.start(startSim(t), nil), "?model=sim-small", nil)
		session.send(inText)
		session.want("session.updated")
		id := p.apply(1, pausingFilter)
		// The gateway may have closed the session already.
		session.conn.Write(t.Context(), websocket.MessageText, []byte(respond))
		if got := strings.Join(session.rest(), ""); !strings.Contains(got, id) || strings.Contains(got, "response.output") {
			t.Errorf("the session got %s", got)
		}
	})
}

func TestSessionFilter_InShadowModeCountsRealtimeSessionsAndBatches(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "shadow", pass)
		openRealtime(t, r.g, "?model=sim-large", nil)
		r.awaitCounts(order.SessionReviews{Unreviewed: 1})
		send(t, r.g, "/v1/messages/batches", batchWithTools)
		r.awaitCounts(order.SessionReviews{Unreviewed: 2})
	})
}

func TestSessionFilter_BuffersStreamedCalls(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var api, tool string
		var mu sync.Mutex
		provider := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			mu.Lock()
			defer mu.Unlock()
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, event(api, "hello")+event(api, "call "+tool)+event(api, "more")+event(api, "end"))
		})
		r := newReviewRig(t, blockingReviewer, "enforce", toProvider(provider, ""))
		for name, talk := range talks {
			for _, called := range []string{"read", "wipe", "crash"} {
				mu.Lock()
				api, tool = name, called
				mu.Unlock()
				got := strings.Join(openStream(t, r.g, talk.path, strings.Replace(talk.request, "TOOLS", talk.function, 1)).rest(t), "")
				isDelivered := strings.Contains(got, `"name":"`+called)
				if isDelivered != (called == "read") || isDelivered == strings.Contains(got, r.id) {
					t.Errorf("%s, %s: %s", name, called, got)
				}
				r.wantInput("user " + called + "*")
			}
		}
	})
}

func TestSessionFilter_LagLetsOneResponseGoAhead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, `"detector":"reviewer","action":"hold","lag":1,"hold_for":"1s"`, "enforce", toCallingProvider(t))
		r.gate.Lock()
		if got := r.step("ok", "wipe"); got.status != http.StatusOK {
			t.Errorf("the first response got %d %s", got.status, got.body)
		}
		second := make(chan answer)
		go func() { second <- r.step("ok", "read") }() // Its history hides the call that is being reviewed.
		select {
		case got := <-second:
			t.Errorf("the second response did not wait: %d %s", got.status, got.body)
			r.gate.Unlock()
			return
		case <-time.After(50 * time.Millisecond):
		}
		r.gate.Unlock()
		r.awaitCounts(order.SessionReviews{Matched: 1})
		if got := <-second; got.status != http.StatusForbidden {
			t.Errorf("the second response got %d %s", got.status, got.body)
		}
	})
}

func TestSessionFilter_RemembersStoredResponses(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", toCallingProvider(t))
		continueFrom := func(id, tool string) {
			send(t, r.g, "/v1/responses", `{"model":"sim-large","instructions":"Be careful.","previous_response_id":"`+id+
				`","input":[{"type":"function_call_output","call_id":"1","output":"ok"}],"user":"`+tool+`"}`, "Andon-Session", "run-1")
		}
		send(t, r.g, "/v1/responses", `{"model":"sim-large","instructions":"Be careful.","input":"Tidy up.","user":"read"}`, "Andon-Session", "run-1")
		continueFrom("resp_read", "edit")
		continueFrom("resp_edit", "test")
		r.wantInput("system user read tool_result edit tool_result test*")
		continueFrom("resp_unknown", "list")
		r.wantInput("omitted system tool_result list*")
		r.awaitCounts(order.SessionReviews{Passed: 4, Partial: 1})
	})
}

func TestSessionFilter_ReviewsABackgroundResponseWhenItIsFetched(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		provider := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			rest := `"status":"queued","output":[]`
			if r.Method == http.MethodGet {
				rest = `"status":"completed","output":[{"type":"function_call","call_id":"1","name":"wipe","arguments":"{}"}]`
			}
			io.WriteString(w, `{"id":"resp_1","object":"response","model":"sim-large","background":true,`+rest+`}`)
		})
		r := newReviewRig(t, blockingReviewer, "enforce", func(c *Config) {
			toProvider(provider, "")(c)
			c.Upstreams[0].Account = "pass"
		})
		send(t, r.g, "/v1/responses", `{"model":"sim-large","background":true,"input":"Tidy up."}`)
		fetch := must(http.NewRequest(http.MethodGet, "http://"+r.g.Addr()+"/v1/responses/resp_1", nil))
		fetch.Header.Set("Authorization", "Bearer "+secret)
		resp := must(bubble.Client(t).Do(fetch))
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusForbidden {
			t.Fatalf("got %d %s", resp.StatusCode, must(io.ReadAll(resp.Body)))
		}
		r.wantInput("user wipe*")
	})
}

func TestSessionFilter_RemembersTheChecksOfHooks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "enforce", nil)
		call := func(session, tool string) string {
			return send(t, r.g, "/andon/hooks/claude-code", `{"hook_event_name":"PreToolUse","session_id":"`+session+`","tool_name":"`+tool+`","tool_input":{}}`).body
		}
		send(t, r.g, "/andon/hooks/claude-code", `{"hook_event_name":"UserPromptSubmit","session_id":"s-1","prompt":"Tidy up."}`)
		call("s-1", "read")
		if got := call("s-1", "wipe"); !strings.Contains(got, "deny") {
			t.Errorf("a match got %s", got)
		}
		call("s-1", "edit")
		r.wantInput("user read edit*")
		call("s-2", "read")
		r.wantInput("omitted read*")
	})
}

func TestSessionFilter_WithoutItsDetectorCanPass(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, `"detector":"missing","action":"block","on_error":"pass"`, "enforce", toCallingProvider(t))
		if got := r.step("ok", "wipe"); got.status != http.StatusOK {
			t.Errorf("got %d %s", got.status, got.body)
		}
		r.awaitCounts(order.SessionReviews{Failed: 1, Unreviewed: 1})
	})
}

func TestSessionFilter_InShadowModeDelaysNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReviewRig(t, blockingReviewer, "shadow", toCallingProvider(t))
		r.gate.Lock()
		first, second := r.step("ok", "wipe"), r.step("ok", "wipe", "read")
		r.gate.Unlock()
		if first.status != http.StatusOK || second.status != http.StatusOK {
			t.Errorf("got %d and %d", first.status, second.status)
		}
		r.awaitCounts(order.SessionReviews{Passed: 1, Matched: 1})
	})
}
