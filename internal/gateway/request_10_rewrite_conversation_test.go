package gateway

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/internal/wire/conversation"
)

// twoProviders has sim-large, its fallback sim-small and its version sim-large-0 in three accounts of the simulator, so
// that none can read the others' state.
type twoProviders struct {
	*plane
	sim       *sim.Sim
	g         *Gateway
	configure func(*Config)
	isDown    atomic.Bool // sim-large answers with 503
}

func startTwoProviders(t *testing.T, api string) *twoProviders {
	p := &twoProviders{plane: newPlane(t), sim: startSim(t)}
	first := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.isDown.Load() {
			http.Error(w, `{"error":{"message":"the first provider is down"}}`, http.StatusServiceUnavailable)
			return
		}
		p.sim.Handler().ServeHTTP(w, r)
	}))
	t.Cleanup(first.Close)
	p.configure = func(c *Config) {
		c.PseudonymKey = strings.Repeat("k", 32) // The gateways open each other's sealed IDs.
		c.Upstreams = []settings.Upstream{{Name: "first", Wire: api, BaseURL: first.URL, Key: "first"},
			{Name: "second", Wire: api, BaseURL: p.sim.URL(), Key: "second"}, {Name: "third", Wire: api, BaseURL: p.sim.URL(), Key: "third"}}
		c.Models[0].Upstream = "first"
		c.Models[0].OnFailing = "fallback"
		c.Models[0].Versions = []settings.Version{{Version: "sim-large-0", Upstream: "third"}}
		c.Models[1].Upstream = "second"
		if api != "all" { // A cloud's IDs name the maker, whose format the body has.
			for i := range c.Upstreams {
				if api == "vertex" {
					c.Upstreams[i].Project = "p"
					c.Upstreams[i].Location = "global"
				}
			}
			maker := map[string]string{"bedrock": "anthropic."}[api]
			c.Models[0].UpstreamModel = maker + "claude-large"
			c.Models[0].Versions[0].UpstreamModel = maker + "claude-large-0"
			c.Models[1].UpstreamModel = maker + "claude-small"
		}
	}
	p.g = p.start(p.sim, p.configure)
	return p
}

// addGateway starts a gateway that has seen no earlier turn.
func (p *twoProviders) addGateway() *Gateway {
	return p.start(p.sim, func(c *Config) {
		p.configure(c)
		c.Name = fmt.Sprint("other-", len(p.gateways))
	})
}

const outage = "an outage"

// begin applies a correction or starts an outage, and returns the function that ends it.
func (p *twoProviders) begin(change string) (end func()) {
	if change == outage {
		p.isDown.Store(true)
		return func() { p.isDown.Store(false) }
	}
	id := p.apply(len(p.gateways), change)
	return func() { p.lift(len(p.gateways), id) }
}

func (p *twoProviders) lastBody() string {
	all := received(p.t, p.sim)
	return all[len(all)-1].Body
}

// signedAPI says how a client of one API writes a conversation. The model's turn has a place for its signature.
type signedAPI struct{ name, path, body, user, model string }

const (
	claudeOptions = `"max_tokens":99,"thinking":{"type":"adaptive"},"system":"Help.","tools":[{"name":"read","input_schema":{}},{"name":"mail","input_schema":{}}],"messages":[%s]}`
	claudeUser    = `{"role":"user","content":"go on"}`
	claudeTurn    = `{"role":"assistant","content":[{"type":"thinking","thinking":"","signature":"%s"},{"type":"text","text":"ok"}]}`
)

