package gateway

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/smithy-go/eventstream"

	ownstream "andon/internal/wire/eventstream"

	"andon/internal/lib/testx/bubble"
)

// bedrockRoute is one way to generate with claude-x on Bedrock.
type bedrockRoute struct {
	action, format string
	tools, limit   string // members of a request
}

var bedrockRoutes = func() (all []bedrockRoute) {
	for _, action := range []string{"converse", "converse-stream"} {
		all = append(all, bedrockRoute{action, converseBody, `,"toolConfig":{"tools":[{"toolSpec":{"name":"run_sql","inputSchema":{"json":{}}}},` +
			`{"toolSpec":{"name":"look_up","inputSchema":{"json":{}}}}]}`, `"maxTokens":7`})
	}
	for _, action := range []string{"invoke", "invoke-with-response-stream"} {
		all = append(all, bedrockRoute{action, claudeBody, `,"tools":[{"name":"run_sql","input_schema":{}},{"name":"look_up","input_schema":{}}]`, `"max_tokens":7`})
	}
	return all
}()

func (r bedrockRoute) path() string            { return "/model/" + awsID + "/" + r.action }
func (r bedrockRoute) streams() bool           { return strings.HasSuffix(r.action, "stream") }
func (r bedrockRoute) body(text string) string { return fmt.Sprintf(r.format, text, "") }

var chunkBytes, textMember = regexp.MustCompile(`"bytes":"([^"]*)"`), regexp.MustCompile(`"text":"([^"]*)"`)

// decodeFrames reads an event stream with AWS's own decoder. It returns a line for each frame, with the name of an
// exception in front and the vendor's events decoded.
func decodeFrames(t *testing.T, stream string) (lines string) {
	t.Helper()
	for r := strings.NewReader(stream); r.Len() > 0; {
		m, err := eventstream.NewDecoder().Decode(r, nil)
		if err != nil {
			t.Fatalf("AWS's decoder fails after %q: %v", lines, err)
		}
		if chunk := chunkBytes.FindSubmatch(m.Payload); chunk != nil {
			m.Payload = must(base64.StdEncoding.DecodeString(string(chunk[1])))
		}
		if name := m.Headers.Get(":exception-type"); name != nil {
			lines += name.String() + " "
		}
		lines += string(m.Payload) + "\n"
	}
	return lines
}

// ask returns a response as text, whether it has frames or not.
func (k *clouds) ask(t *testing.T, path, body string) string {
	t.Helper()
	a := send(t, k.g, path, body)
	if a.header.Get("Content-Type") == ownstream.ContentType {
		return decodeFrames(t, a.body)
	}
	return a.header.Get("X-Amzn-Errortype") + " " + a.body
}

func joinTexts(response string) (text string) {
	for _, m := range textMember.FindAllStringSubmatch(response, -1) {
		text += m[1]
	}
	return text
}

func capability(params string) string { return `"kind":"capability","params":{` + params + `}` }

func filterQuartz(direction, action string) string {
	return capability(fmt.Sprintf(`"filter":{"direction":%q,"detector":"patterns","patterns":["rose quartz"],"action":%q}`, direction, action))
}

func eachBedrockRoute(t *testing.T, test func(*testing.T, *clouds, bedrockRoute)) {
	t.Parallel()
	for _, r := range bedrockRoutes {
		t.Run(r.action, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) { test(t, startClouds(t), r) })
		})
	}
}

func TestBedrock_Refusals(t *testing.T) {
	eachBedrockRoute(t, func(t *testing.T, k *clouds, r bedrockRoute) {
		for action, exception := range map[string]string{
			hardStop: "ModelErrorException", `"kind":"access","params":{"mode":"block"}`: "AccessDeniedException",
			`"kind":"use","params":{"use_case":"medical"}`: "AccessDeniedException",
			filterQuartz("input", "block"):                 "AccessDeniedException", capability(`"clamp":{"context_tokens":1}`): "ValidationException",
		} {
			k.during(action, "claude-x", func(id string) {
				if a := send(t, k.g, r.path(), r.body("a bag of rose quartz"), "Andon-Use-Case", "medical"); a.header.Get("X-Amzn-Errortype") != exception || !strings.Contains(a.body, id) {
					t.Errorf("%s: %d %v %s", action, a.status, a.header, a.body)
				}
			})
		}
		if got := k.sim.Requests(); len(got) > 0 {
			t.Errorf("%d refused requests reached the provider", len(got))
		}
		for _, limit := range []string{`"requests","limit":1`, `"output_tokens","limit":1000`} {
			k.during(`"kind":"rate","params":{"window":"24h","metric":`+limit+`}`, "claude-x", func(id string) {
				for i := range 3 { // Each uses 900 tokens.
					if got := k.ask(t, r.path(), r.body("sim: tokens=900")); i == 0 && strings.Contains(got, "Exception") || i == 2 && !strings.HasPrefix(got, "ServiceQuotaExceededException") {
						t.Errorf("%s, request %d: %.300s", limit, i, got)
					}
				}
			})
		}
	})
}

