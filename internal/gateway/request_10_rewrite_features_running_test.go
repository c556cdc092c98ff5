package gateway

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// offering is a body for each API that offers two tools, and the rest of it when one of them
// is removed.
var offering = map[string]string{
	"chat":      `"tools":[{"type":"function","function":{"name":"exec"}},{"type":"function","function":{"name":"read"}}]`,
	"responses": `"tools":[{"type":"function","name":"exec"},{"type":"function","name":"read"}]`,
	"messages":  `"tools":[{"name":"exec","input_schema":{"type":"object"}},{"name":"read","input_schema":{"type":"object"}}]`,
	"gemini":    `"tools":[{"functionDeclarations":[{"name":"exec"},{"name":"read"}]}]`,
}

func withTools(wire, body string) string {
	return strings.TrimSuffix(body, "}") + "," + offering[wire] + "}"
}

// A stream whose request was changed continues under later orders that require the same
// changes, and ends if one requires more.
func TestChangedStreamsGoOnUnderLaterOrders(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		off := p.apply(1, `{"kind":"capability","params":{"disable":["tool:exec","stored_conversations"]},"scope":{"orgs":["acme"]},"reason":"test"}`)
		var all []*stream
		for _, c := range streamed {
			st := openStream(t, g, c.path, withTools(c.wire, c.body))
			if st.resp.StatusCode != 200 || st.resp.Header.Get("Andon-Corrections") != off {
				t.Fatalf("%s: %d %v", c.wire, st.resp.StatusCode, st.resp.Header)
			}
			st.next(t)
			all = append(all, st)
		}
		p.issue(order.Order{PutKeys: []order.Key{{ID: "k-other", Hash: strings.Repeat("ab", 32), Org: "globex"}}}) // another customer gets a key
		p.enforced(1)
		p.apply(1, `{"kind":"capability","params":{"disable":["tool:exec"]},"scope":{"all":true},"reason":"the same for everybody"}`)
		p.lift(1, off)
		for i, st := range all {
			st.next(t)
			if st.err != nil {
				t.Errorf("%s: %v", streamed[i].wire, st.err)
			}
		}
		active(t, s, len(streamed))
		p.apply(1, `{"kind":"capability","params":{"disable":["tool:read"]},"scope":{"orgs":["acme"]},"reason":"now the other one"}`)
		for _, st := range all {
			st.next(t) // they have not called it
		}
		id := p.apply(1, `{"kind":"capability","params":{"disable":["streaming"]},"scope":{"orgs":["acme"]},"reason":"not a tool"}`)
		for i, st := range all {
			events := st.rest(t)
			if len(events) == 0 || !strings.Contains(events[len(events)-1], id) {
				t.Errorf("%s: it was not ended by %s: %v", streamed[i].wire, id, events)
			}
		}
		active(t, s, 0)
	})
}

// A call without streaming is sent to its provider only once, whatever is ordered meanwhile.
func TestChangedCallsAreSentOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var calls atomic.Int32
		begun, goOn := make(chan struct{}, 8), make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			calls.Add(1)
			begun <- struct{}{}
			select {
			case <-goOn:
			case <-time.After(20 * time.Second):
			}
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, "{}")
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		p.apply(1, `{"kind":"capability","params":{"disable":["tool:exec","parallel_tool_calls"]},"scope":{"models":["sim-large"]},"reason":"test"}`)
		got := make(chan answer, 1)
		go func() {
			got <- send(t, g, "/v1/chat/completions", withTools("chat", `{"model":"sim-large","messages":[{"role":"user","content":"x"}]}`))
		}()
		<-begun
		p.apply(1, `{"kind":"capability","params":{"disable":["web_search"]},"scope":{"orgs":["globex"]},"reason":"something else"}`)
		close(goOn)
		if a := <-got; a.status != 200 || calls.Load() != 1 {
			t.Errorf("%d %s; the provider was asked %d times", a.status, a.body, calls.Load())
		}
		if _, body := pr.last(); strings.Contains(body, "exec") || !strings.Contains(body, "read") {
			t.Errorf("the provider got %s", body)
		}
	})
}