var (
	signedMessages = signedAPI{"messages", "/v1/messages", `{"model":"sim-large",` + claudeOptions, claudeUser, claudeTurn}
	signedItems    = signedAPI{"responses", "/v1/responses", `{"model":"sim-large","store":false,"include":["reasoning.encrypted_content"],"input":[%s]}`,
		claudeUser, `{"type":"reasoning","id":"rs_1","summary":[],"encrypted_content":"%s"},{"role":"assistant","content":"ok"}`}
	signedAPIs = []signedAPI{signedMessages, signedItems,
		{"streamed messages", "/v1/messages", `{"model":"sim-large","stream":true,` + claudeOptions, claudeUser, claudeTurn},
		{"Vertex AI", "/v1/projects/p/locations/global/publishers/anthropic/models/sim-large:rawPredict", `{"anthropic_version":"v",` + claudeOptions, claudeUser, claudeTurn},
		{"InvokeModel", "/model/sim-large/invoke", `{"anthropic_version":"v",` + claudeOptions, claudeUser, claudeTurn},
		{"Converse", "/model/sim-large/converse-stream", `{"additionalModelRequestFields":{"thinking":{"type":"adaptive"}},"messages":[%s]}`,
			`{"role":"user","content":[{"text":"go on"}]}`, `{"role":"assistant","content":[{"reasoningContent":{"reasoningText":{"text":"","signature":"%s"}}},{"text":"ok"}]}`},
		{"Gemini", "/v1beta/models/sim-large:generateContent", `{"generationConfig":{"thinkingConfig":{"includeThoughts":true}},"contents":[%s]}`,
			`{"role":"user","parts":[{"text":"sim: tool=read"}]}`, `{"role":"model","parts":[{"functionCall":{"name":"read","args":{}},"thoughtSignature":"%s"}]}`},
	}
	simSignature = regexp.MustCompile(`sim0[0-9a-f]{16}([0-9a-f]{16})?"`)
)

// dialog is a client that sends back what it has received.
type dialog struct {
	signedAPI
	t          *testing.T
	turns      string
	signatures []string
}

func (d *dialog) next() string { return fmt.Sprintf(d.body, d.turns+d.user) }

// speak takes a turn, which must be served.
func (d *dialog) speak(g *Gateway, when string) answer {
	d.t.Helper()
	a := send(d.t, g, d.path, d.next())
	signature := strings.TrimSuffix(simSignature.FindString(a.body), `"`)
	if a.status != http.StatusOK || signature == "" {
		d.t.Fatalf("%s %s: %d %s", d.name, when, a.status, a.body)
	}
	d.signatures = append(d.signatures, signature)
	d.turns += d.user + "," + fmt.Sprintf(d.model, signature) + ","
	return a
}

func TestConversation_SurvivesEachCorrectionAndItsEnd(t *testing.T) {
	t.Parallel()
	redact := strings.Replace(phraseFilter("input", "redact"), "forbidden phrase", "go on", 1)
	for _, api := range signedAPIs {
		t.Run(api.name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				cloud := map[string]string{"Vertex AI": "vertex", "Converse": "bedrock", "InvokeModel": "bedrock"}[api.name]
				p := startTwoProviders(t, cmp.Or(cloud, "all"))
				other := p.addGateway()
				for _, change := range []string{instructLarge, disableMail, redact, pinToVersionZero, stopToFallback, outage} {
					begunBefore, begunUnder := &dialog{signedAPI: api, t: t}, &dialog{signedAPI: api, t: t}
					begunBefore.speak(p.g, "before "+change)
					end := p.begin(change)
					for _, d := range []*dialog{begunBefore, begunUnder} {
						d.speak(p.g, "under "+change)
						sent := p.lastBody()
						if change == instructLarge && strings.Count(sent, "Be candid.") != 1 || change == disableMail && strings.Contains(sent, "mail") ||
							change == redact && strings.Contains(sent, "go on") {
							t.Errorf("under %s, the provider got %s", change, sent)
						}
					}
					end()
					for _, d := range []*dialog{begunBefore, begunUnder} {
						if a := d.speak(other, "after "+change); a.header.Get("Andon-Fallback-From") != "" {
							t.Errorf("after %s, the fallback still serves the conversation", change)
						}
					}
				}
			})
		})
	}
}

