package gateway

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"andon/internal/lib/testx/bubble"
)

// No answer of a provider sends a caller to an address that bypasses the gateway.
func TestNoRedirectLeavesTheGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			status := 0
			fmt.Sscan(r.Header.Get("X-Status"), &status)
			w.Header().Set("Location", "http://"+r.Host+"/elsewhere")
			w.Header().Set("Content-Type", r.Header.Get("X-Kind"))
			w.WriteHeader(status)
			if status != http.StatusNotModified {
				io.WriteString(w, "data: moved\n\n")
			}
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			toProvider(pr, "")(c)
			c.Upstreams[0].Account = "pass"
		})
		refuse := &http.Client{Transport: bubble.Transport(t), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
		ask := func(method, path, body string, status int, kind string) (*http.Response, string) {
			t.Helper()
			req := must(http.NewRequest(method, "http://"+g.Addr()+path, strings.NewReader(body)))
			req.Header.Set("Content-Type", "application/json")
			req.Header.Set("Authorization", "Bearer "+secret)
			req.Header.Set("X-Status", fmt.Sprint(status))
			req.Header.Set("X-Kind", kind)
			resp := must(refuse.Do(req))
			defer resp.Body.Close()
			return resp, string(must(io.ReadAll(resp.Body)))
		}
		type call struct{ name, method, path, body string }
		calls := []call{{"embeddings", "POST", "/v1/embeddings", `{"model":"sim-large","input":"x"}`}, {"files", "GET", "/v1/files/file-1/content", ""},
			{"batches", "GET", "/v1/batches/b-1", ""}, {"a stored response", "GET", "/v1/responses/resp-1", ""}}
		for _, w := range spoken {
			calls = append(calls, call{w.name, "POST", w.plainPath, said(w.plain, "x")}, call{w.name + ", streamed", "POST", w.path, said(w.stream, "x")})
		}
		for _, c := range calls {
			for _, status := range []int{300, 301, 302, 303, 304, 305, 307, 308, 399} {
				for _, kind := range []string{"application/json", "text/event-stream"} {
					resp, body := ask(c.method, c.path, c.body, status, kind)
					if status == http.StatusNotModified && c.method == "GET" {
						if resp.StatusCode != status || strings.Contains(resp.Header.Get("Location"), "//") {
							t.Errorf("%s: %d %v", c.name, resp.StatusCode, resp.Header)
						}
						continue
					}
					if resp.StatusCode != http.StatusBadGateway || !strings.Contains(body, "upstream_redirect") || resp.Header.Get("Location") != "" || strings.Contains(body, "elsewhere") {
						t.Errorf("%s, %d, %s: %d %v %s", c.name, status, kind, resp.StatusCode, resp.Header, body)
					}
				}
			}
		}
		conn, resp, err := dialRealtime(t, g, "?model=sim-large", func(o *websocket.DialOptions) {
			o.HTTPHeader.Set("X-Status", "307")
			o.HTTPClient.CheckRedirect = refuse.CheckRedirect
		})
		if err == nil {
			conn.CloseNow()
			t.Fatal("a session was opened")
		}
		if resp == nil || resp.StatusCode != http.StatusBadGateway || resp.Header.Get("Location") != "" {
			t.Errorf("realtime: %v %v", err, resp)
		}
	})
}

// Addresses in a provider's answer are rewritten to this gateway or removed.
func TestAddressesOfAnswersLeadHere(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			name, value := r.Header.Get("X-Name"), strings.ReplaceAll(r.Header.Get("X-Value"), "HOST", r.Host)
			w.Header().Set(name, value)
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusCreated)
			io.WriteString(w, "{}")
		})
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) {
			toProvider(pr, "")(c)
			c.Upstreams[0].BaseURL += "/base"
		})
		for _, c := range []struct{ name, value, want string }{
			{"Location", "http://HOST/base/v1/files/f-1?a=b", "/v1/files/f-1?a=b"},
			{"Location", "/base/v1/files/f-1", "/v1/files/f-1"},
			{"Location", "f-1", "f-1"},
			{"Location", "http://HOST/base/v1/files/f-1?key=secret&a=b", "/v1/files/f-1?a=b"},
			{"Location", "http://HOST/v1/files/f-1", ""}, // not below the upstream's base URL
			{"Location", "https://other.example/base/v1/files", ""},
			{"Location", "//other.example/v1", ""},
			{"Location", "http://HOST/base//other.example/v1", ""},
			{"Location", `/\other.example/v1`, ""},
			{"Location", "http:other.example", ""},
			{"Content-Location", "http://HOST/base/v1/x", "/v1/x"},
			{"Operation-Location", "http://HOST/base/v1/x", "http://GATEWAY/v1/x"},
			{"X-Goog-Upload-Url", "http://HOST/base/upload/v1beta/files?upload_id=u", "http://GATEWAY/upload/v1beta/files?upload_id=u"},
			{"X-Goog-Upload-Url", "https://other.example/upload", ""},
			{"Refresh", "0; url=http://HOST/", ""},
			{"Link", `<http://HOST/>; rel="next"`, ""},
			{"Alt-Svc", `h3=":443"`, ""},
			{"X-Accel-Redirect", "/internal", ""},
			{"X-Request-Id", "http://kept", "http://kept"},
		} {
			a := send(t, g, "/v1/chat/completions", asLarge, "X-Name", c.name, "X-Value", c.value)
			if got, want := a.header.Get(c.name), strings.ReplaceAll(c.want, "GATEWAY", g.Addr()); a.status != http.StatusCreated || got != want {
				t.Errorf("%s: %s: %d %q, want %q", c.name, c.value, a.status, got, want)
			}
		}
	})
}
