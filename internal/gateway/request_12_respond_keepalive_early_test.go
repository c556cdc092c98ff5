package gateway

import (
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/signaltype"
)

const (
	wholeStream    = textChunk + "data: [DONE]\n\n"
	fallbackStream = "data: {\"choices\":[{\"delta\":{\"content\":\"fallback\"}}]}\n\ndata: [DONE]\n\n"
	providerDelay  = 3500 * time.Millisecond
)

// startDelayedModel starts a gateway with a keep-alive every second. The provider of sim-large sends the opening, if
// there is one, and the reply after providerDelay. sim-small sends fallbackStream after one second.
func startDelayedModel(p *plane, t *testing.T, opening string, reply cannedReply, change func(*Config)) *scriptedModel {
	server := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", eventsType)
		switch {
		case strings.HasPrefix(r.URL.Path, "/small"):
			time.Sleep(time.Second)
			io.WriteString(w, fallbackStream)
			return
		case opening != "":
			io.WriteString(w, opening)
			http.NewResponseController(w).Flush()
		default:
			w.Header().Set("Content-Type", reply.kind)
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(reply.status) // The head is sent with the body.
		}
		time.Sleep(providerDelay)
		io.WriteString(w, reply.body)
	})
	return startScriptedModel(t, p, func(c *Config) {
		c.KeepAlive = time.Second
		c.EarlyKeepAlive = true
		c.Upstreams[0].BaseURL = server.URL + "/large"
		c.Upstreams[1].BaseURL = server.URL + "/small"
		c.Models[0] = settings.Model{Name: "sim-large", Upstream: "large"}
		change(c)
	})
}

func TestEarlyKeepAlives(t *testing.T) {
	t.Parallel()
	good := cannedReply{status: 200, kind: eventsType, body: wholeStream}
	overloaded := cannedReply{status: 503, body: `{"error":{"message":"Overloaded."}}`}
	patient := func(c *Config) { c.Upstreams[0].AnswerWithin = 10 * time.Minute }
	impatient := func(c *Config) { c.Upstreams[0].AnswerWithin = 2500 * time.Millisecond }
	failsOver := func(c *Config) {
		c.Models[0].Fallback = "sim-small"
		c.Models[0].OnFailing = "fallback"
	}
	timesOutToFallback := func(c *Config) {
		impatient(c)
		c.Models[0].Fallback = "sim-small"
	}
	for name, tc := range map[string]struct {
		opening    string
		reply      cannedReply
		change     func(*Config)
		keepAlives int
		want       string // the rest of the stream, or a part of its only event
		outcome    string
		failures   map[string]int64 // by fault
	}{
		"late headers":            {"", good, keepDefaults, 3, wholeStream, "served", nil},
		"late content":            {": ping\n\n", good, patient, 3, ": ping\n\n" + wholeStream, "served", nil},
		"a timeout":               {roleChunk, good, impatient, 2, "upstream_timeout", "failed", map[string]int64{"": 1}},
		"a timeout with fallback": {roleChunk, good, timesOutToFallback, 3, fallbackStream, "fallback", map[string]int64{"": 1}},
		"an error":                {"", overloaded, keepDefaults, 3, "Overloaded.", "failed", map[string]int64{"": 1}},
		"an error with fallback":  {"", overloaded, failsOver, 4, fallbackStream, "fallback", map[string]int64{"": 1}},
		"an event with fallback":  {roleChunk, cannedReply{body: outageChunk}, failsOver, 4, fallbackStream, "fallback", map[string]int64{"": 1}},
		"an empty error":          {"", cannedReply{status: 500}, keepDefaults, 3, "status 500", "failed", map[string]int64{"": 1}},
		"no stream":               {"", goodReply, keepDefaults, 3, "upstream_not_streamed", "failed", map[string]int64{"": 1}},
		"no content type":         {"", cannedReply{status: 200, body: wholeStream}, keepDefaults, 3, wholeStream, "served", nil},
		"no credit": {"", cannedReply{status: 400, body: spendCapError}, keepDefaults, 3, spendCapSentence, "failed",
			map[string]int64{signaltype.FaultNoCredit: 1}},
		"the caller's mistake": {"", cannedReply{status: 400, body: `{"error":{"code":"context_length_exceeded"}}`}, failsOver, 3,
			`"code":"context_length_exceeded"`, "served", nil},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				p := newPlane(t)
				signals := p.signals()
				m := startDelayedModel(p, t, tc.opening, tc.reply, tc.change)
				began := time.Now()
				s := openStream(t, m.g, chatPath, chat("sim-large", "hi", withStream))
				if waited := time.Since(began); waited > 1100*time.Millisecond || s.resp.Header.Get("Content-Type") != eventsType {
					t.Errorf("after %v, the caller got the headers %v", waited, s.resp.Header)
				}
				got := strings.Join(s.rest(t), "")
				rest, hasKeepAlives := strings.CutPrefix(got, strings.Repeat(sseKeepAlive, tc.keepAlives))
				isWantedError := strings.HasPrefix(rest, `data: {"error":`) && strings.Contains(rest, tc.want)
				if !hasKeepAlives || rest != tc.want && !isWantedError {
					t.Errorf("got %q, want %d keep-alives and %q", got, tc.keepAlives, tc.want)
				}
				if outcome := awaitRecords(t, m.g, 1)[0].Outcome; outcome != tc.outcome {
					t.Errorf("the request is recorded as %s, want %s", outcome, tc.outcome)
				}
				if failures := m.countFaults(signals); !maps.Equal(failures, tc.failures) {
					t.Errorf("the signals have the faults %v, want %v", failures, tc.failures)
				}
			})
		})
	}
}