func TestConversation_LaterTurnsKeepNewReasoningAndCountOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startTwoProviders(t, "all")
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":3,"window":"1h"},"scope":{"all":true},"reason":"r"}`)
		d := &dialog{signedAPI: signedMessages, t: t}
		d.speak(p.g, "at first")
		p.apply(1, instructLarge)
		d.speak(p.g, "under the instruction")
		d.speak(p.g, "again")
		if n := len(received(t, p.sim)); n != 4 {
			t.Errorf("three turns took %d requests, want one more", n)
		}
		if sent := p.lastBody(); strings.Contains(sent, d.signatures[0]) || !strings.Contains(sent, d.signatures[1]) {
			t.Errorf("the third turn was sent as %s", sent)
		}
		if a := send(t, p.g, d.path, d.next()); a.status != http.StatusTooManyRequests {
			t.Errorf("the fourth turn got %d", a.status)
		}
	})
}

func TestConversation_AResendIsChargedOnce(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			c.Models[0].Price = settings.Price{InputPerM: "2", OutputPerM: "10"}
		})
		id := p.apply(1, spendLimit)
		a := send(t, g, signedMessages.path, fmt.Sprintf(signedMessages.body, claudeUser+","+fmt.Sprintf(claudeTurn, "foreign")+","+claudeUser))
		if !strings.Contains(a.body, `"input_tokens":11,`) || !strings.Contains(a.body, `"output_tokens":16,`) || len(received(t, s)) != 2 {
			t.Fatalf("got %d %s", a.status, a.body)
		}
		const millionths = 11*2 + 16*10
		p.await("the charge for one attempt", func() bool {
			var spent int64
			for _, u := range g.limits.Used(g.limits.Now(g.clock.Mono()), func(rule string) bool { return rule == id }, 1) {
				spent += u.Used
			}
			return spent == millionths
		})
	})
}

func TestConversation_ClientThatWantsTheErrorGetsIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startTwoProviders(t, "all")
		d := &dialog{signedAPI: signedMessages, t: t}
		d.speak(p.g, "at first")
		p.apply(1, instructLarge)
		strict := strings.Replace(d.next(), `"adaptive"`, `"adaptive","block_binding":{"prefix_mismatch_behavior":"error"}`, 1)
		for range 2 { // The second time, the gateway remembers a repair.
			if a := send(t, p.g, d.path, strict); a.status != http.StatusBadRequest || !strings.Contains(a.body, "different conversation") {
				t.Errorf("got %d %s", a.status, a.body)
			}
			send(t, p.g, d.path, d.next())
		}
	})
}

func TestConversation_ObserveModeRepairsNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		g := newPlane(t).start(s, func(c *Config) { c.Mode = settings.Observe })
		a := send(t, g, signedItems.path, fmt.Sprintf(signedItems.body, fmt.Sprintf(signedItems.model, "foreign")))
		if !strings.Contains(a.body, "invalid_encrypted_content") || len(received(t, s)) != 1 {
			t.Errorf("got %d %s", a.status, a.body)
		}
	})
}

func TestConversation_ResendsOnceAndNotPastAStop(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var m *memoryGateway
		arrived, stopped := make(chan struct{}), make(chan struct{})
		m = startInMemory(t, upstream.HTTP{}.Capabilities(), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if m.transport.sent.Load() == 3 {
				close(arrived)
				<-stopped
			}
			http.Error(w, `{"error":{"message":"Invalid signature"}}`, http.StatusBadRequest)
		}))
		body := func(signature string) string {
			return fmt.Sprintf(signedMessages.body, claudeUser+","+fmt.Sprintf(claudeTurn, signature)+","+claudeUser)
		}
		m.expect(send(t, m.listener, "/v1/messages", body("a")), http.StatusBadRequest, 2)

		answered := make(chan answer)
		go func() { answered <- send(t, m.listener, "/v1/messages", body("b")) }()
		<-arrived
		m.apply(1, strings.Replace(stopEverything, "L3", "L2", 1)) // It lets running requests finish.
		close(stopped)
		m.expect(<-answered, http.StatusServiceUnavailable, 3)
	})
}

