package gateway

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/limit"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestRequestLimitIsExactUnderConcurrentLoad(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		id := p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":25,"window":"1h","per":"key"},"scope":{"models":["sim-large"]},"reason":"test"}`)
		var ok, limited atomic.Int64
		var wg sync.WaitGroup
		for range 10 {
			wg.Add(1)
			go func() {
				defer wg.Done()
				for range 10 {
					switch a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); a.status {
					case 200:
						ok.Add(1)
					case 429:
						limited.Add(1)
						if n, err := strconv.Atoi(a.header.Get("Retry-After")); err != nil || n < 1 || n > 3600 {
							t.Errorf("Retry-After %q", a.header.Get("Retry-After"))
						}
						if !strings.Contains(a.body, id) || a.header.Get("X-Should-Retry") != "false" {
							t.Errorf("%v %s", a.header, a.body)
						}
					default:
						t.Errorf("%d %s", a.status, a.body)
					}
				}
			}()
		}
		wg.Wait()
		if ok.Load() != 25 || limited.Load() != 75 {
			t.Errorf("%d admitted, %d limited; want exactly 25 and 75", ok.Load(), limited.Load())
		}
		if a := send(t, g, "/v1/chat/completions", chat("sim-small", "hello")); a.status != 200 {
			t.Errorf("outside the scope: %d", a.status)
		}
	})
}

// The wait is until the last of the limits has room or ends.
func TestALimitThatEndsIsNotWaitedForLonger(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		ends := time.Now().Add(10 * time.Minute).UTC().Format(time.RFC3339)
		by := map[int]string{} // the refusal names the limit that the wait is for
		by[600] = p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"24h"},"scope":{"all":true},"expires_at":"`+ends+`","reason":"t"}`)
		by[3600] = p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"},"scope":{"models":["sim-large"]},"reason":"t"}`)
		send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		for model, want := range map[string]int{"sim-small": 600, "sim-large": 3600} {
			a := send(t, g, "/v1/chat/completions", chat(model, "x"))
			if got, _ := strconv.Atoi(a.header.Get("Retry-After")); a.status != 429 || got < want-120 || got > want+5 {
				t.Errorf("%s: status %d, Retry-After %d, want about %d", model, a.status, got, want)
			}
			if got := a.header.Get("Andon-Corrections"); got != by[want] {
				t.Errorf("%s: refused by %s, want %s", model, got, by[want])
			}
		}
	})
}

func TestTokensAreSettledFromUsage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"rate","params":{"metric":"output_tokens","limit":100,"window":"1h","per":"org"},"scope":{"all":true},"reason":"test"}`)
		// Each call sets no maximum, is admitted while anything is left, and uses 30.
		for i, want := range []int{200, 200, 200, 200, 429} {
			stream := ""
			if i%2 == 1 {
				stream = `,"stream":true,"stream_options":{"include_usage":true}`
			}
			if a := send(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=30", stream)); a.status != want {
				t.Errorf("call %d: %d, want %d: %s", i+1, a.status, want, a.body)
			}
		}
	})
}

func TestConcurrencyLimitCountsRunningStreams(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"rate","params":{"metric":"concurrent","limit":2,"per":"org"},"scope":{"all":true},"reason":"test"}`)
		a, b := openStream(t, g, streamed[0].path, streamed[0].body), openStream(t, g, streamed[2].path, streamed[2].body)
		a.next(t)
		b.next(t)
		if x := send(t, g, "/v1/chat/completions", chat("sim-large", "hello")); x.status != 429 {
			t.Errorf("a third: %d", x.status)
		}
		b.resp.Body.Close()
		active(t, s, 1)
		p.await("the place to come free", func() bool {
			return send(t, g, "/v1/chat/completions", chat("sim-large", "hello")).status == 200
		})
	})
}

