package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// A provider that refuses the gateway's own key, or an address that is not a provider's, is the
// operator's business: the caller gets a 502, and the operator a warning.
func TestAWrongKeyIsNotTheCallersFault(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			status := 0
			fmt.Sscan(r.Header.Get("X-Status"), &status)
			w.Header().Set("Content-Type", r.Header.Get("X-Kind"))
			w.WriteHeader(status)
			io.WriteString(w, r.Header.Get("X-Answer"))
		})
		const invalid = `{"error":{"code":400,"message":"API key not valid.","status":"INVALID_ARGUMENT","details":[{"reason":"API_KEY_INVALID"}]}}`
		type answer struct {
			status int
			kind   string
			body   string
			own    int    // what callers get where the gateway sends its key
			code   string // in it
		}
		answers := []answer{
			{401, "application/json", `{"error":"bad key"}`, 502, codeKeyRefused},
			{403, "application/json", `{"error":"not for you"}`, 502, codeKeyRefused},
			{400, "application/json", invalid, 502, codeKeyRefused},
			{403, "application/json", `{"error":{"code":"misalignment_policy_violation"}}`, 403, "misalignment_policy_violation"},
			{403, "application/json", `{"code":"permission-denied","error":"Content violates usage guidelines."}`, 403, "usage guidelines"},
			{403, "application/json", `{"error":{"metadata":{"flagged_input":"x"}}}`, 403, "flagged_input"},
			{403, "application/json", `{"error":{"message":"You do not have permission to access the File x or it may not exist."}}`, 403, "File x"},
			{400, "application/json", `{"error":"what is \"API_KEY_INVALID\"?"}`, 400, "what is"},
			{200, "text/html; charset=utf-8", `<html>log in</html>`, 502, "upstream_web_page"},
			{503, "text/html", `<html>try later</html>`, 503, "try later"},
		}
		for _, own := range []bool{true, false} {
			p := newPlane(t)
			notice := ""
			p.onBeat = func(b order.Beat, _ *order.Lease) { notice = b.Notice }
			g := p.start(startSim(t), func(c *Config) {
				toProvider(pr, "")(c)
				if own {
					c.Upstreams[0].Key = "the-providers-key"
				} else {
					c.Identity.Mode = "open"
				}
			})
			for _, w := range spoken {
				for _, a := range answers {
					for _, stream := range []bool{false, true} {
						path, body := w.plainPath, said(w.plain, "x")
						if stream {
							path, body = w.path, said(w.stream, "x")
						}
						want, code := a.own, a.code
						if !own && code == codeKeyRefused {
							want, code = a.status, a.body // callers see the provider's answer to their own key
						}
						got := send(t, g, path, body, "X-Status", fmt.Sprint(a.status), "X-Kind", a.kind, "X-Answer", a.body)
						if got.status != want || !strings.Contains(got.body, code) {
							t.Errorf("own key %v, %s, %d %s: %d %s", own, path, a.status, a.body, got.status, got.body)
						}
						if code == codeKeyRefused && got.header.Get("X-Should-Retry") != "false" {
							t.Errorf("%s: clients would repeat the call", path)
						}
					}
				}
			}
			p.await("a heartbeat with the warning", func() bool { return strings.Contains(notice, "upstream sim responds with a web page") })
			ok := send(t, g, spoken[0].plainPath, said(spoken[0].plain, "x"), "X-Status", "200", "X-Kind", "application/json", "X-Answer", "{}")
			if ok.status != 200 {
				t.Error(ok.status, ok.body)
			}
			p.await("a heartbeat without it", func() bool { return notice == "" })
			if !own {
				continue
			}
			send(t, g, spoken[0].plainPath, said(spoken[0].plain, "x"), "X-Status", "401", "X-Answer", "no")
			p.await("a heartbeat with the key", func() bool {
				return strings.Contains(notice, "upstream sim rejects this gateway's API key (status 401). Correct the configuration")
			})
			resp := must(bubble.Client(t).Get("http://" + g.AdminAddr() + "/metrics"))
			text := string(must(io.ReadAll(resp.Body)))
			resp.Body.Close()
			if !strings.Contains(text, `andon_requests_total{outcome="key_refused",wire="openai"} `) || strings.Contains(text, `andon_requests_total{outcome="key_refused",wire="openai"} 0`) {
				t.Error("the metrics have no refused keys")
			}
		}
	})
}
