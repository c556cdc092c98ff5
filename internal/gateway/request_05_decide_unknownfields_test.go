package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func clampAll(clamps string) string {
	return `{"kind":"capability","params":{"clamp":{` + clamps + `}},"scope":{"all":true},"reason":"test"}`
}

func limitAll(metric string, n int) string {
	return fmt.Sprintf(`{"kind":"rate","params":{"metric":%q,"limit":%d,"window":"1h"},"scope":{"all":true},"reason":"test"}`, metric, n)
}

func TestExtensionFields_LoweredUnderCorrections(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"choices":[]}`) })
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		if a := send(t, g, "/v1/chat/completions", chat("sim-large", "x", `,"max_tokens":-1`)); a.status != 200 {
			t.Errorf("max_tokens -1 without a correction: %d %s", a.status, a.body)
		}
		for _, c := range []struct{ correction, fields, want string }{
			{clampAll(`"output_tokens":5`), `"max_tokens":3,"n_predict":40`, `"max_tokens":3,"n_predict":5`},
			{clampAll(`"output_tokens":5`), `"max_tokens":-1`, `"max_tokens":5`},
			{limitAll("output_tokens", 20), `"max_tokens":3,"n_predict":80`, `"n_predict":20`},
			{clampAll(`"choices":1`), `"n_cmpl":2`, `"n_cmpl":1`},
			{clampAll(`"temperature":0`), `"temperature":0,"dynatemp_range":2`, `"dynatemp_range":0`},
			{clampAll(`"reasoning_tokens":512`), `"extra_body":{"google":{"thinking_config":{"thinking_budget":24576}}}`, `"thinking_budget":512`},
		} {
			id := p.apply(1, c.correction)
			a := send(t, g, "/v1/chat/completions", chat("sim-large", "x", ","+c.fields))
			if _, sent := pr.last(); a.status != 200 || !strings.Contains(sent, c.want) || a.header.Get("Andon-Corrections") != id {
				t.Errorf("%s: status %d, corrections %q, sent %s", c.fields, a.status, a.header.Get("Andon-Corrections"), sent)
			}
			p.lift(1, id)
		}
	})
}

func TestUnknownFields_RefusedWhileACorrectionDependsOnThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		s := startSim(t)
		strict := p.start(s, func(c *Config) { c.Upstreams[0].UnknownFields = "refuse" })
		lenient := p.start(s, func(c *Config) { c.Name = "gw-2" })
		unknown := chat("sim-large", "x", `,"brand_new":1`)
		for correction, refused := range map[string]bool{
			clampAll(`"choices":1`):         true,
			limitAll("output_tokens", 9000): true,
			`{"kind":"capability","params":{"disable":["logprobs"]},"scope":{"all":true},"reason":"test"}`:             true,
			`{"kind":"capability","params":{"disable":["logprobs"]},"scope":{"models":["sim-small"]},"reason":"test"}`: false,
			limitAll("requests", 100):      false,
			clampAll(`"session_steps":10`): false,
		} {
			id := p.apply(2, correction)
			a := send(t, strict, "/v1/chat/completions", unknown)
			if strings.Contains(a.body, "andon_unknown_field") != refused || (a.status == 200) == refused {
				t.Errorf("%s: %d %s", correction, a.status, a.body)
			}
			if a := send(t, strict, "/v1/chat/completions", chat("sim-large", "x", `,"top_p":1,"seed":7`)); a.status != 200 {
				t.Errorf("%s, known fields: %d %s", correction, a.status, a.body)
			}
			if a := send(t, lenient, "/v1/chat/completions", unknown); a.status != 200 {
				t.Errorf("%s, without the setting: %d %s", correction, a.status, a.body)
			}
			p.lift(2, id)
		}
	})
}

// The provider ignores every limit, reports no usage, and sends ten words in each event.
func TestTokenLimit_HeldOnEveryRoute(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		routes := map[string]struct{ request, answer, event string }{
			"/v1/chat/completions": {`"messages":[],"max_tokens":3`,
				`{"choices":[{"message":{"content":%q}}]}`, `{"choices":[{"delta":{"content":%q}}]}`},
			"/v1/completions": {`"prompt":"x","max_tokens":3`, `{"choices":[{"text":%q}]}`, `{"choices":[{"text":%q}]}`},
			"/v1/responses": {`"input":"x","max_output_tokens":3`,
				`{"output":[{"type":"message","content":[{"type":"output_text","text":%q}]}]}`, `{"type":"response.output_text.delta","delta":%q}`},
			"/v1/messages": {`"messages":[],"max_tokens":3`,
				`{"type":"message","content":[{"type":"text","text":%q}]}`, `{"type":"content_block_delta","index":0,"delta":{"type":"text_delta","text":%q}}`},
			"/v1beta/models/sim-large:generateContent": {`"contents":[],"generationConfig":{"maxOutputTokens":3}`,
				`{"candidates":[{"content":{"parts":[{"text":%q}]}}]}`, `{"candidates":[{"content":{"parts":[{"text":%q}]}}]}`},
		}
		var pr *provider
		pr = newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			route := routes[strings.Replace(r.URL.Path, "streamG", "g", 1)]
			if _, body := pr.last(); !strings.Contains(body, `"stream":true`) {
				fmt.Fprintf(w, route.answer, strings.Repeat(" word", 200))
				return
			}
			w.Header().Set("Content-Type", "text/event-stream")
			for range 20 {
				fmt.Fprintf(w, "data: "+route.event+"\n\n", strings.Repeat(" word", 10))
			}
		})
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		for path, route := range routes {
			for _, stream := range []bool{false, true} {
				for _, correction := range []string{clampAll(`"output_tokens":30`), limitAll("output_tokens", 30)} {
					id, target := p.apply(1, correction), path
					if stream {
						target = strings.Replace(path, ":generateContent", ":streamGenerateContent?alt=sse", 1)
					}
					body := fmt.Sprintf(`{"model":"sim-large","stream":%v,%s}`, stream, route.request)
					req := must(http.NewRequest("POST", "http://"+g.Addr()+target, strings.NewReader(body)))
					req.Header.Set("Content-Type", "application/json")
					req.Header.Set("Authorization", "Bearer "+secret)
					resp := must(bubble.Client(t).Do(req))
					got, _ := io.ReadAll(resp.Body) // some routes break the connection after their error event
					resp.Body.Close()
					if words := strings.Count(string(got), " word"); words > 46 || !strings.Contains(string(got), `"correction_id":"`+id) {
						t.Errorf("%s, stream %v, %s: %d words: %.300s", path, stream, correction, words, got)
					}
					p.lift(1, id)
				}
			}
		}
	})
}