func TestConversation_RejectionInsideAStream(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var m *memoryGateway
		m = startInMemory(t, upstream.HTTP{}.Capabilities(), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			event := `{"type":"response.completed","response":{"id":"resp_2"}}`
			if m.transport.sent.Load() == 1 {
				event = `{"type":"error","error":{"code":"invalid_encrypted_content"}}`
			}
			fmt.Fprintf(w, "data: %s\n\n", event)
		}))
		a := send(t, m.listener, signedItems.path, fmt.Sprintf(signedItems.body, fmt.Sprintf(signedItems.model, "foreign")))
		if m.expect(a, http.StatusOK, 2); strings.Contains(a.body, "error") {
			t.Errorf("the caller got %s", a.body)
		}
	})
}

func TestConversation_WithoutResend(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		can := upstream.HTTP{}.Capabilities()
		can.Resend = false
		m := startInMemory(t, can, nil)
		d := &dialog{signedAPI: signedMessages, t: t}
		d.speak(m.listener, "at first")
		id := m.apply(1, instructLarge)
		d.speak(m.listener, "under the instruction")
		m.lift(1, id)
		d.speak(m.listener, "after it")

		foreign := &dialog{signedAPI: signedItems, t: t, turns: claudeUser + "," + fmt.Sprintf(signedItems.model, "foreign") + ","}
		a := send(t, m.listener, foreign.path, foreign.next())
		if m.expect(a, http.StatusServiceUnavailable, 4); a.header.Get("X-Should-Retry") != "true" {
			t.Errorf("the client is not told to retry: %v", a.header)
		}
		foreign.speak(m.listener, "in the retry")
	})
}

func TestEnvoy_AsksToDropStaleThinking(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startForEnvoy(t, nil)
		body := fmt.Sprintf(signedMessages.body, claudeUser+","+fmt.Sprintf(claudeTurn, "s")+","+claudeUser)
		if a := askAsEnvoy(t, g, "/v1/messages", body).Expect("request_body"); a.Body != "" || a.Set["anthropic-beta"] != "" {
			t.Errorf("without a correction, the request became %+v", a)
		}
		p.apply(1, instructLarge)
		if a := askAsEnvoy(t, g, "/v1/messages", body).Expect("request_body"); !strings.Contains(a.Body, "drop_block") || a.Set["anthropic-beta"] != conversation.BindingBeta {
			t.Errorf("under an instruction, the request became %+v", a)
		}
	})
}

// storedAPIs are the APIs that continue a response by its ID.
var storedAPIs = map[string]string{"/v1/responses": "previous_response_id", "/v1beta/interactions": "previous_interaction_id"}

// continueStored sends a turn that continues a response, unless previous is empty, and returns the new ID too.
func continueStored(t *testing.T, g *Gateway, path, previous string) (answer, string) {
	t.Helper()
	if previous != "" {
		previous = fmt.Sprintf(",%q:%q", storedAPIs[path], previous)
	}
	a := send(t, g, path, `{"model":"sim-large","input":"hello"`+previous+`}`)
	var response struct{ ID string }
	json.Unmarshal([]byte(a.body), &response)
	return a, response.ID
}

func TestHolder_GetsItsConversationBack(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startTwoProviders(t, "all")
		other := p.addGateway()
		for path := range storedAPIs {
			for change, holder := range map[string]string{stopToFallback: "sim-small", pinToVersionZero: "sim-large-0"} {
				id := p.apply(2, change)
				_, previous := continueStored(t, p.g, path, "")
				p.lift(2, id)
				id = p.apply(2, instructLarge)
				before := len(received(t, p.sim))
				for _, g := range []*Gateway{p.g, other} {
					a, _ := continueStored(t, g, path, previous)
					if sent := p.lastBody(); a.status != http.StatusOK || !strings.Contains(sent, `"`+holder+`"`) || !strings.Contains(sent, "Be candid.") {
						t.Errorf("%s after %s: %d %s, sent as %s", path, change, a.status, a.body, sent)
					}
					if n := len(received(t, p.sim)) - before; g == p.g && n != 1 {
						t.Errorf("%s after %s: the gateway that knows the response needed %d requests", path, change, n)
					}
				}
				p.lift(2, id)
			}
		}
	})
}

