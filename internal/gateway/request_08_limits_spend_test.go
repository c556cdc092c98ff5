package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

const spendLimit = `{"kind":"rate","params":{"metric":"spend","amount":"0.1","window":"1d"},"scope":{"all":true},"reason":"t"}`

func TestSpend_ChargesWhatTheProviderReports(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const completions = "/v1/chat/completions"
		const cached = `{"choices":[],"usage":{"prompt_tokens":100,"completion_tokens":5,"prompt_tokens_details":{"cached_tokens":80}}}`
		cases := map[string]struct {
			path, request, response string
			status                  int
			want                    int64
		}{
			"cached":   {completions, chat("sim-large", "cached"), cached, 200, 20*2 + 80*0.5 + 5*10},
			"streamed": {completions, chat("sim-large", "streamed", `,"stream":true`), "data: " + cached + "\n\ndata: [DONE]\n\n", 200, 130},
			"written": {"/v1/messages", chat("sim-large", "written", `,"max_tokens":99`),
				`{"usage":{"input_tokens":1,"cache_creation_input_tokens":10,"cache_read_input_tokens":20,"output_tokens":3}}`, 200, 2 + 10*3 + 20*0.5 + 3*10},
			"spoken": {"/v1/audio/speech", `{"model":"sim-large","input":"spoken"}`, "sound", 200, 1000},
			"failed": {completions, chat("sim-large", "failed"), `{"error":{}}`, 500, 0},
		}
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			tc := cases[r.URL.Query().Get("case")]
			if strings.HasPrefix(tc.response, "data:") {
				w.Header().Set("Content-Type", "text/event-stream")
			}
			w.WriteHeader(tc.status)
			io.WriteString(w, tc.response)
		})
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			toProvider(pr, "")(c)
			c.Models[0].Price = settings.Price{InputPerM: "2", OutputPerM: "10", CachedPerM: "0.5", CacheWritePerM: "3", PerRequest: "0.001"}
		})
		id := p.apply(1, spendLimit)
		var want int64
		for name, tc := range cases {
			if a := send(t, g, tc.path+"?case="+name, tc.request); a.status != tc.status {
				t.Fatalf("%s: %+v", name, a)
			}
			want += tc.want
			p.await("the charge for "+name, func() bool {
				var spent int64
				for _, u := range g.limits.Used(g.limits.Now(g.clock.Mono()), func(rule string) bool { return rule == id }, 1) {
					spent += u.Used
				}
				return spent == want
			})
		}
	})
}

func TestSpend_ParallelUnpricedAndFree(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const completions = "/v1/chat/completions"
		p := newPlane(t)
		g := p.start(startSim(t), func(c *Config) {
			c.Models[0].Price = settings.Price{InputPerM: "2", OutputPerM: "10"}
			c.Models[1].Price = settings.Price{InputPerM: "0", OutputPerM: "0"}
			c.Models = append(c.Models, settings.Model{Name: "unpriced", Upstream: "sim"})
		})
		p.apply(1, spendLimit)
		for range 2 { // Each reserves 4,096 tokens, or 4 cents.
			openStream(t, g, completions, chat("sim-large", "sim: tokens=9 stall=1", `,"stream":true,"max_tokens":64000`)).next(t)
		}
		for _, tc := range []struct{ path, request, want string }{
			{completions, chat("sim-large", "hello", `,"max_tokens":64000`), "spend limit of $0.10 per day is reserved"},
			{completions, chat("sim-large", strings.Repeat("long ", 50_000)), "more than the whole"},
			{completions, chat("unpriced", "hello"), "andon_no_price"},
			{"/v1/audio/speech", `{"model":"sim-large","input":"hello"}`, "andon_no_price"},
			{completions, chat("sim-small", "hello", `,"max_tokens":64000`), "chatcmpl-"},
		} {
			if a := send(t, g, tc.path, tc.request); !strings.Contains(a.body, tc.want) {
				t.Errorf("want %q: %+v", tc.want, a)
			}
		}
	})
}
