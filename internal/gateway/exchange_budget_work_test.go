package gateway

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/budget"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/identity"
	"andon/internal/lib/testx/bubble"
)

// redactNumbers returns a filter that redacts every 1234.
func redactNumbers(direction string) string {
	return `{"kind":"capability","params":{"filter":{"direction":"` + direction + `","detector":"patterns","patterns":["1234"],"action":"redact"}},"scope":{"all":true},"reason":"test"}`
}

// leaveRoom lets another caller take all of the budget except for so many bytes, until release is called.
func leaveRoom(g *Gateway, bytes int) (release func()) {
	stats := g.budget.Stats()
	claim := g.budget.Open("another caller")
	claim.TryGrow(int(stats.Limit-stats.Limit/16-stats.Used) - bytes)
	return claim.Release
}

// chatWithTools returns a request that offers count tools.
func chatWithTools(count int, more string) string {
	tools := make([]string, count)
	for i := range tools {
		tools[i] = fmt.Sprintf(`{"type":"function","function":{"name":"t%x"}}`, i)
	}
	return chat("sim-large", "hi", more+`,"tools":[`+strings.Join(tools, ",")+`]`)
}

func TestFlood_LeavesRoomForAnotherCallersLargeRequest(t *testing.T) {
	runWithFloodRig(t, time.Minute, func(t *testing.T, f *floodRig) {
		const requests = 8
		answers := make(chan answer, requests)
		for range requests {
			go func() { answers <- f.postText(secret, floodBody("sim-large")) }()
		}
		time.Sleep(time.Second / 2)
		began := time.Now()
		if got := f.postText(bystandersKey, chat("sim-large", strings.Repeat("x ", 750_000))); got.status != 200 {
			t.Errorf("another caller's large request got %v", got)
		}
		if got := f.postText(secret, chat("sim-large", "x")); got.status != 200 || time.Since(began) > 0 {
			t.Errorf("a small request of the same caller got %v after %v", got, time.Since(began))
		}
		for range requests {
			<-answers
		}
	})
}

func TestFlood_LeavesRoomForAnotherOrganizationWithTheSameClient(t *testing.T) {
	runWithFloodRig(t, time.Minute, func(t *testing.T, f *floodRig) {
		openClaim := func(org string) budget.Claim {
			return f.g.openClaim(nil, &identity.Caller{Org: org, Key: "corp:portal"})
		}
		size := int(f.g.budget.Stats().Limit / 8)
		for {
			claim := openClaim("acme")
			defer claim.Release()
			if !claim.TryGrow(size) {
				break
			}
		}
		// Two callers can share an account by chance, so one of several has to get room.
		hasRoom := slices.ContainsFunc([]string{"globex", "globex-2", "initech", "initech-2"}, func(org string) bool {
			claim := openClaim(org)
			defer claim.Release()
			return claim.TryGrow(size)
		})
		if !hasRoom {
			t.Error("one organization has taken the room of the others")
		}
	})
}

func TestWork_RedactionsCount(t *testing.T) {
	t.Parallel()
	numbers := strings.Repeat("1234,", 200_000)
	for direction, tc := range map[string]struct{ prompt, response string }{
		"input":  {numbers, "ok"},
		"output": {"hi", numbers},
	} {
		t.Run(direction, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				p, g := startWithResponse(t, strings.Replace(bulkyResponse, bulkyText, tc.response, 1))
				p.apply(1, phraseFilter(direction, "redact"))
				release := leaveRoom(g, 7<<20/2)
				if a := send(t, g, chatPath, chat("sim-large", tc.prompt)); a.status != 200 {
					t.Errorf("with a filter that does not match, got %d", a.status)
				}
				p.apply(1, redactNumbers(direction))
				expectNoRoom(t, send(t, g, chatPath, chat("sim-large", tc.prompt)))
				release()
				a := send(t, g, chatPath, chat("sim-large", tc.prompt))
				if a.status != 200 || strings.Count(a.body, filter.Marker) != strings.Count(tc.response, "1234") {
					t.Errorf("with room, got %d %.300s", a.status, a.body)
				}
				expectFreeBudget(t, g)
			})
		})
	}
}

func TestWork_ParsedValuesCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startWithResponse(t, envoyEvent, envoyEvent, envoyEvent, envoyEvent, envoyEvent)
		body := chatWithTools(20_000, `,"stream":true`)
		release := leaveRoom(g, 4<<20)
		if a := send(t, g, chatPath, chat("sim-large", strings.Repeat("a, ", len(body)/3))); a.status != 200 {
			t.Errorf("as much text got %d", a.status)
		}
		expectNoRoom(t, send(t, g, chatPath, body))
		release()

		s := openStream(t, g, chatPath, body)
		s.next(t)
		s.next(t)
		if used := g.budget.Stats().Used; used < 500_000 || used > 1<<20 {
			t.Errorf("the stream counts as %d bytes, want only the names of its tools", used)
		}
		s.rest(t)
		expectFreeBudget(t, g)
	})
}

func TestWork_FewParsedValuesCountWhileTheProviderWorks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		_, g := startWithResponse(t, `{"choices":`, `[]}`)
		body := chatWithTools(4000, "")
		done := make(chan answer, 1)
		go func() { done <- send(t, g, chatPath, body) }()
		time.Sleep(time.Second / 2)
		if used := g.budget.Stats().Used; used < 3*int64(len(body)) {
			t.Errorf("%d bytes of tools count as only %d", len(body), used)
		}
		<-done
		expectFreeBudget(t, g)
	})
}

func TestWork_RequestOfMaxBodyIsServedAlone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := startFloodRig(t, 0)
		f.client = bubble.Client(t)
		f.apply(1, redactNumbers("input"))
		size := int(f.g.cfg.MaxBody) - 100
		tools := chatWithTools(4000, "")
		for name, body := range map[string]string{
			"matches": chat("sim-large", strings.Repeat("1234,", size/5)),
			"tools":   tools + strings.Repeat(" ", size-len(tools)),
		} {
			if got := f.postText(secret, body); got.status != 200 {
				t.Errorf("%s: got %v", name, got)
			}
		}
		expectFreeBudget(t, f.g)
	})
}

func TestWork_ABurstOfRedactionsTakesTurns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const requests = 16
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			c.MaxBody = 4 << 20
			c.MaxBuffered = 40 << 20
		})
		p.apply(1, redactNumbers("input"))
		body := chat("sim-large", strings.Repeat("1234,", 250_000))
		answers := make(chan answer, requests)
		for range requests {
			go func() { answers <- send(t, g, chatPath, body) }()
		}
		served := 0
		for range requests {
			if a := <-answers; a.status == 200 {
				served++
			} else {
				expectNoRoom(t, a)
			}
		}
		if served < 2 { // How many must retry depends on the order in which they arrive.
			t.Errorf("only %d of %d requests were served", served, requests)
		}
		expectFreeBudget(t, g)
	})
}