func TestBedrock_ChangesRequests(t *testing.T) {
	eachBedrockRoute(t, func(t *testing.T, k *clouds, r bedrockRoute) {
		for _, tc := range []struct{ action, has, lacks string }{
			{capability(`"clamp":{"output_tokens":7}`), r.limit, "900"},
			{capability(`"disable":["tool:run_sql"]`), "look_up", "run_sql"},
			{capability(`"instruct":{"add":"Be brief."}`), "Be brief.", "nothing"},
			{filterQuartz("input", "redact"), "a bag of", "quartz"},
			{capability(`"pin":"claude-x-20250101"`), "claude-x-20250101-v1%3A0/" + r.action, "20260101"},
			{hardStop + `,"fallback":"claude-y-aws"`, "anthropic.claude-y-v1/" + r.action, "claude-x"},
		} {
			k.during(tc.action, "claude-x", func(string) {
				arrived := k.expect(200, "", r.path(), fmt.Sprintf(r.format, "a bag of rose quartz", r.tools))
				if got := arrived.Path + string(arrived.Body); !strings.Contains(got, tc.has) || strings.Contains(got, tc.lacks) {
					t.Errorf("%s: the provider got %s", tc.action, got)
				}
			})
		}
	})
}

func TestBedrock_FiltersResponses(t *testing.T) {
	eachBedrockRoute(t, func(t *testing.T, k *clouds, r bedrockRoute) {
		for _, action := range []string{"redact", "cut", "block"} {
			k.during(filterQuartz("output", action), "claude-x", func(id string) {
				got := k.ask(t, r.path(), r.body(`sim: text="a bag of rose quartz and sand"`))
				if text := joinTexts(got); strings.Contains(text, "rose") || strings.Contains(text, "sand") != (action == "redact") || strings.Contains(got, "Exception") == (action == "redact") {
					t.Errorf("%s: %s", action, got)
				}
			})
		}
		next := watchHolds(t, k.plane)
		k.apply(1, holdDrops)
		for _, allow := range []bool{false, true} {
			done := sendLater(t, k.g, r.path(), fmt.Sprintf(r.format, dropUsers, r.tools))
			k.g.holds.Settle(next().ID, allow)
			got := <-done
			if r.streams() && !strings.HasPrefix(got, "{") {
				got = decodeFrames(t, got)
			}
			if strings.Contains(got, "run_sql") != allow {
				t.Errorf("held and allowed=%v: %s", allow, got)
			}
		}
	})
}

func TestBedrock_StopEndsRunningRequests(t *testing.T) {
	eachBedrockRoute(t, func(t *testing.T, k *clouds, r bedrockRoute) {
		done := sendLater(t, k.g, r.path(), r.body("sim: tokens=9 stall=3"))
		active(t, k.sim, 1)
		k.await("the first tokens", func() bool { return !r.streams() || k.sim.Requests()[0].Tokens == 3 })
		k.during(hardStop, "claude-x", func(id string) {
			got := <-done
			if r.streams() && !strings.HasPrefix(got, "{") {
				lines := strings.Split(strings.TrimSpace(decodeFrames(t, got)), "\n")
				if got = lines[len(lines)-1]; !strings.HasPrefix(got, "modelStreamErrorException") {
					t.Errorf("the stream ends with %s", got)
				}
			}
			if !strings.Contains(got, id) {
				t.Errorf("the error does not name the correction: %s", got)
			}
			active(t, k.sim, 0)
		})
	})
}

func TestBedrock_UnreadableBodies(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startClouds(t)
		const path, body = "/model/meta.llama-x-v1:0/invoke", `{"prompt":"hello","max_gen_len":900}`
		if got := k.expect(200, "generation", path, body); string(got.Body) != body {
			t.Errorf("the provider got %s", got.Body)
		}
		for action, status := range map[string]int{capability(`"clamp":{"output_tokens":7}`): 400, capability(`"instruct":{"add":"Be brief."}`): 400,
			filterQuartz("input", "block"): 403, filterQuartz("output", "cut"): 403} {
			k.during(action, "llama-x", func(id string) { k.expect(status, id, path, body) })
		}
		k.during(hardStop+`,"fallback":"llama-x"`, "claude-x", func(id string) { // Only Converse has one format for both.
			k.expect(424, id, "/model/"+awsID+"/invoke", claudeHello)
			k.expect(200, "", "/model/"+awsID+"/converse", converseHello)
		})
		k.during(capability(`"clamp":{"output_tokens":7}`), "claude-x", func(string) { // Only same_as shows the vendor of an opaque ID.
			if got := k.expect(200, "", "/model/"+awsProfile+"/invoke", claudeHello); !bytes.Contains(got.Body, []byte(`"max_tokens":7`)) {
				t.Errorf("the provider got %s", got.Body)
			}
		})
	})
}