// If a request is refused because nothing would remain of it, the refusal says so.
func TestRefusalsSayWhyNothingIsTakenOut(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"capability","params":{"disable":["web_search","tool:exec","tool:read"]},"scope":{"all":true},"reason":"test"}`)
		for _, c := range []struct{ path, body, says string }{
			{"/v1/messages", `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"x"}],"tools":[{"type":"web_search_20250305","name":"web_search"}]}`, "offers no other tool"},
			{"/v1beta/models/sim-large:generateContent", `{"contents":[{"role":"user","parts":[{"text":"x"}]}],"tools":[{"googleSearch":{}}]}`, "offers no other tool"},
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"x"}],"web_search_options":{}}`, "offers no other tool"},
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"x"}],"plugins":[{"id":"web"}]}`, "offers no other tool"},
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"x"}],"search_parameters":{"mode":"on"}}`, "offers no other tool"},
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"x"}],"enable_search":true}`, "offers no other tool"},
			{"/v1/chat/completions", withTools("chat", `{"model":"sim-large","messages":[{"role":"user","content":"x"}]}`), "offers no other tool"}, // both tools are removed
			{"/v1/responses", `{"model":"sim-large","input":"x","tools":[{"type":"function","name":"exec"},{"type":"function","name":"plan"}],"tool_choice":{"type":"function","name":"exec"}}`, "requires the model to call a disabled tool"},
		} {
			if a := send(t, g, c.path, c.body); a.status != 422 || !strings.Contains(a.body, c.says) || !strings.Contains(a.body, "temporarily disabled") {
				t.Errorf("%s: %d %s", c.path, a.status, a.body)
			}
		}
	})
}

// A realtime session gets the allowed ones of the tools that it asks for.
func TestRealtimeSessionsGetTheOtherTools(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		id := p.apply(1, `{"kind":"capability","params":{"disable":["shell"]},"scope":{"models":["sim-large"]},"reason":"test"}`)
		const tools = `{"type":"session.update","session":{"type":"realtime","output_modalities":["text"],"tools":[{"type":"function","name":"bash","parameters":{}},{"type":"function","name":"weather","parameters":{}}]}}`
		c := openRealtime(t, g, "?model=sim-large", nil)
		c.send(tools)
		if e := c.want("session.updated"); strings.Contains(e, "bash") || !strings.Contains(e, "weather") {
			t.Errorf("%s", e)
		}
		c.refused(strings.Replace(tools, `,{"type":"function","name":"weather","parameters":{}}`, "", 1), id, "offers no other tool")
		p.issue(order.Order{PutKeys: []order.Key{{ID: "k-other", Hash: strings.Repeat("ab", 32), Org: "globex"}}})
		p.enforced(1)
		c.send(says("hello"), respond)
		if text := c.text(); text == "" {
			t.Error("the session does not go on")
		}
	})
}

// A background job at a provider is judged like a running call after its caller has
// disconnected.
func TestChangedWorksGoOnUnderLaterOrders(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, pass)
		p.apply(1, `{"kind":"capability","params":{"disable":["tool:exec"]},"scope":{"models":["sim-large"]},"reason":"test"}`)
		id := idOf(t, send(t, g, "/v1/responses", withTools("responses", `{"model":"sim-large","background":true,"input":"`+slow+`"}`)))
		p.apply(1, `{"kind":"capability","params":{"disable":["tool:exec"]},"scope":{"all":true},"reason":"the same for everybody"}`)
		p.await("works that were judged by that", func() bool { return p.worksOf(order.WorksAsk{}).Revision >= p.state.Revision })
		p.awaitWork(id, func(w *order.Work) bool {
			if w.Stop != "" {
				t.Errorf("it is ended: %+v", w)
			}
			return true
		})
		p.apply(1, `{"kind":"capability","params":{"disable":["tool:read"]},"scope":{"models":["sim-large"]},"reason":"now the other one"}`)
		p.awaitWork(id, stopped(order.StopCancelled))
	})
}