func TestEarlyKeepAlives_OtherResponsesKeepTheirStatus(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		members string
		change  func(*Config)
	}{
		"the default setting": {withStream, func(c *Config) { c.EarlyKeepAlive = false }},
		"no keep-alives":      {withStream, func(c *Config) { c.KeepAlive = 0 }},
		"before the first":    {withStream, func(c *Config) { c.KeepAlive = 2 * providerDelay }},
		"observe mode":        {withStream, func(c *Config) { c.Mode = settings.Observe }},
		"not a stream":        {"", keepDefaults},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				reply := cannedReply{status: 429, body: `{"error":{"message":"Slow down."}}`}
				m := startDelayedModel(newPlane(t), t, "", reply, tc.change)
				a := send(t, m.g, chatPath, chat("sim-large", "hi", tc.members))
				if a.status != reply.status || a.body != reply.body || a.header.Get("Retry-After") != "7" {
					t.Errorf("got %d %v %q, want the provider's response", a.status, a.header, a.body)
				}
			})
		})
	}
}

func TestEarlyKeepAlives_ErrorsInEveryAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		reply := cannedReply{status: 503, body: `{"error":{"message":"Overloaded."}}`}
		m := startDelayedModel(newPlane(t), t, "", reply, keepDefaults)
		const interactions = "/v1beta/interactions"
		const gemini = "/v1beta/models/sim-large:streamGenerateContent"
		for path, start := range map[string]string{
			"/v1/responses":     strings.Repeat(sseKeepAlive, 3) + "event: response.failed\n",
			"/v1/messages":      strings.Repeat(sseKeepAlive, 3) + "event: error\n",
			gemini + "?alt=sse": strings.Repeat("\r\n\r\n", 3) + `data: {"error":{"code":503`,
			interactions:        strings.Repeat("\r\n\r\n", 3) + "event: error",
			gemini:              `   [{"error":{"code":503`,
		} {
			req := must(http.NewRequest("POST", "http://"+m.g.Addr()+path, strings.NewReader(`{"model":"sim-large","stream":true}`)))
			req.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + secret}}
			resp := must(bubble.Transport(t).RoundTrip(req))
			body, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			if !strings.HasPrefix(string(body), start) || !strings.Contains(string(body), "Overloaded.") {
				t.Errorf("%s: got %q", path, body)
			}
			if wantsBreak := path == interactions; (err != nil) != wantsBreak {
				t.Errorf("%s: the stream ended with the error %v", path, err)
			}
		}
	})
}

func TestEarlyKeepAlives_ACorrectionOrTheCallerEndsTheWait(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		m := startDelayedModel(newPlane(t), t, "", cannedReply{status: 200, kind: eventsType, body: wholeStream}, keepDefaults)
		request := chat("sim-large", "hi", withStream)
		openStream(t, m.g, chatPath, request).resp.Body.Close()
		if outcome := awaitRecords(t, m.g, 1)[0].Outcome; outcome != "client_gone" {
			t.Errorf("the request of a caller that left is recorded as %s", outcome)
		}
		s := openStream(t, m.g, chatPath, request)
		id := m.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"test"}`)
		if got := strings.Join(s.rest(t), ""); !strings.HasPrefix(got, sseKeepAlive+`data: {"error":`) || !strings.Contains(got, id) {
			t.Errorf("after the correction, the stream is %q", got)
		}
	})
}