func TestBedrock_WrongInput(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, mode := range []string{"keys", "open"} {
			k := startClouds(t, func(c *Config) { c.Identity.Mode = mode })
			k.expect(401, "AWS_BEARER_TOKEN_BEDROCK", "/model/"+awsID+"/converse", converseHello,
				"Authorization", "AWS4-HMAC-SHA256 Credential=AKID/20260101/eu-central-1/bedrock/aws4_request, SignedHeaders=host, Signature=0")
			k.expect(400, `"andon"`, "/model/"+awsID+"/converse", `{"messages":`)
			k.expect(404, "prompt router", "/model/arn:aws:bedrock:r:1:default-prompt-router/anthropic.claude:1/converse", converseHello)
			k.expect(404, "bidirectional", "/model/"+awsID+"/invoke-with-bidirectional-stream", "{}")
			k.expect(404, `"andon"`, "/async-invoke", "{}")
		}
	})
}

func TestBedrock_CorruptFrames(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		frame := func(text string) []byte {
			return ownstream.AppendEvent(nil, "contentBlockDelta", fmt.Appendf(nil, `{"contentBlockIndex":0,"delta":{"text":%q}}`, text))
		}
		flip := func(at int) []byte { b := frame("corrupt"); b[(at+len(b))%len(b)] ^= 1; return b }
		prelude := func(length uint32) []byte {
			b := append(binary.BigEndian.AppendUint32(nil, length), 0, 0, 0, 0)
			return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
		}
		var stream atomic.Pointer[[]byte]
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", ownstream.ContentType)
			w.Write(*stream.Load())
		})
		k := startClouds(t, func(c *Config) { c.Upstreams[0].BaseURL = pr.URL })
		for name, corrupt := range map[string][]byte{"prelude": flip(3), "payload": flip(-6), "checksum": flip(-1), "too short": prelude(15), "too long": prelude(16<<20 + 1)} {
			for _, before := range [][]byte{nil, frame("sound")} {
				stream.Store(new(slices.Concat(before, corrupt, frame("later"))))
				got := k.ask(t, "/model/"+awsID+"/converse-stream", converseHello)
				if text := joinTexts(got); !strings.Contains(got, "upstream_corrupt_stream") || text != "" && (text != "sound" || before == nil) {
					t.Errorf("%s after %d bytes: %s", name, len(before), got)
				}
			}
		}
	})
}

func TestBedrock_PassesOnErrorsAndFailsOver(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const message = `{"message":"from AWS"}`
		var exception atomic.Pointer[string]
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			name := *exception.Load()
			if w.Header().Set("Content-Type", "application/json"); name != "" && strings.Contains(r.URL.Path, "claude-x") {
				w.Header().Set("X-Amzn-Errortype", name)
				w.WriteHeader(map[string]int{"ThrottlingException": 429, "ResourceNotFoundException": 404}[name])
			}
			io.WriteString(w, message)
		})
		k := startClouds(t, func(c *Config) {
			c.Upstreams[0].BaseURL, c.Models[0].Fallback, c.Models[0].OnWithdrawn = pr.URL, "claude-y-aws", "fallback"
		})
		exception.Store(new("ThrottlingException"))
		if got := k.ask(t, "/model/"+awsID+"/converse-stream", converseHello); got != "ThrottlingException "+message {
			t.Errorf("AWS's error became %s", got)
		}
		for _, tc := range []struct {
			exception, id string
			failsOver     bool
		}{{"", awsID, false}, {"ResourceNotFoundException", "eu.anthropic.claude-x-20260101-v2:0", false}, {"", awsID, false}, {"ResourceNotFoundException", awsID, true}} {
			exception.Store(&tc.exception)
			if a := send(t, k.g, "/model/"+tc.id+"/converse", converseHello); (a.header.Get("Andon-Fallback-From") != "") != tc.failsOver {
				t.Errorf("%+v: %d %v", tc, a.status, a.header)
			}
		}
	})
}
