package gateway

import (
	"io"
	"maps"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/lib/testx/bubble"
	"andon/signaltype"
)

// paddings make a short request, a long one, and a short one that can get the buffer of the long one.
var paddings = []string{"", strings.Repeat(" ", 3*bufferSize), ""}

func TestReleasedBody_LateErrorsAreJudgedAlikeAtEverySize(t *testing.T) {
	t.Parallel()
	const (
		noQuota     = `{"error":{"message":"No quota.","code":"insufficient_quota"}}`
		smallIsGone = `{"error":{"message":"The model sim-small does not exist.","code":"model_not_found"}}`
		largeIsGone = `{"error":{"message":"The model sim-large does not exist.","code":"model_not_found"}}`
	)
	for name, tc := range map[string]struct{ members, event, outcome, fault string }{
		"the operator's account": {"", noQuota, "failed", signaltype.FaultNoCredit},
		"a key for LiteLLM":      {`,"api_key":"own"`, noQuota, "served", ""},
		"a key for Vercel":       {`,"providerOptions":{"gateway":{"byok":{}}}`, noQuota, "served", ""},
		"a quoted sentence":      {`,"` + spendCapSentence + `":1`, spendCapError, "served", ""},
		"another model":          {`,"models":["sim-small"]`, smallIsGone, "served", ""},
		"its own model":          {`,"models":["sim-large"]`, largeIsGone, "failed", signaltype.FaultWithdrawn},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				p := newPlane(t)
				signals := p.signals()
				m := startScriptedModel(t, p, func(c *Config) {
					c.Models[0].OnFailing = ""
					c.Models[0].OnWithdrawn = ""
					c.Models[1].Upstream = "large"
				})
				want := map[string]int64{}
				for i, padding := range paddings {
					reply := cannedReply{status: 200, kind: eventsType, body: textChunk, wait: make(chan struct{}), rest: "data: " + tc.event + "\n\n"}
					m.reply.Store(&reply)
					s := openStream(t, m.g, chatPath, chat("sim-large", "hi", withStream, tc.members, padding))
					s.awaitEvent(t, textChunk)
					close(reply.wait)
					s.rest(t)
					if got := awaitRecords(t, m.g, i+1)[0].Outcome; got != tc.outcome {
						t.Errorf("request %d is recorded as %s, want %s", i+1, got, tc.outcome)
					}
					if tc.fault != "" {
						want[tc.fault]++
					}
				}
				if got := m.countFaults(signals); !maps.Equal(got, want) {
					t.Errorf("the signals have the faults %v, want %v", got, want)
				}
			})
		})
	}
}

func TestReleasedBody_AnAllowedResponseIsNotHeldAgain(t *testing.T) {
	t.Parallel()
	for _, padding := range paddings {
		bubble.Run(t, func(t *testing.T) {
			p, g, say := slowProvider(t, eventsType, func(c *Config) { c.KeepAlive = 0 })
			nextHold := watchHolds(t, p)
			p.apply(1, phraseFilter("both", "hold"))
			say <- roleChunk
			s := openStream(t, g, chatPath, chat("sim-large", "hi", withStream, padding))
			s.awaitEvent(t, roleChunk)
			say <- textEvent("A forbidden phrase.")
			say <- ""
			g.holds.Settle(nextHold().ID, true)
			s.rest(t)

			say <- ""
			next := send(t, g, chatPath, `{"model":"sim-large","messages":[{"role":"user","content":"hi"},`+
				`{"role":"assistant","content":"A forbidden phrase."},{"role":"user","content":"Go on."}]}`)
			if next.status != 200 {
				t.Errorf("after %d bytes of padding, the next turn got %d %s", len(padding), next.status, next.body)
			}
		})
	}
}

func TestReleasedBody_APauseCoversASessionWithoutAnID(t *testing.T) {
	t.Parallel()
	const wipeChunk = `data: {"choices":[{"delta":{"tool_calls":[{"index":0,"id":"c","function":{"name":"wipe","arguments":"{}"}}]}}]}` + "\n\n"
	for _, padding := range paddings {
		bubble.Run(t, func(t *testing.T) {
			var calls atomic.Int64
			provider := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
				calls.Add(1)
				w.Header().Set("Content-Type", eventsType)
				io.WriteString(w, textChunk)
				http.NewResponseController(w).Flush()
				time.Sleep(time.Second)
				io.WriteString(w, wipeChunk+"data: [DONE]\n\n")
			})
			r := newReviewRig(t, `"detector":"reviewer","action":"hold"`, "enforce", func(c *Config) {
				toProvider(provider, "")(c)
				c.KeepAlive = time.Second
			})
			answerPauses(r.plane)
			r.plane.await("the first list of pauses", r.g.pauses.IsLoaded)
			request := chat("sim-large", "hi", withStream, padding)
			defer openStream(t, r.g, chatPath, request).resp.Body.Close()
			r.plane.await("the pause", func() bool { return !r.g.pauses.IsEmpty() })
			defer openStream(t, r.g, chatPath, request).resp.Body.Close()
			if calls.Load() != 1 {
				t.Errorf("with %d bytes of padding, the paused session has reached the provider again", len(padding))
			}
		})
	}
}
