package gateway

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/budget"
	envoy "andon/internal/gateway/extproc/extproctest"
	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/settings"
	"andon/internal/lib/memlimit"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/wire/hook"
	"andon/order"
)

// bulkyText is too large for the budget's reserve.
var bulkyText = strings.Repeat("word ", 300_000)

var (
	bulkyResponse = `{"choices":[{"index":0,"message":{"role":"assistant","content":"` + bulkyText + `"},"finish_reason":"stop"}]}`
	bulkyEvent    = `data: {"choices":[{"index":0,"delta":{"content":"` + bulkyText + `"}}]}` + "\n\n"
)

// occupyBudget lets other callers take all free bytes, until release is called.
func occupyBudget(g *Gateway, leavesReserve bool) (release func()) {
	var claims []budget.Claim
	for size := 1 << 30; size > 0 && (size > 1<<20 || !leavesReserve); {
		claim := g.budget.Open("caller " + strconv.Itoa(len(claims)))
		if claim.TryGrow(size) {
			claims = append(claims, claim)
		} else {
			size /= 2
		}
	}
	for size := 1 << 20; size > 0; size /= 2 {
		claims[0].TryGrow(size)
	}
	return func() {
		for i := range claims {
			claims[i].Release()
		}
	}
}

// expectFreeBudget fails the test unless all claims are released within a second.
func expectFreeBudget(t *testing.T, g *Gateway) {
	t.Helper()
	time.Sleep(time.Second)
	if used := g.budget.Stats().Used; used != 0 {
		t.Errorf("%d bytes of the budget are still in use", used)
	}
}

// expectNoRoom fails the test unless a response is the retryable error of an overload.
func expectNoRoom(t *testing.T, a answer) {
	t.Helper()
	if a.status != 503 || a.header.Get("Retry-After") == "" || a.header.Get("X-Should-Retry") != "true" || !strings.Contains(a.body, noRoom.code) {
		t.Errorf("want an overload, got %d %v %.300s", a.status, a.header, a.body)
	}
}

// startWithResponse starts a gateway whose provider sends these parts, a second apart.
func startWithResponse(t *testing.T, parts ...string) (*plane, *Gateway) {
	provider := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/json")
		if strings.HasPrefix(parts[0], "data:") {
			w.Header().Set("Content-Type", "text/event-stream")
		}
		for i, part := range parts {
			if i > 0 {
				time.Sleep(time.Second)
			}
			io.WriteString(w, part)
			w.(http.Flusher).Flush()
		}
	}))
	testx.Cleanup(t, provider.Close)
	p := newPlane(t)
	return p, p.start(startSim(t), func(c *Config) {
		c.Upstreams[0].BaseURL = provider.URL
		c.MaxBody = 1 << 20
		c.MaxBuffered = 64 << 20
	})
}

func TestBuffers_LargeResponseNeverPassesAFilterUnread(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startWithResponse(t, bulkyResponse)
		expectServed := func() {
			t.Helper()
			if a := send(t, g, chatPath, chat("sim-large", "hi")); a.body != bulkyResponse {
				t.Errorf("got %d %.300s", a.status, a.body)
			}
		}
		release := occupyBudget(g, true)
		expectServed()
		p.apply(1, phraseFilter("output", "cut"))
		refused := send(t, g, chatPath, chat("sim-large", "hi"))
		expectNoRoom(t, refused)
		time.AfterFunc(budget.MaxWait/2, release)
		expectServed()
		expectFreeBudget(t, g)
		if got := g.recorder.Request(refused.header.Get("Andon-Request-Id")); got.Outcome != order.ActionCut || got.Code != noRoom.code {
			t.Errorf("the record must not blame the provider: %+v", got)
		}
	})
}

func TestBuffers_OnlyALargeEventEndsAStream(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startWithResponse(t, envoyEvent, envoyEvent, bulkyEvent, envoyEvent, envoyEvent)
		request := chat("sim-large", "hi", `,"stream":true`)
		s := openStream(t, g, chatPath, request)
		s.next(t)
		release := occupyBudget(g, false)
		if rest := s.rest(t); len(rest) < 2 || rest[0] != envoyEvent || !strings.Contains(rest[1], noRoom.code) {
			t.Errorf("the stream ends with %.300q", rest)
		}
		release()

		s = openStream(t, g, chatPath, request)
		if got := s.next(t) + s.next(t) + s.next(t); !strings.HasSuffix(got, bulkyEvent) {
			t.Errorf("got %.500s", got)
		}
		expectFreeBudget(t, g) // The stream is still open.
		s.rest(t)
	})
}

