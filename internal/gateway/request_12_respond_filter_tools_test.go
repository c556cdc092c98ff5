package gateway

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// talks is a stream of each API: a request for it, whose tools are TOOLS, and its events. In
// these, X stands for a text or a tool's name. more continues the arguments of a call.
var talks = map[string]struct{ path, request, function, text, call, more, end string }{
	"chat": {"/v1/chat/completions", `{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"x"}],"tools":[TOOLS]}`, `{"type":"function","function":{"name":"X"}}`,
		`data: {"id":"c","object":"chat.completion.chunk","choices":[{"index":0,"delta":{"content":"X \"name\" tool_calls"},"finish_reason":null}]}`,
		`data: {"id":"c","choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"id":"call_X","type":"function","function":{"name":"X","arguments":""}}]}}]}`,
		`data: {"id":"c","choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"arguments":"{}"}}]}}]}`, `data: [DONE]`},
	"responses": {"/v1/responses", `{"model":"sim-large","stream":true,"store":false,"input":"x","tools":[TOOLS]}`, `{"type":"function","name":"X"}`,
		`data: {"type":"response.output_text.delta","output_index":0,"content_index":0,"delta":"X"}`,
		`data: {"type":"response.output_item.added","output_index":1,"item":{"type":"function_call","call_id":"call_X","name":"X","arguments":""}}`,
		`data: {"type":"response.function_call_arguments.delta","output_index":1,"delta":"{}"}`, `data: {"type":"response.completed","response":{"id":"r","status":"completed"}}`},
	"messages": {"/v1/messages", `{"model":"sim-large","max_tokens":9,"stream":true,"messages":[{"role":"user","content":"x"}],"tools":[TOOLS]}`, `{"name":"X","input_schema":{"type":"object"}}`,
		"event: content_block_delta\n" + `data: {"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":"X"}}`,
		"event: content_block_start\n" + `data: {"type":"content_block_start","index":1,"content_block":{"type":"tool_use","id":"call_X","name":"X","input":{}}}`,
		"event: content_block_delta\n" + `data: {"type":"content_block_delta","index":1,"delta":{"type":"input_json_delta","partial_json":"{}"}}`, "event: message_stop\n" + `data: {"type":"message_stop"}`},
	"gemini": {"/v1beta/models/sim-large:streamGenerateContent?alt=sse", `{"contents":[{"role":"user","parts":[{"text":"x"}]}],"tools":[TOOLS]}`, `{"functionDeclarations":[{"name":"X"}]}`,
		`data: {"candidates":[{"content":{"parts":[{"text":"X"}],"role":"model"},"index":0}]}`,
		`data: {"candidates":[{"content":{"parts":[{"functionCall":{"name":"X","willContinue":true}}]}}]}`,
		`data: {"candidates":[{"content":{"parts":[{"functionCall":{"partialArgs":[{"jsonPath":"$.a","stringValue":"b"}]}}]}}]}`,
		`data: {"candidates":[{"content":{"parts":[{"text":""}]},"finishReason":"STOP"}]}`},
	"interactions": {"/v1beta/interactions", `{"model":"sim-large","stream":true,"store":false,"input":"x","tools":[TOOLS]}`, `{"type":"function","name":"X"}`,
		`data: {"index":1,"delta":{"text":"X","type":"text"},"event_type":"step.delta"}`,
		`data: {"index":2,"step":{"id":"call_X","type":"function_call","name":"X","arguments":{}},"event_type":"step.start"}`,
		`data: {"index":2,"delta":{"arguments":"{}","type":"arguments_delta"},"event_type":"step.delta"}`, `data: {"event_type":"interaction.completed","interaction":{"id":"","status":"completed"}}`},
}

