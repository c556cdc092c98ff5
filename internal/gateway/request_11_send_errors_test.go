package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestOutgoing_HeadersAndTrailersOfIntermediariesAreDropped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "{}") })
		g := newPlane(t).start(startSim(t), func(c *Config) {
			toProvider(pr, "provider-secret")(c)
			c.Upstreams[0].DropHeaders, c.Upstreams[0].PassHeaders = []string{"x-acme-*"}, []string{"via"}
		})
		req := must(http.NewRequest("POST", "http://"+g.Addr()+"/v1/chat/completions", io.MultiReader(strings.NewReader(chat("sim-large", "x")))))
		req.Header = http.Header{"Authorization": {"Bearer " + secret}, "Cf-Ray": {"1"}, "X-Acme-User": {"1"}, "Via": {"1"}, "Anthropic-Beta": {"1"}}
		req.Trailer = http.Header{"Cf-Connecting-Ip": {"1"}}
		must(bubble.Client(t).Do(req)).Body.Close()
		got, _ := pr.last()
		for name, want := range map[string]string{"Cf-Ray": "", "X-Acme-User": "", "Cf-Connecting-Ip": "", "Via": "1", "Anthropic-Beta": "1"} {
			if value := got.Header.Get(name) + got.Trailer.Get(name); value != want {
				t.Errorf("%s = %q, want %q", name, value, want)
			}
		}
	})
}

// This test needs the real clock, because bubbles cannot share the pool of zstd decoders.
func TestOutgoing_CompressedResponsesAreDecodedOrRefused(t *testing.T) {
	t.Parallel()
	const text = `{"choices":[],"usage":{"prompt_tokens":1,"completion_tokens":9000}}`
	pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Content-Encoding", r.Header.Get("X-Claimed"))
		io.WriteString(w, packed(t, r.Header.Get("X-Used"), text))
	})
	g := newPlane(t).start(startSim(t), toProvider(pr, ""))
	ask := func(used, claimed string) answer { // With Accept-Encoding set, Go's client does not decompress.
		return send(t, g, "/v1/chat/completions", chat("sim-large", "x"), "X-Used", used, "X-Claimed", claimed, "Accept-Encoding", "gzip")
	}
	for _, coding := range []string{"gzip", "br", "zstd", "deflate"} {
		if a := ask(coding, coding); a.status != 200 || a.body != text || a.header.Get("Content-Encoding") != "" {
			t.Errorf("%s: status %d, body %q", coding, a.status, a.body)
		}
	}
	for _, claimed := range []string{"lzma", "gzip"} {
		if a := ask("br", claimed); a.status != 502 || !strings.Contains(a.body, "upstream_unreadable") {
			t.Errorf("%s: status %d, body %q", claimed, a.status, a.body)
		}
	}
}

// This test sets environment variables, so it cannot run in parallel.
func TestOutgoing_RefusalOfAProxyIsNotBlamedOnTheKey(t *testing.T) {
	bubble.Run(t, func(t *testing.T) {
		proxy := newProvider(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", http.StatusForbidden) })
		http.ProxyFromEnvironment(must(http.NewRequest("GET", proxy.URL, nil))) // It keeps what it reads first, for all tests.
		t.Setenv("https_proxy", "http://user:password@"+proxy.Listener.Addr().String())
		t.Setenv("no_proxy", "other.test")
		g := newPlane(t).start(startSim(t), func(c *Config) {
			toProvider(proxy, "provider-secret")(c)
			c.Upstreams[0].BaseURL = "https://provider.test"
		})
		a := send(t, g, "/v1/chat/completions", chat("sim-large", "x"))
		if a.status != 502 || !strings.Contains(a.body, "upstream_proxy_failed") || !strings.Contains(a.body, proxy.URL) || strings.Contains(a.body, "password") {
			t.Errorf("status %d, body %s", a.status, a.body)
		}
		if notice := g.catalog().DescribeMisconfigured(); notice != "" {
			t.Errorf("The operator is told: %s", notice)
		}
	})
}

func TestOutgoing_FailureSaysWhetherTheRequestWasSent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		for _, c := range []struct{ scheme, want, retry string }{
			{"https", "was not sent", "true"}, // The TLS handshake fails.
			{"http", "may have received", "false"},
		} {
			g := newPlane(t).start(startSim(t), func(config *Config) {
				pass(config)
				config.Upstreams[0].BaseURL = c.scheme + "://" + pr.Listener.Addr().String()
			})
			a := send(t, g, "/v1/vector_stores", `{"name":"acme"}`)
			if a.status != 502 || !strings.Contains(a.body, c.want) || a.header.Get("X-Should-Retry") != c.retry {
				t.Errorf("%s: got %+v", c.scheme, a)
			}
		}
	})
}