func TestBuffers_EventsThatAFilterHoldsBackCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const call = `data: {"choices":[{"index":0,"delta":{"tool_calls":[{"index":0,"function":{%s}}]}}]}` + "\n\n"
		p, g := startWithResponse(t, fmt.Sprintf(call, `"name":"run"`)+strings.Repeat(fmt.Sprintf(call, `"arguments":" "`), 15_000))
		p.apply(1, holdDrops)
		release := occupyBudget(g, true)
		expectNoRoom(t, send(t, g, chatPath, chat("sim-large", "hi", `,"stream":true`)))
		release()
		expectFreeBudget(t, g)
	})
}

// claimFromHolder fills the budget, and then expects room for a large request of a caller who holds nothing.
func claimFromHolder(t *testing.T, g *Gateway) {
	t.Helper()
	defer occupyBudget(g, true)()
	claim := g.budget.Open("globex")
	defer claim.Release()
	if !claim.Grow(t.Context(), 1<<20+1) {
		t.Errorf("the other caller got no room: %+v", g.budget.Stats())
	}
}

func TestBuffers_HeldRequestGivesWayToAnotherCaller(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, provider := newPlane(t), startSim(t)
		g := p.start(provider, nil)
		p.apply(1, phraseFilter("input", "hold"))
		held := make(chan answer, 1)
		go func() { held <- send(t, g, chatPath, chat("sim-large", "a forbidden phrase "+bulkyText)) }()
		time.Sleep(10 * time.Second)
		if len(held) > 0 {
			t.Fatalf("the hold has ended without need: %+v", <-held)
		}
		claimFromHolder(t, g)
		expectNoRoom(t, <-held)
		if len(received(t, provider)) > 0 {
			t.Error("the provider got the held request")
		}
		expectFreeBudget(t, g)
	})
}

func TestBuffers_ClientThatDoesNotReadGivesWay(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startWithResponse(t, strings.Replace(bulkyEvent, "word", strings.Repeat(bulkyText, 6), 1))
		req := must(http.NewRequest("POST", "http://"+g.Addr()+chatPath, strings.NewReader(chat("sim-large", "hi", `,"stream":true`))))
		req.Header.Set("Authorization", "Bearer "+secret)
		resp := must(bubble.Client(t).Do(req))
		defer resp.Body.Close()
		time.Sleep(5 * time.Second)
		claimFromHolder(t, g)
		if _, err := io.Copy(io.Discard, resp.Body); err == nil {
			t.Error("the response looks complete")
		}
		expectFreeBudget(t, g)
	})
}

func TestBuffers_RealtimeSessionOutlivesARefusedEvent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		g := newPlane(t).start(startSim(t), nil)
		session := openRealtime(t, g, "?model=sim-large", nil)
		release := occupyBudget(g, true)
		session.send(says(bulkyText))
		if got := session.want("error"); !strings.Contains(got, noRoom.code) {
			t.Errorf("got %.300s", got)
		}
		release()
		session.send(says(bulkyText[:200_000]), `{"type":"response.create"}`)
		if session.text() == "" {
			t.Error("the session gave no response")
		}
		expectFreeBudget(t, g)
	})
}

func TestBuffers_ChecksGetTheirUsualRefusal(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		agents, frames, litellm := startHooked(t, nil), startFrameGateway(t, nil), startGuardrail(t, nil)
		prompt := promptCheck(hook.ClaudeCode, "s", bulkyText)
		release := occupyBudget(agents.g, true)
		if got := agents.ask(hook.ClaudeCode, prompt); got.Decision != "block" || !strings.Contains(got.Reason, overloaded().Detail) {
			t.Errorf("got %s", got.Encode())
		}
		agents.expect("", hook.ClaudeCode, promptCheck(hook.ClaudeCode, "s", "hello"))
		release()
		agents.expect("", hook.ClaudeCode, prompt)
		expectFreeBudget(t, agents.g)

		frame := newFrame("prompt", frameText(bulkyText))
		release = occupyBudget(frames.g, true)
		frames.expect(overloaded().Detail, frame)
		release()
		frames.expect("", frame)
		expectFreeBudget(t, frames.g)

		check := checkOf("request", "1", "sim-large", bulkyText)
		release = occupyBudget(litellm.g, true)
		if a := send(t, litellm.g, guardrail.Path, check, "X-Api-Key", litellm.g.cfg.Guardrail.Key); a.body != string(guardrail.Block(overloaded().Message())) {
			t.Errorf("got %+v", a)
		}
		release()
		litellm.expect("", check)
		expectFreeBudget(t, litellm.g)
	})
}