// event returns an event of an API: a text, or a call of the tool that is named after "call ".
func event(api, what string) string {
	w := talks[api]
	form := w.text
	if name, ok := strings.CutPrefix(what, "call "); ok {
		form, what = w.call, name
	} else if what == "more" {
		form = w.more
	} else if what == "end" {
		form = w.end
	} else if strings.HasPrefix(what, "data:") {
		form = what
	}
	return strings.ReplaceAll(form, "X", what) + "\n\n"
}

// puppet is a provider that streams what it is told to say, until its caller leaves. Then it says
// that it has left.
func puppet(t *testing.T) (pr *provider, say chan string, left chan bool) {
	say, left = make(chan string), make(chan bool, 1)
	return newProvider(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for {
			select {
			case e := <-say:
				io.WriteString(w, e)
				w.(http.Flusher).Flush()
			case <-r.Context().Done():
				left <- true
				return
			}
		}
	}), say, left
}

// A tool that is switched off ends the answers that have called it. Others go on until they call
// it, and the caller does not get that call.
func TestAnAnswerGoesOnWithoutAToolThatIsSwitchedOff(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr, say, left := puppet(t)
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		const functions = "F(exec),F(read)"
		const ends = "ends"
		for _, c := range []struct {
			apis, tools, disable, before string
			then                         string // events that pass after the order, and the one that ends the answer; or ends
		}{
			{"", functions, `"tool:exec"`, "hello", "there; call read; more; call exec"},
			{"", functions, `"tool:exec"`, "hello; call read; more", "more; there; call exec"},
			{"", functions, `"tool:exec"`, "hello; call exec", ends},
			{"", functions, `"tool:exec"`, "hello; call exec; more; there", ends},
			{"", functions, `"shell"`, "hello", "there; call read; call bash"},
			{"", functions, `"function_tools"`, "hello", "there; call read"},
			{"", functions, `"function_tools"`, "hello; call read", ends},
			{"", functions, `"tools"`, "hello", "there; call exec"},
			{"", functions, `"streaming"`, "hello", ends},
			{"", functions, `"tool:exec","streaming"`, "hello", ends},
			{"chat", functions, `"tool:exec"`, "hello; call ex", `there; data: {"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{"name":"ec"}}]}}]}`},
			{"messages", `{"type":"memory_20250818","name":"memory"},F(read)`, `"tool:memory"`, "hello", "there; call read; call memory"},
			// The provider may run its own tools before their calls arrive.
			{"responses", `{"type":"web_search"},F(read)`, `"web_search"`, "hello", ends},
			{"responses", `{"type":"web_search"},F(read)`, `"tool:web_search"`, "hello", ends},
			{"responses", `{"type":"web_search"},F(read)`, `"tools"`, "hello", ends},
			{"responses", `{"type":"web_search"},F(read)`, `"tool:read"`, `data: {"type":"response.output_item.added","output_index":0,"item":{"type":"web_search_call","id":"ws"}}; hello`, "there; call read"},
			{"responses", `{"type":"mcp","server_label":"mail","server_url":"https://x.example"},F(read)`, `"tool:mail"`, "hello", ends},
			{"responses", `{"type":"made_up"},F(read)`, `"tool:made_up"`, "hello", ends},
			{"messages", `{"type":"web_search_20250305","name":"web_search"},F(read)`, `"tool:web_search_20250305"`, "hello", ends},
			{"messages", `{"type":"code_execution_20250825","name":"code_execution"},F(read)`, `"code_execution"`, "hello", ends},
			{"gemini", `{"codeExecution":{}},F(read)`, `"code_execution"`, "hello", ends},
			{"gemini", `{"googleSearch":{}},F(read)`, `"tool:google_search"`, "hello", ends},
			{"gemini", `{"googleSearch":{}},F(read)`, `"tool:read"`, "hello", "there; call read"},
			{"interactions", `{"type":"google_search"},F(read)`, `"web_search"`, "hello", ends},
			{"chat", `F(read)],"web_search_options":{},"x":[`, `"web_search"`, "hello", ends},
		} {
			for api, w := range talks {
				if c.apis != "" && c.apis != api {
					continue
				}
				name := fmt.Sprintf("%s offers %s, says %s, then %s off", api, c.tools, c.before, c.disable)
				tools := c.tools
				for _, f := range []string{"exec", "read"} {
					tools = strings.ReplaceAll(tools, "F("+f+")", strings.ReplaceAll(w.function, "X", f))
				}
				st := openLate(t, g, w.path, strings.Replace(w.request, "TOOLS", tools, 1))
				tell := func(events []string) {
					for _, what := range events {
						e := event(api, what)
						if say <- e; st().next(t) != e {
							t.Fatalf("%s: %q did not arrive", name, e)
						}
					}
				}
				tell(strings.Split(c.before, "; "))
				spared := c.then != ends
				text := `{"kind":"capability","params":{"disable":[` + c.disable + `]},"scope":{"models":["sim-large"]},"reason":"test"}`
				if live := must(g.newPreviewer().Preview([]byte(text))).LiveStreams; spared != (live == 0) {
					t.Errorf("%s: the preview says that %d would end", name, live)
				}
				id := p.apply(1, text)
				if spared {
					then := strings.Split(c.then, "; ")
					last := len(then) - 1
					tell(then[:last])
					say <- event(api, then[last])
				}
				rest := strings.Join(st().rest(t), "")
				if !strings.Contains(rest, id) || strings.Contains(rest, "the model tried to use a disabled tool") != spared || strings.Contains(rest, `"name":"`) {
					t.Errorf("%s: the rest is %s", name, rest)
				}
				if again := !strings.Contains(c.disable, "streaming") && !strings.Contains(c.disable, "tools\""); strings.Contains(rest, "You can send the same request again now.") != again {
					t.Errorf("%s: whether the same call would be served now: %s", name, rest)
				}
				if cut := p.cut(); spared != (cut == 0) {
					t.Errorf("%s: the gateway reports that it ended %d", name, cut)
				}
				<-left
				p.await("the end of the call", func() bool { return g.live.len() == 0 })
				p.lift(1, id)
			}
		}
	})
}