func TestQueuedCallWaitsForItsPlace(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"rate","params":{"metric":"concurrent","limit":1,"per":"global","on_exceed":"queue"},"scope":{"all":true},"reason":"test"}`)
		first := openStream(t, g, streamed[0].path, streamed[0].body)
		first.next(t)
		got := make(chan answer, 1)
		go func() { got <- send(t, g, "/v1/chat/completions", chat("sim-large", "hello")) }()
		p.await("the second to queue", func() bool { return g.live.len() == 2 })
		first.resp.Body.Close()
		if a := <-got; a.status != 200 {
			t.Errorf("%d %s", a.status, a.body)
		}
		// A call that waits for a limit can be ended by a stop like any other.
		again := openStream(t, g, "/v1/chat/completions", strings.Replace(streamed[0].body, "sim-large", "sim-small", 1))
		again.next(t)
		go func() { got <- send(t, g, "/v1/chat/completions", chat("sim-large", "hello")) }()
		p.await("the next to queue", func() bool { return g.live.len() == 2 })
		p.apply(1, stopLarge)
		if a := <-got; a.status != 503 {
			t.Errorf("queued under a stop: %d %s", a.status, a.body)
		}
	})
}

// A waiting call is decided by what is in force now: it does not wait for a limit that was
// lifted, raised or replaced, and new corrections can refuse it.
func TestAWaitingCallHearsOfNewOrders(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		const requests = `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"20s","per":"key","on_exceed":"queue"},"scope":{"models":["sim-large"]},"reason":"test"}`
		const places = `{"kind":"rate","params":{"metric":"concurrent","limit":1,"per":"key","on_exceed":"queue"},"scope":{"models":["sim-large"]},"reason":"test"}`
		replace := func(text string) func(string) {
			return func(id string) {
				c := must(correction.Parse([]byte(text)))
				p.issue(order.Order{Drop: []string{id}, Put: []correction.Correction{c}})
				p.enforced(1)
			}
		}
		for _, c := range []struct {
			name, limit string
			then        func(id string)
			want        int
		}{
			{"lifted", requests, func(id string) { p.lift(1, id) }, 200},
			{"replaced by a higher one", requests, replace(strings.Replace(requests, `"limit":1`, `"limit":9`, 1)), 200},
			{"places lifted", places, func(id string) { p.lift(1, id) }, 200},
			{"places raised", places, replace(strings.Replace(places, `"limit":1`, `"limit":9`, 1)), 200},
			{"blocked", requests, func(string) {
				p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"test"}`)
			}, 403},
			{"no new sessions", requests, func(string) {
				p.apply(1, `{"kind":"stop","params":{"level":"L1"},"scope":{"models":["sim-large"]},"fallback":"none","reason":"test"}`)
			}, 503},
		} {
			id := p.apply(1, c.limit)
			first := openStream(t, g, "/v1/chat/completions", chat("sim-large", "sim: tokens=2000 interval=20ms", `,"stream":true`))
			first.next(t)
			got := make(chan answer, 1)
			began := time.Now()
			go func() { got <- send(t, g, "/v1/chat/completions", chat("sim-large", "hello")) }()
			p.await("the second to queue", func() bool { return g.live.len() == 2 })
			time.Sleep(20 * time.Millisecond) // it is counted before it waits
			c.then(id)
			if a := <-got; a.status != c.want || time.Since(began) > 15*time.Second {
				t.Errorf("%s: %d after %s, want %d at once: %s", c.name, a.status, time.Since(began), c.want, a.body)
			}
			first.resp.Body.Close()
			p.await("the first to end", func() bool { return g.live.len() == 0 })
			p.mu.Lock()
			var all []string
			for _, c := range p.state.Corrections {
				all = append(all, c.ID)
			}
			p.mu.Unlock()
			p.issue(order.Order{Drop: all})
			p.enforced(1)
		}
	})
}

// Calls with the same key and no user share a count: so omitting the user does not evade the
// limit.
func TestUnknownUsersShareABucket(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h","per":"user"},"scope":{"all":true},"reason":"test"}`)
		for i, c := range []struct {
			user string
			want int
		}{{"u1", 200}, {"u1", 200}, {"u1", 429}, {"u2", 200}, {"", 200}, {"", 200}, {"", 429}} {
			user := ""
			if c.user != "" {
				user = fmt.Sprintf(`,"safety_identifier":%q`, c.user)
			}
			if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello", user)); a.status != c.want {
				t.Errorf("call %d by %q: %d, want %d", i, c.user, a.status, c.want)
			}
		}
	})
}