func TestHolder_DuringAnOutage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startTwoProviders(t, "all")
		other := p.addGateway()
		_, ofFirst := continueStored(t, p.g, "/v1/responses", "")
		p.isDown.Store(true)
		_, ofFallback := continueStored(t, p.g, "/v1/responses", "")
		for _, g := range []*Gateway{p.g, other} {
			if a, _ := continueStored(t, g, "/v1/responses", ofFallback); a.status != http.StatusOK {
				t.Errorf("the fallback's conversation got %d %s", a.status, a.body)
			}
			if a, _ := continueStored(t, g, "/v1/responses", ofFirst); !strings.Contains(a.body, "the first provider is down") {
				t.Errorf("the first provider's conversation got %d %s", a.status, a.body)
			}
		}
	})
}

func TestHolder_CorrectionsComeFirst(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const path = "/v1/responses"
		p := startTwoProviders(t, "all")
		other := p.addGateway()
		_, ofFirst := continueStored(t, p.g, path, "")
		expectRefusal := func(previous, id string) {
			t.Helper()
			if a, _ := continueStored(t, p.g, path, previous); a.status == http.StatusOK || !strings.Contains(a.body, id) {
				t.Errorf("want the error of %s, got %d %s", id, a.status, a.body)
			}
		}
		id := p.apply(2, pinToVersionZero)
		expectRefusal(ofFirst, id)
		p.lift(2, id)

		id = p.apply(2, stopToFallback)
		expectRefusal(ofFirst, id)
		_, ofFallback := continueStored(t, p.g, path, "")
		p.lift(2, id)

		id = p.apply(2, `{"kind":"access","params":{"mode":"block"},"scope":{"models":["sim-large"]},"reason":"r"}`)
		expectRefusal(ofFallback, id)
		p.lift(2, id)

		id = p.apply(2, stopSmall)
		before := len(received(t, p.sim))
		expectRefusal(ofFallback, id)
		if a, _ := continueStored(t, other, path, ofFallback); !strings.Contains(a.body, id) {
			t.Errorf("a gateway that has not seen the response answered %d %s", a.status, a.body)
		}
		for _, request := range received(t, p.sim)[before:] {
			if strings.Contains(request.Body, "sim-small") {
				t.Errorf("the stopped model got %s", request.Body)
			}
		}
	})
}

func TestHolder_ACompactionIsNeverDropped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := startTwoProviders(t, "all")
		compacted := signedItems
		compacted.model = `{"type":"compaction","encrypted_content":"%s"}`
		ofFirst, ofFallback := &dialog{signedAPI: compacted, t: t}, &dialog{signedAPI: compacted, t: t}
		ofFirst.speak(p.g, "at first")
		p.isDown.Store(true)
		if a := send(t, p.g, compacted.path, ofFirst.next()); !strings.Contains(a.body, "the first provider is down") {
			t.Errorf("the caller got %d %s", a.status, a.body)
		}
		ofFallback.speak(p.g, "in the outage")
		p.isDown.Store(false)
		if a := ofFallback.speak(p.g, "after it"); a.header.Get("Andon-Model") != "sim-small" || !strings.Contains(p.lastBody(), ofFallback.signatures[0]) {
			t.Errorf("the fallback's compaction was sent as %s", p.lastBody())
		}

		before := len(received(t, p.sim))
		unknown := strings.ReplaceAll(ofFallback.next(), "sim0", "sim1") // Nobody has made these signatures.
		if a := send(t, p.g, compacted.path, unknown); !strings.Contains(a.body, "invalid_encrypted_content") {
			t.Errorf("a compaction that nobody can read got %d %s", a.status, a.body)
		}
		for _, request := range received(t, p.sim)[before:] {
			if strings.Contains(request.Body, "in the outage") && !strings.Contains(request.Body, `"sim-large"`) {
				t.Errorf("another provider got the prompt: %s", request.Body)
			}
		}
	})
}