// openLate opens a stream whose provider has to be told to begin.
func openLate(t *testing.T, g *Gateway, path, body string) func() *stream {
	var st *stream
	opened := make(chan struct{})
	go func() { defer close(opened); st = openStream(t, g, path, body) }()
	return func() *stream { <-opened; return st }
}

// cut returns how many running calls were ended by the current revision, as gateways report.
func (p *plane) cut() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.acks {
		if a.Revision == p.state.Revision {
			n += a.Cut
		}
	}
	return n
}

// The order arrives after the stream has looked which ruleset is active, and before it comes to an
// event that it has read already.
func TestACallThatTheGatewayHasReadIsStillFiltered(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr, say, _ := puppet(t)
		asked, answer := make(chan bool), make(chan bool)
		detector := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if b, _ := io.ReadAll(r.Body); strings.Contains(string(b), "Wait.") {
				asked <- true
				<-answer
			}
			io.WriteString(w, `{"results":[{"category_scores":{"violence":0}}]}`)
		}))
		defer detector.Close()
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Detectors = []settings.Detector{{Name: "harm", Type: "moderation", URL: detector.URL + "/v1", Model: "m", Category: "violence", Timeout: time.Minute}}
		})
		p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"output","detector":"harm","action":"cut"}},"scope":{"all":true},"reason":"test"}`)
		st := openLate(t, g, talks["chat"].path, strings.Replace(talks["chat"].request, "TOOLS", strings.ReplaceAll(talks["chat"].function, "X", "exec"), 1))
		const text = `data: {"choices":[{"index":0,"delta":{"content":"X"}}]}` + "\n\n"
		say <- strings.Replace(text, "X", "Hello.", 1)
		st().next(t)
		say <- strings.Replace(text, "X", "Wait.", 1) + event("chat", "call exec")
		<-asked
		id := p.apply(1, `{"kind":"capability","params":{"disable":["tool:exec"]},"scope":{"models":["sim-large"]},"reason":"test"}`)
		if cut := p.cut(); cut != 0 {
			t.Errorf("the gateway reports that it ended %d", cut)
		}
		answer <- true
		if rest := strings.Join(st().rest(t), ""); !strings.Contains(rest, "Wait.") || strings.Contains(rest, `"name":"exec"`) || !strings.Contains(rest, id) {
			t.Errorf("the rest is %s", rest)
		}
	})
}

// Whatever an answer does while the order arrives: if it comes to its end after the tool was
// switched off, it has not called the tool.
func TestNoAnswerEndsWellWithAToolThatIsSwitchedOff(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		type talk struct {
			api, path, body string
			events          []string
		}
		var mu sync.Mutex
		scripts, off := map[string]talk{}, make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			mu.Lock()
			script, off := scripts[r.Header.Get("X-Script")], off
			mu.Unlock()
			w.Header().Set("Content-Type", "text/event-stream")
			for _, e := range script.events {
				io.WriteString(w, e)
				w.(http.Flusher).Flush()
				time.Sleep(time.Duration(rand.IntN(2)) * time.Millisecond) // Whole milliseconds let events coincide with the correction.
			}
			<-off
			io.WriteString(w, event(script.api, "end"))
		})
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		ended, went := 0, 0
		for round := range 12 {
			var all []talk
			for api, w := range talks {
				function := func(name string) string { return strings.ReplaceAll(w.function, "X", name) }
				body := strings.Replace(w.request, "TOOLS", function("exec")+","+function("read"), 1)
				for range 4 {
					s := talk{api: api, path: w.path, body: body}
					for range 40 {
						s.events = append(s.events, event(api, []string{"hello", "call read", "more", "there"}[rand.IntN(4)]))
					}
					if rand.IntN(4) > 0 {
						s.events[1+rand.IntN(39)] = event(api, "call exec")
					}
					all = append(all, s)
				}
			}
			mu.Lock()
			off = make(chan struct{})
			for i, s := range all {
				scripts[fmt.Sprint(i)] = s
			}
			mu.Unlock()
			var running sync.WaitGroup
			answers := make([]string, len(all))
			for i, s := range all {
				running.Go(func() {
					req := must(http.NewRequest("POST", "http://"+g.Addr()+s.path, strings.NewReader(s.body)))
					req.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + secret}, "X-Script": {fmt.Sprint(i)}}
					resp, err := bubble.Client(t).Do(req)
					if err != nil {
						t.Error(err)
						return
					}
					defer resp.Body.Close()
					b, _ := io.ReadAll(resp.Body)
					answers[i] = string(b)
				})
			}
			time.Sleep(time.Duration(5+rand.IntN(30)) * time.Millisecond)
			id := p.apply(1, `{"kind":"capability","params":{"disable":["tool:exec"]},"scope":{"models":["sim-large"]},"reason":"test"}`)
			close(off)
			running.Wait()
			for i, s := range all {
				whole := strings.HasSuffix(answers[i], event(s.api, "end"))
				calls := strings.Contains(strings.Join(s.events, ""), `"name":"exec"`)
				switch {
				case whole && strings.Contains(answers[i], `"name":"exec"`), !whole && !strings.Contains(answers[i], id):
					t.Errorf("round %d, %s: %s", round, s.api, answers[i])
				case whole == calls:
					t.Errorf("round %d, %s: called %v, and came to its end %v: %s", round, s.api, calls, whole, answers[i])
				case whole:
					went++
				default:
					ended++
				}
			}
			p.lift(1, id)
		}
		if ended == 0 || went == 0 {
			t.Errorf("%d ended and %d went on: the test shows nothing", ended, went)
		}
	})
}