func TestBuffers_ObserveModeAllowsChecksWithoutRoom(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		observe := func(c *Config) { c.Mode = order.ModeObserve }
		agents, frames, litellm := startHooked(t, observe), startFrameGateway(t, observe), startGuardrail(t, observe)
		for _, g := range []*Gateway{agents.g, frames.g, litellm.g} {
			occupyBudget(g, true)
		}
		agents.expect("", hook.ClaudeCode, promptCheck(hook.ClaudeCode, "s", bulkyText))
		frames.expect("", newFrame("prompt", frameText(bulkyText)))
		litellm.expect("", checkOf("request", "1", "sim-large", bulkyText))
	})
}

func TestBuffers_BodyStaysWithEnvoyUntilThereIsRoom(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startForEnvoy(t, nil)
		release := occupyBudget(g, true)
		before := g.budget.Stats().Used
		s := askAsEnvoy(t, g, envoyChat, chat("sim-large", bulkyText))
		time.Sleep(time.Second)
		if grown := g.budget.Stats().Used - before; grown > freeBytes {
			t.Errorf("the gateway has read %d bytes of a message that does not fit", grown)
		}
		if a := s.Expect("immediate_response"); !strings.Contains(a.Body, noRoom.code) {
			t.Errorf("got %+v", a)
		}
		release()
		s = askAsEnvoy(t, g, envoyChat, chat("sim-large", bulkyText, `,"stream":true`))
		s.Send(envoyStreamHeaders, envoy.ResponseBody(envoyEvent, false))
		s.Expect("request_body", "response_headers", "response_body")
		expectFreeBudget(t, g)
	})
}

func TestBuffers_StopsAndHealthChecksNeedNoRoom(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, g := startWithResponse(t, envoyEvent, bulkyEvent)
		s := openStream(t, g, chatPath, chat("sim-large", "hi", `,"stream":true`))
		s.next(t)
		defer occupyBudget(g, false)()
		time.Sleep(1100 * time.Millisecond) // The stream now waits for room.
		began := time.Now()
		id := p.apply(1, stopOfLarge)
		if rest := strings.Join(s.rest(t), ""); !strings.Contains(rest, id) {
			t.Errorf("the stream ends with %.300s", rest)
		}
		for _, url := range []string{g.Addr() + "/readyz", g.AdminAddr() + "/healthz"} {
			resp := must(bubble.Client(t).Get("http://" + url))
			resp.Body.Close()
			if resp.StatusCode != 200 {
				t.Errorf("%s has status %d", url, resp.StatusCode)
			}
		}
		if took := time.Since(began); took > time.Second {
			t.Errorf("they took %v", took)
		}
	})
}

func TestBuffers_HeartbeatsReportAnOverloadUntilItIsOver(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startWithResponse(t, bulkyEvent)
		defer occupyBudget(g, true)()
		for range 2 {
			expectNoRoom(t, send(t, g, chatPath, chat("sim-large", "hi", `,"stream":true`)))
			var beat order.Beat
			enforcer{g}.Describe(&beat)
			if o := beat.Overload; o == nil || o.Requests != 1 || o.MaxBuffered != 64<<20 {
				t.Errorf("the heartbeat reports %+v", o)
			}
			time.Sleep(order.OverloadWindow)
			if o := g.reportOverload(); o != nil {
				t.Errorf("the gateway still reports %+v", o)
			}
		}
	})
}

func TestBuffers_BudgetFollowsTheMemory(t *testing.T) {
	t.Parallel()
	memory := memlimit.Find()
	for setting, want := range map[int64]int64{0: memory / 4, memory / 3: memory / 3, 2 * memory: memory / 2} {
		cfg := Config{Logger: slog.New(slog.DiscardHandler),
			MaxBuffered: settings.Size(setting)}
		if got := cfg.findBudget(); got != want {
			t.Errorf("max_buffered %d gives a budget of %d, want %d", setting, got, want)
		}
	}
}

func TestBuffers_SmallestBudgetServesTheLargestFilteredRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		shrink := func(c *Config) {
			c.MaxBuffered = 1
			c.MaxBody = settings.Size(len(bulkyText) + 500)
		}
		p := newPlane(t)
		g := p.start(startSim(t), shrink)
		p.apply(1, phraseFilter("input", "block"))
		if a := send(t, g, chatPath, chat("large", bulkyText)); a.status != 200 {
			t.Errorf("got %d %.300s", a.status, a.body)
		}
		p, g = startForEnvoy(t, shrink)
		p.apply(1, phraseFilter("input", "block"))
		askAsEnvoy(t, g, envoyChat, chat("large", bulkyText)).Expect("request_body")
		agents := startHooked(t, shrink)
		agents.apply(1, phraseFilter("input", "block"))
		agents.expect("", hook.ClaudeCode, promptCheck(hook.ClaudeCode, "s", bulkyText))
	})
}