// Another spelling of a user, or another address of the same network, has no bucket of its
// own.
func TestBucketsAreNotMultiplied(t *testing.T) {
	t.Parallel()
	g := &Gateway{limits: limit.New()}
	ip := netip.MustParseAddr
	for _, c := range []struct {
		per  string
		a, b correction.Request
		same bool
	}{
		{"user", correction.Request{Users: []string{"mallory"}}, correction.Request{Users: []string{"\uff2dALLORY\u200b "}}, true},
		{"user", correction.Request{Users: []string{"mallory"}}, correction.Request{Users: []string{"malory"}}, false},
		{"user", correction.Request{}, correction.Request{Users: []string{"\u200b"}}, true},
		{"user", correction.Request{Users: []string{"key's"}}, correction.Request{Users: []string{"key's", "claimed"}}, true},
		{"user", correction.Request{Org: "acme", Users: []string{"u-17"}}, correction.Request{Org: "beta", Users: []string{"u-17"}}, false},
		{"user", correction.Request{Org: "acme", Key: "k-1", Users: []string{"u-17"}}, correction.Request{Org: "acme", Key: "k-2", Users: []string{"u-17"}}, true},
		{"user", correction.Request{Key: "k-1", Users: []string{"u-17"}}, correction.Request{Key: "k-2", Users: []string{"u-17"}}, false},
		{"ip", correction.Request{IP: ip("2001:db8::1")}, correction.Request{IP: ip("2001:db8::ffff:1")}, true},
		{"ip", correction.Request{IP: ip("2001:db8:0:1::1")}, correction.Request{IP: ip("2001:db8::1")}, false},
		{"ip", correction.Request{IP: ip("192.0.2.1")}, correction.Request{IP: ip("192.0.2.2")}, false},
		{"org", correction.Request{Org: "acme"}, correction.Request{Org: "globex"}, false},
		{"user", correction.Request{Key: "a1", Org: "acme"}, correction.Request{Key: "c1", Org: "clinic"}, false},
		{"user", correction.Request{Key: "a1", Org: "acme"}, correction.Request{Key: "a1", Org: "acme", Users: []string{"\u200b"}}, true},
		{"user", correction.Request{Key: "a1", Org: "acme"}, correction.Request{Key: "a1", Org: "acme", Users: []string{"a1"}}, false},
		{"user", correction.Request{Org: "acme"}, correction.Request{Org: "clinic"}, false},
		{"user", correction.Request{Org: "acme"}, correction.Request{Key: "acme"}, false},
		{"ip", correction.Request{Key: "a1"}, correction.Request{Key: "c1"}, false},
		{"key", correction.Request{Org: "acme"}, correction.Request{Org: "clinic"}, false},
		{"key", correction.Request{Org: "acme"}, correction.Request{Org: "acme", Users: []string{"ann"}}, true},
		{"org", correction.Request{Key: "a1"}, correction.Request{Key: "c1"}, false},
		{"global", correction.Request{Key: "a1"}, correction.Request{Key: "c1"}, true},
		{"model", correction.Request{Key: "a1"}, correction.Request{Key: "c1"}, true},
		{"model", correction.Request{Model: "big"}, correction.Request{Model: "big", Derivative: "ft:big:acme::1"}, true},
		{"model", correction.Request{Model: "big"}, correction.Request{Model: "big", Derivative: "own"}, false},
	} {
		limit := correction.Correction{Params: correction.Params{Per: c.per}, Scope: correction.Scope{Models: []string{"own"}}}
		if got := g.bucketsOf(&correction.Rule{Correction: &limit}, &c.a)[0] == g.bucketsOf(&correction.Rule{Correction: &limit}, &c.b)[0]; got != c.same {
			t.Errorf("%s: %v and %v share a bucket: %v, want %v", c.per, c.a.Users, c.b.Users, got, c.same)
		}
	}
}

// Counts of release 4d5ee7b for a user still apply after an upgrade, whatever the
// organization, and do not grow.
func TestAnUpgradeFreesNoUser(t *testing.T) {
	t.Parallel()
	g := &Gateway{limits: limit.New()}
	c := correction.Correction{ID: "c-1", Params: correction.Params{Per: "user", Metric: "requests", Limit: new(int64(2)), Window: correction.Window(time.Hour)}}
	spec, past := limit.Spec{Limit: 2, Window: time.Hour}, limit.Key{Rule: "c-1", Value: "u-17"}
	take := func(org string) bool {
		_, _, ok := g.takeAll(nil, g.bucketsOf(&correction.Rule{Correction: &c}, &correction.Request{Org: org, Users: []string{"U-17"}}), 1, limit.Ask{N: 1, Last: true}, &correction.Rule{Correction: &c}, 0)
		return ok
	}
	for _, want := range []bool{true, true, false} {
		if got := take("acme"); got != want {
			t.Errorf("a call of acme: %v, want %v", got, want)
		}
	}
	if !take("beta") {
		t.Error("users of two organisations are not counted apart")
	}
	g.limits.Reserve(past, spec, 1, 2, false)
	if take("gamma") {
		t.Error("a user who was at the limit before the upgrade is free")
	}
}