func TestTokenLimit_AppliesToEachPromptAndChoice(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, `{"choices":[],"usage":{"prompt_tokens":3,"completion_tokens":600}}`)
		})
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		p.apply(1, clampAll(`"output_tokens":100`))
		for prompt, want := range map[string]int{`["a","b","c"]`: 200, `["a","b"]`: 422, `[1,2,3]`: 422} {
			if a := send(t, g, "/v1/completions", `{"model":"sim-large","n":2,"max_tokens":100,"prompt":`+prompt+`}`); a.status != want {
				t.Errorf("%s: %d, want %d: %s", prompt, a.status, want, a.body)
			}
		}
	})
}

func TestInputLimit_PromptMustFit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"choices":[]}`) })
		p := newPlane(t)
		g := p.start(startSim(t), toProvider(pr, ""))
		ask := func(words int) answer {
			return send(t, g, "/v1/chat/completions", chat("sim-large", strings.Repeat("and ", words)))
		}
		for _, metric := range []string{"input_tokens", "total_tokens"} {
			id := p.apply(1, limitAll(metric, 100_000))
			if a := ask(240_000); a.status != 429 || !strings.Contains(a.body, "andon_prompt_too_large") || a.header.Get("Retry-After") != "" {
				t.Errorf("%s, more than the limit: %d %v %s", metric, a.status, a.header, a.body)
			}
			for _, step := range []struct{ words, status int }{{60_000, 200}, {60_000, 429}, {30_000, 200}} {
				if a := ask(step.words); a.status != step.status || a.status == 429 && a.header.Get("Retry-After") == "" {
					t.Errorf("%s, %d words: %d, want %d: %s", metric, step.words, a.status, step.status, a.body)
				}
			}
			p.lift(1, id)
		}
	})
}

func TestFallbackSettings_RefusedUnderAClampOfTheFallback(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		withSettings := chat("sim-small", "x", `,"fallbacks":[{"model":"sim-large","max_tokens":500}]`)
		if a := send(t, g, chatPath, withSettings); a.status != 200 {
			t.Errorf("without a correction: %d %s", a.status, a.body)
		}
		p.apply(1, `{"kind":"capability","params":{"clamp":{"output_tokens":5}},"scope":{"models":["sim-large"]},"reason":"test"}`)
		if a := send(t, g, chatPath, withSettings); !strings.Contains(a.body, "andon_unknown_field") {
			t.Errorf("under the clamp: %d %s", a.status, a.body)
		}
		if a := send(t, g, chatPath, chat("sim-small", "x", `,"fallbacks":[{"model":"sim-large"}]`)); a.status != 200 {
			t.Errorf("a fallback without settings: %d %s", a.status, a.body)
		}
	})
}

// llama.cpp reports the usage of one choice only.
func TestOutputLimit_CountsEveryChoice(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const usage = `"usage":{"prompt_tokens":3,"completion_tokens":5}`
		choice, event := `{"text":" a b c d e"}`, `data: {"choices":[{"text":" a"}]}`+"\n\n"
		for more, response := range map[string]string{
			"":         `{"choices":[` + strings.Repeat(choice+",", 3) + choice + `],` + usage + `}`,
			withStream: strings.Repeat(event, 20) + `data: {"choices":[{"finish_reason":"length"}],` + usage + "}\n\ndata: [DONE]\n\n",
		} {
			pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
				if more == withStream {
					w.Header().Set("Content-Type", "text/event-stream")
				}
				io.WriteString(w, response)
			})
			p := newPlane(t)
			g := p.start(startSim(t), toProvider(pr, ""))
			p.apply(1, limitAll("output_tokens", 40))
			for i, want := range []int{200, 200, 429} {
				if a := send(t, g, "/v1/completions", `{"model":"sim-large","prompt":"x","max_tokens":5,"n":4`+more+`}`); a.status != want {
					t.Errorf("request %d with %q: status %d, want %d", i+1, more, a.status, want)
				}
			}
		}
	})
}