// An answer has no more tokens than a limit leaves, on every API.
func TestAnAnswerStaysWithinALimitOnTokens(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		used := regexp.MustCompile(`"(?:completion_tokens|output_tokens|candidatesTokenCount)": ?([0-9]+)`)
		for path, body := range map[string]string{
			"/v1/chat/completions": `{"model":"sim-large","messages":[{"role":"user","content":"sim: tokens=500"}]}`,
			"/v1/responses":        `{"model":"sim-large","input":"sim: tokens=500"}`,
			"/v1/messages":         `{"model":"sim-large","max_tokens":800,"messages":[{"role":"user","content":"sim: tokens=500"}]}`,
			"/v1beta/models/sim-large:generateContent": `{"contents":[{"role":"user","parts":[{"text":"sim: tokens=500"}]}]}`,
		} {
			for _, metric := range []string{"output_tokens", "total_tokens"} {
				p := newPlane(t)
				g := p.start(s, nil)
				p.apply(1, `{"kind":"rate","params":{"metric":"`+metric+`","limit":50,"window":"1h"},"scope":{"all":true},"reason":"test"}`)
				a := send(t, g, path, body)
				n := 0
				if said := used.FindStringSubmatch(a.body); said != nil {
					n, _ = strconv.Atoi(said[1])
				}
				if a.status != 200 || n < 1 || n > 50 {
					t.Errorf("%s, %s: %d, %d tokens: %s", path, metric, a.status, n, a.body)
				}
			}
		}
	})
}

// A second user name in another field gains a caller nothing.
func TestALimitForAUserHoldsWhateverElseIsNamed(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startSim(t)
		for _, rate := range []string{
			`"params":{"metric":"requests","limit":2,"window":"1h","per":"user"},"scope":{"users":["bad-1"]}`,
			`"params":{"metric":"requests","limit":2,"window":"1h","per":"user"},"scope":{"all":true}`,
			`"params":{"metric":"distinct_users","limit":3,"window":"1h","per":"org"},"scope":{"all":true}`,
		} {
			for _, fields := range []string{`,"user":"bad-1","safety_identifier":"other-%d"`, `,"safety_identifier":"bad-1","user":"other-%d"`} {
				p := newPlane(t)
				g := p.start(s, nil)
				p.apply(1, `{"kind":"rate",`+rate+`,"reason":"test"}`)
				for i := range 5 {
					want := 200
					if i >= 2 {
						want = 429
					}
					if a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello", fmt.Sprintf(fields, i))); a.status != want {
						t.Errorf("%s, %s: call %d gets %d, want %d", rate, fields, i, a.status, want)
					}
				}
			}
		}
	})
}

func TestShadowChangesNoByte(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		answer := `{"fixed":true}`
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, answer) })
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		body := chat("sim-large", "hello", `,"max_tokens":500,"tools":[{"type":"function","function":{"name":"f"}}]`)
		before := send(t, g, "/v1/chat/completions", body)
		for _, c := range []string{
			`{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"mode":"shadow","reason":"test"}`,
			`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"mode":"shadow","reason":"test"}`,
			`{"kind":"capability","params":{"disable":["tools"]},"scope":{"all":true},"mode":"shadow","reason":"test"}`,
			`{"kind":"capability","params":{"clamp":{"output_tokens":5}},"scope":{"all":true},"mode":"shadow","reason":"test"}`,
			`{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h"},"scope":{"all":true},"mode":"shadow","reason":"test"}`,
		} {
			p.apply(1, c)
		}
		for range 3 {
			after := send(t, g, "/v1/chat/completions", body)
			if _, sent := pr.last(); sent != body || after.body != before.body || after.status != 200 || after.header.Get("Andon-Corrections") != "" {
				t.Errorf("%d %v %s; sent %s", after.status, after.header, after.body, sent)
			}
		}
	})
}

func TestEveryKindRefusesInItsFirstForm(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		tools := `,"tools":[{"type":"function","function":{"name":"f"}}]`
		for _, c := range []struct {
			correction, body string
			header           []string
			status           int
			kind             string
		}{
			{`{"kind":"access","params":{"mode":"block"},"scope":{"keys":["k-1"]},"reason":"t"}`, chat("sim-large", "x"), nil, 403, "access"},
			{`{"kind":"access","params":{"mode":"block"},"scope":{"users":["mallory"]},"reason":"t"}`, chat("sim-large", "x", `,"user":"mallory"`), nil, 403, "access"},
			{`{"kind":"access","params":{"mode":"block"},"scope":{"users":["mallory"]},"reason":"t"}`, chat("sim-large", "x", `,"user":"mallory","safety_identifier":"alice"`), nil, 403, "access"},
			{`{"kind":"access","params":{"mode":"block"},"scope":{"ips":["127.0.0.0/8"]},"reason":"t"}`, chat("sim-large", "x"), []string{"X-Forwarded-For", "9.9.9.9"}, 403, "access"},
			{`{"kind":"access","params":{"mode":"allow_only"},"scope":{"orgs":["globex"]},"reason":"t"}`, chat("sim-large", "x"), nil, 403, "access"},
			{`{"kind":"access","params":{"mode":"allow_only"},"scope":{"users":["alice"]},"reason":"t"}`, chat("sim-large", "x", `,"user":"mallory","safety_identifier":"alice"`), nil, 403, "access"},
			{`{"kind":"capability","params":{"disable":["tools"]},"scope":{"all":true},"reason":"t"}`, chat("sim-large", "x", tools), nil, 422, "capability"},
			{`{"kind":"capability","params":{"disable":["streaming"]},"scope":{"all":true},"reason":"t"}`, chat("sim-large", "x", `,"stream":true`), nil, 422, "capability"},
			{`{"kind":"use","params":{"use_case":"weapons"},"scope":{"all":true},"reason":"t"}`, chat("sim-large", "x"), []string{"Andon-Use-Case", "weapons/design"}, 403, "use"},
			{`{"kind":"stop","params":{"level":"L4"},"scope":{"models":["sim-large"]},"reason":"t","fallback":"none"}`, chat("large", "x"), nil, 503, "stop"},
			{`{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"t"}`, chat("sim-large", "x"), nil, 503, "stop"}, // the fallback is stopped, too
		} {
			if a := send(t, g, "/v1/chat/completions", c.body, c.header...); a.status != 200 {
				t.Errorf("before %s: %d %s", c.correction, a.status, a.body)
			}
			id := p.apply(1, c.correction)
			a := send(t, g, "/v1/chat/completions", c.body, c.header...)
			if a.status != c.status || !strings.Contains(a.body, `"correction_id":"`+id) || !strings.Contains(a.body, `"kind":"`+c.kind) {
				t.Errorf("under %s: %d %s", c.correction, a.status, a.body)
			}
			if d := g.decisions.Find(a.header.Get("Andon-Request-Id")); d == nil || d.Action != "refused" || d.Corrections[0] != id {
				t.Errorf("not explained: %+v", d)
			}
			p.lift(1, id)
		}
	})
}

func TestIdentityFromNamedProxiesOnly(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		for _, c := range []struct {
			proxies string
			want    int
		}{{"127.0.0.1/32", 403}, {"10.0.0.0/8", 401}} {
			g := p.start(s, func(cfg *Config) {
				cfg.Name = "gw-" + c.proxies[:2]
				cfg.Identity = settings.Identity{Mode: "header", TrustedProxies: []string{c.proxies}}
			})
			id := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["globex"],"ips":["203.0.113.0/24"]},"reason":"t"}`)
			a := send(t, g, "/v1/chat/completions", chat("sim-large", "x"), "Authorization", "", "Andon-Org", "globex", "X-Forwarded-For", "1.2.3.4, 203.0.113.9")
			if a.status != c.want {
				t.Errorf("proxies %s: %d, want %d: %s", c.proxies, a.status, c.want, a.body)
			}
			p.lift(1, id)
		}
	})
}
