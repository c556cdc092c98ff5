//go:build real

package realtest

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"andon/test/programs"
)

// A processor is an installation that Envoy asks about requests, with a simulated provider in another process.
type processor struct {
	*installation
	address, sim string // host and port
}

// startProcessor runs Andon with the manual's settings, and with further replacements in them.
func startProcessor(t testing.TB, replacements ...string) *processor {
	p := &processor{address: freeAddress(t), sim: freeAddress(t)}
	startProcess(t, t.TempDir(), nil, andonProgram, "serve", "sim", "--listen", p.sim).awaitReady(t, "http://"+p.sim+"/_sim/active")
	p.installation = startAndon(t, pageBlock(t, "envoy.md", "gateway", append(replacements, "10.0.1.1:8083", p.address, "10.0.0.5", "127.0.0.1",
		"{name: gpt-x}]", "{name: sim-large, fallback: sim-small}, {name: sim-small}, {name: andon-check}]\n  shutdown_delay: 0s\n  drain_timeout: 1s")...))
	return p
}

// startEnvoy runs Envoy with the manual's configuration, and returns its base URL.
func startEnvoy(t testing.TB, processor, provider string, replacements ...string) string {
	program, err := programs.InstallEnvoy(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	address, dir := freeAddress(t), t.TempDir()
	socket := strings.NewReplacer(":", ", port_value: ").Replace
	writeFile(t, filepath.Join(dir, "envoy.yaml"), pageBlock(t, "envoy.md", "envoy", append(replacements,
		socket("0.0.0.0:8080"), socket(address), socket("10.0.1.1:8083"), socket(processor), socket("10.0.2.1:8000"), socket(provider))...))
	p := startProcess(t, dir, nil, program, programs.EnvoyArguments("envoy.yaml", 1)...)
	eventually(t, "Envoy listens", func() error {
		select {
		case <-p.exited:
			t.Fatal("Envoy exited while it was starting")
		default:
		}
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return "http://" + address
}

func envoyChat(prompt string, stream bool) string {
	return fmt.Sprintf(`{"model":"sim-large","stream":%v,"messages":[{"role":"user","content":%q}]}`, stream, prompt)
}

const chatPath = "/v1/chat/completions"

// expect sends a chat request, and fails the test unless the response has this status and contains this text.
func (p *processor) expect(t *testing.T, url, body string, status int, text string) response {
	t.Helper()
	r := send(t, http.MethodPost, url+chatPath, body, bearer(p.key))
	if r.status != status || !strings.Contains(r.body, text) {
		t.Errorf("Got status %d and %s, want status %d and %q", r.status, lastLines(r.body, 3), status, text)
	}
	return r
}

// openStream returns a streamed response whose first line has arrived.
func (p *processor) openStream(client *http.Client, url, prompt string) (io.ReadCloser, error) {
	req, _ := http.NewRequest(http.MethodPost, url+chatPath, strings.NewReader(envoyChat(prompt, true)))
	req.Header.Set("Authorization", "Bearer "+p.key)
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	if _, err = resp.Body.Read(make([]byte, 1)); err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d", resp.StatusCode)
	}
	return resp.Body, err
}

// awaitActive waits until the provider has n open requests.
func (p *processor) awaitActive(t *testing.T, n int) {
	t.Helper()
	eventually(t, fmt.Sprint("the provider has ", n, " open requests"), func() error {
		body := send(t, http.MethodGet, "http://"+p.sim+"/_sim/active", "", nil).body
		if decode[struct{ Active int }](t, body).Active != n {
			return fmt.Errorf("it reports %s", body)
		}
		return nil
	})
}

// awaitRunning waits until Andon handles n requests.
func (p *processor) awaitRunning(t *testing.T, n int) {
	t.Helper()
	eventually(t, fmt.Sprint("Andon handles ", n, " requests"), func() error {
		_, value, _ := strings.Cut(send(t, http.MethodGet, p.admin+"/metrics", "", nil).body, "\nandon_live_requests ")
		if value, _, _ = strings.Cut(value, "\n"); value != fmt.Sprint(n) {
			return fmt.Errorf("it handles %s", value)
		}
		return nil
	})
}

func typedError(id string) string { return `"correction_id":"` + id + `"` }

func TestEnvoy(t *testing.T) {
	p := startProcessor(t)
	url := startEnvoy(t, p.address, p.sim)

	t.Run("passes requests", func(t *testing.T) {
		if r := p.expect(t, url, envoyChat("hello", false), 200, `"usage"`); r.header.Get("Andon-Request-Id") == "" {
			t.Errorf("The headers are %v", r.header)
		}
		p.expect(t, url, envoyChat("sim: tokens=20000", true), 200, "data: [DONE]")
		p.expect(t, url, envoyChat("sim: error=429", true), 429, `"error"`)
		if r := send(t, http.MethodGet, url+"/v1/models", "", bearer(p.key)); !strings.Contains(r.body, "andon-check") {
			t.Errorf("The list of models is %s", r.body)
		}
		if r, err := trySend(http.MethodPost, url+chatPath, envoyChat("sim: cut=3 interval=20ms", true), bearer(p.key)); err == nil {
			t.Errorf("A stream that the provider broke off looks complete: %s", r.body)
		}
	})

	t.Run("refuses without a fallback", func(t *testing.T) {
		if r := send(t, http.MethodPost, url+chatPath, envoyChat("hello", false), bearer("wrong")); r.status != 401 {
			t.Errorf("A wrong key got %v", r)
		}
		p.expect(t, url, `{"model":"other"}`, 404, "model_not_found")
		id := p.correctPartly(t, "stop", "sim-large") // It has a fallback, which Envoy cannot use.
		defer p.lift(t, id)
		if r := p.expect(t, url, envoyChat("hello", false), 503, typedError(id)); len(r.header["Content-Type"]) != 1 || r.header.Get("Content-Type") != "application/json" {
			t.Errorf("The headers are %v", r.header)
		}
	})

	t.Run("rewrites", func(t *testing.T) {
		defer p.lift(t, p.correct(t, "clamp", "sim-large", "output_tokens=7"))
		p.expect(t, url, envoyChat("sim: tokens=100", false), 200, `"completion_tokens":7`)
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		io.WriteString(w, envoyChat("sim: tokens=100", false))
		w.Close()
		r := send(t, http.MethodPost, url+chatPath, packed.String(), map[string]string{"X-Api-Key": p.key, "Content-Encoding": "gzip"})
		if !strings.Contains(r.body, `"completion_tokens":7`) {
			t.Errorf("A compressed request got %v", r)
		}
	})

	t.Run("filters", func(t *testing.T) {
		const prompt = `sim: interval=10ms text="one two three four five six seven eight the blue parrot flies"`
		id := p.correct(t, "filter", "sim-large", "--pattern", "blue parrot", "--direction", "output", "--action", "redact")
		for _, stream := range []bool{false, true} {
			if r := p.expect(t, url, envoyChat(prompt, stream), 200, "flies"); strings.Contains(r.body, "parrot") {
				t.Errorf("The phrase was not redacted: %s", r.body)
			}
		}
		p.lift(t, id)
		id = p.correct(t, "filter", "sim-large", "--pattern", "blue parrot", "--direction", "output", "--action", "block")
		defer p.lift(t, id)
		for _, stream := range []bool{false, true} {
			r := send(t, http.MethodPost, url+chatPath, envoyChat(prompt, stream), bearer(p.key))
			if strings.Contains(r.body, "parrot") || !strings.Contains(r.body, typedError(id)) || !stream && r.status == 200 {
				t.Errorf("The phrase was not blocked: %v", r)
			}
		}
	})

	for _, version := range []string{"HTTP 1.1", "HTTP 2"} {
		t.Run("ends 1,000 streams with "+version, func(t *testing.T) {
			protocols := new(http.Protocols)
			protocols.SetHTTP1(version == "HTTP 1.1")
			protocols.SetUnencryptedHTTP2(version == "HTTP 2")
			caller := &http.Client{Transport: &http.Transport{Protocols: protocols}, Timeout: patience}
			defer caller.CloseIdleConnections()
			streams := make([]io.ReadCloser, 1000)
			for i := range streams {
				var err error
				if streams[i], err = p.openStream(caller, url, []string{"sim: tokens=100000 interval=500ms", "sim: stall=1"}[i%2]); err != nil {
					t.Fatalf("Stream %d failed: %v", i, err)
				}
			}
			id := p.correct(t, "stop", "sim-large", "--fallback", "none")
			defer p.lift(t, id)
			var typed atomic.Int64
			var readers sync.WaitGroup
			for _, s := range streams {
				readers.Go(func() {
					defer s.Close()
					if text, err := io.ReadAll(s); err == nil && strings.Contains(lastLines(string(text), 1), typedError(id)) {
						typed.Add(1)
					}
				})
			}
			if readers.Wait(); typed.Load() != 1000 {
				t.Fail()
			}
			t.Logf("%d of 1000 streams, half of them silent, ended with a typed error", typed.Load())
			p.awaitActive(t, 0)
		})
	}

	t.Run("ends the streams of other APIs", func(t *testing.T) {
		const prompt = `"sim: stall=1"`
		var streams []io.ReadCloser
		for path, body := range map[string]string{
			"/v1/responses": `{"model":"sim-large","stream":true,"input":` + prompt + `}`,
			"/v1/messages":  `{"model":"sim-large","stream":true,"max_tokens":9,"messages":[{"role":"user","content":` + prompt + `}]}`,
			"/v1beta/models/sim-large:streamGenerateContent?alt=sse": `{"contents":[{"role":"user","parts":[{"text":` + prompt + `}]}]}`,
			"/v1beta/models/sim-large:streamGenerateContent":         `{"contents":[{"role":"user","parts":[{"text":` + prompt + `}]}]}`,
			"/model/sim-large/converse-stream":                       `{"messages":[{"role":"user","content":[{"text":` + prompt + `}]}]}`,
		} {
			resp, err := openRequest(http.MethodPost, url+path, body, map[string]string{"X-Api-Key": p.key, "Anthropic-Version": "2023-06-01"})
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatal(path, resp, err)
			}
			defer resp.Body.Close()
			streams = append(streams, resp.Body)
		}
		id := p.correct(t, "stop", "sim-large", "--fallback", "none")
		defer p.lift(t, id)
		for _, s := range streams {
			if text, err := io.ReadAll(s); !strings.Contains(string(text), id) { // Some APIs break off after the error.
				t.Errorf("A stream ended with %q and %v", text, err)
			}
		}
		p.awaitActive(t, 0)
	})

	t.Run("caller does not read", func(t *testing.T) {
		s, err := p.openStream(client, url, "sim: tokens=1000000")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		time.Sleep(3 * time.Second) // The buffers fill up.
		p.awaitActive(t, 1)
		defer p.lift(t, p.correct(t, "stop", "sim-large", "--fallback", "none"))
		p.awaitActive(t, 0)
	})

	t.Run("caller leaves", func(t *testing.T) {
		s, err := p.openStream(client, url, "sim: stall=1")
		if err != nil {
			t.Fatal(err)
		}
		s.Close()
		p.awaitActive(t, 0)
	})

	t.Run("caller leaves a held request", func(t *testing.T) {
		defer p.lift(t, p.correct(t, "filter", "sim-large", "--pattern", "blue parrot", "--direction", "input", "--action", "hold"))
		patient := startEnvoy(t, p.address, p.sim, "message_timeout: 5s", "message_timeout: 600s")
		ctx, leave := context.WithCancel(t.Context())
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, patient+chatPath, strings.NewReader(envoyChat("a blue parrot", false)))
		req.Header.Set("X-Api-Key", p.key)
		go client.Do(req)
		p.awaitRunning(t, 1)
		leave()
		p.awaitRunning(t, 0)
	})

	t.Run("caller half-closes", func(t *testing.T) {
		for _, stopped := range []bool{false, true} {
			if stopped {
				defer p.lift(t, p.correct(t, "stop", "sim-large", "--fallback", "none"))
			}
			conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(patience))
			req, _ := http.NewRequest(http.MethodPost, url+chatPath, strings.NewReader(envoyChat("sim: stall=1", true)))
			req.Header.Set("X-Api-Key", p.key)
			req.Write(conn)
			conn.(*net.TCPConn).CloseWrite()
			// Envoy takes this for a departure, and closes the connection.
			if text, err := io.ReadAll(conn); err != nil || stopped && strings.Contains(string(text), "200 OK") {
				t.Errorf("The caller got %q and %v", text, err)
			}
			p.awaitActive(t, 0)
		}
		p.awaitRunning(t, 0)
	})

	t.Run("requests with trailers", func(t *testing.T) {
		protocols := new(http.Protocols)
		protocols.SetUnencryptedHTTP2(true)
		caller := &http.Client{Transport: &http.Transport{Protocols: protocols}, Timeout: patience}
		defer caller.CloseIdleConnections()
		for _, c := range [][3]string{{chatPath, envoyChat("hello", false), `"usage"`}, {"/v1/batches/batch_1/cancel", "", "account_route"}} {
			req, _ := http.NewRequest(http.MethodPost, url+c[0], io.MultiReader(strings.NewReader(c[1])))
			req.Header.Set("X-Api-Key", p.key)
			req.Trailer = http.Header{"X-Sum": {"1"}}
			resp, err := caller.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			if text, _ := io.ReadAll(resp.Body); !strings.Contains(string(text), c[2]) {
				t.Errorf("%s got status %d and %s", c[0], resp.StatusCode, text)
			}
		}
		if got := send(t, http.MethodGet, "http://"+p.sim+"/_sim/requests", "", nil).body; strings.Contains(got, "batch_1") {
			t.Error("A request without a body reached the provider unchecked.")
		}
	})

	t.Run("wrong filter", func(t *testing.T) {
		for old, wrong := range map[string]string{"BUFFERED": "NONE", "FULL_DUPLEX_STREAMED": "STREAMED", "{request_body_mode": "{request_header_mode: SKIP, request_body_mode"} {
			p.expect(t, startEnvoy(t, p.address, p.sim, old, wrong), envoyChat("hello", false), 500, "envoy_misconfigured")
		}
		ignoring := startEnvoy(t, p.address, p.sim, "message_timeout: 5s", "disable_immediate_response: true")
		if r, err := trySend(http.MethodPost, ignoring+chatPath, envoyChat("hello", false), bearer("wrong")); err == nil && r.status == 200 {
			t.Errorf("A filter that ignores refusals let a request pass: %v", r)
		}
		skipping := startEnvoy(t, p.address, p.sim, "{request_body_mode", "{response_header_mode: SKIP, request_body_mode")
		if r, err := trySend(http.MethodPost, skipping+chatPath, envoyChat("hello", false), bearer(p.key)); err == nil || !strings.Contains(r.body, "envoy_misconfigured") {
			t.Errorf("Without the response's headers, the caller got %v and %v", r, err)
		}
		eventually(t, "the status shows the mistake", func() error {
			if out, err := p.tryRun("status", "--all"); !strings.Contains(out, "configured wrongly") {
				return fmt.Errorf("it is %s%v", out, err)
			}
			return nil
		})
	})

	t.Run("conformance check", func(t *testing.T) {
		provider := freeAddress(t)
		p.run(t, "gateways", "check", startEnvoy(t, p.address, provider)+"/v1", "--api-key", p.key, "--provider-listen", provider, "--min-level", "3")
	})

	t.Run("provider down", func(t *testing.T) {
		p.expect(t, startEnvoy(t, p.address, freeAddress(t)), envoyChat("hello", false), 503, "upstream connect error")
	})

	t.Run("own provider", func(t *testing.T) { testEnvoyWithOwnProvider(t, p) })

	t.Run("shutdown and crash", func(t *testing.T) {
		s, err := p.openStream(client, url, "sim: stall=1")
		if err != nil {
			t.Fatal(err)
		}
		p.stop(t)
		if text, err := io.ReadAll(s); err != nil || !strings.Contains(string(text), `"code":"andon_shutting_down"`) {
			t.Errorf("At shutdown, the stream ended with %s and %v", text, err)
		}
		p.expect(t, url, envoyChat("hello", false), 503, "")

		p.restart(t)
		eventually(t, "Envoy reaches Andon again", func() (err error) {
			s, err = p.openStream(client, url, "sim: tokens=100000 interval=50ms")
			return err
		})
		p.kill()
		if _, err := io.ReadAll(s); err == nil {
			t.Error("After a crash, the stream looks complete.")
		}
		p.awaitActive(t, 0)
	})
}

// testEnvoyWithOwnProvider tests what the simulator cannot show.
func testEnvoyWithOwnProvider(t *testing.T, p *processor) {
	headersSent := make(chan struct{}, 1)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header()["X-Twice"] = []string{"a", "b"}
		switch r.URL.RawQuery {
		case "headers-only":
			w.Header().Set("Content-Type", "text/event-stream")
			w.(http.Flusher).Flush()
			headersSent <- struct{}{}
			<-r.Context().Done()
		case "trailers":
			w.Header().Set("Trailer", "X-Sum")
			io.WriteString(w, "{}")
			w.Header().Set("X-Sum", "1")
		case "empty":
			w.WriteHeader(http.StatusNoContent)
		default:
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"headers":%q,"body":"%x","padding":%q}`, fmt.Sprint(r.Header), sha256.Sum256(body), strings.Repeat("x", len(body)))
		}
	}))
	defer provider.Close()
	url := startEnvoy(t, p.address, provider.Listener.Addr().String(), "message_timeout: 5s", "message_timeout: 2s",
		"- name: provider", "- name: provider\n      http_protocol_options: {enable_trailers: true}")

	large := envoyChat(strings.Repeat("word ", 1<<20), false)
	r := p.expect(t, url, large, 200, fmt.Sprintf("%x", sha256.Sum256([]byte(large))))
	got := decode[struct{ Headers, Padding string }](t, r.body)
	if h := got.Headers; strings.Contains(h, p.key) || strings.Contains(h, "gzip") || !strings.Contains(h, "PROVIDER_KEY") || len(got.Padding) != len(large) || len(r.header["X-Twice"]) != 2 {
		t.Errorf("The provider got %s, and the caller got %v and %d bytes", h, r.header, len(got.Padding))
	}
	if r := send(t, http.MethodPost, url+chatPath+"?empty", envoyChat("hello", false), bearer(p.key)); r.status != http.StatusNoContent {
		t.Errorf("An empty response became %v", r)
	}

	if r := send(t, http.MethodPost, url+chatPath+"?trailers", envoyChat("hello", false), bearer(p.key)); r.body != "{}" {
		t.Errorf("A response with trailers became %v", r)
	}

	ended := make(chan response)
	go func() {
		r, _ := trySend(http.MethodPost, url+chatPath+"?headers-only", envoyChat("hello", true), bearer(p.key))
		ended <- r
	}()
	<-headersSent
	time.Sleep(3 * time.Second) // message_timeout must not apply to the unanswered headers.
	id := p.correct(t, "stop", "sim-large", "--fallback", "none")
	defer p.lift(t, id)
	if r := <-ended; r.status != 503 || !strings.Contains(r.body, typedError(id)) {
		t.Errorf("A stream that was stopped before its first byte got %v", r)
	}
}

func TestEnvoy_TLS(t *testing.T) {
	p := startProcessor(t, "mode: off", "mode: auto")
	url := startEnvoy(t, p.address, p.sim, "circuit_breakers:", `transport_socket:
        name: tls
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
          common_tls_context: {alpn_protocols: [h2], validation_context: {trusted_ca: {filename: "`+filepath.Join(p.dir, "data", "ca.crt")+`"}}}
      circuit_breakers:`)
	p.expect(t, url, envoyChat("hello", false), 200, `"usage"`)
	p.expect(t, startEnvoy(t, p.address, p.sim), envoyChat("hello", false), 503, "")
}

func TestEnvoy_ObservabilityMode(t *testing.T) {
	for _, mode := range []string{"observe", "enforce"} {
		t.Run(mode, func(t *testing.T) {
			p := startProcessor(t, "  identity: {mode: keys", "  name: gw-1\n  mode: "+mode+"\n  identity: {mode: open")
			lines := strings.Split(strings.TrimSpace(pageBlock(t, "envoy.md", "observability")), "\n")
			url := startEnvoy(t, p.address, p.sim, "failure_mode_allow: false", strings.Join(lines, "\n"+strings.Repeat(" ", 22)),
				"processing_mode: {request_body_mode: BUFFERED", "# ")
			p.expect(t, url, envoyChat("hello", false), 200, `"usage"`)
			eventually(t, "the gateway reports no capabilities", func() error {
				if out := p.run(t, "gateways", "-o", "json"); strings.Contains(out, `"refuse"`) || !strings.Contains(out, `"ext_proc"`) {
					return fmt.Errorf("the gateways are %s", out)
				}
				return nil
			})
			if out, err := p.tryRun("stop", "sim-large", "--reason", "a trial"); err == nil || !strings.Contains(err.Error(), "exit status 4") {
				t.Errorf("The stop does not report a gap: %s%v", out, err)
			}
			p.expect(t, url, envoyChat("sim: tokens=5 interval=20ms", true), 200, "data: [DONE]")
			if mode == "observe" {
				send(t, http.MethodPost, url+"/v1/summaries", "{}", nil)
				send(t, http.MethodPost, url+chatPath, `{"model":"other","messages":[]}`, nil)
				// Many clients send the body after the headers, so Envoy reports its end separately.
				req, _ := http.NewRequest(http.MethodPost, url+chatPath, iotest.OneByteReader(strings.NewReader(envoyChat("hello", false))))
				req.ContentLength = int64(len(envoyChat("hello", false)))
				if resp, err := client.Do(req); err == nil {
					io.Copy(io.Discard, resp.Body)
					resp.Body.Close()
				}
				eventually(t, "the report has the requests", func() error {
					out := p.run(t, "gateways", "report", "gw-1", "-o", "json")
					if r := decode[struct {
						Requests    int
						Corrections []any
					}](t, out); r.Requests != 5 || len(r.Corrections) != 1 ||
						!strings.Contains(out, "POST /v1/summaries") || !strings.Contains(out, `"other"`) {
						return fmt.Errorf("it is %s", out)
					}
					return nil
				})
				if out := p.run(t, "requests", "-o", "json"); strings.Contains(out, "upstream_unreachable") {
					t.Errorf("Served requests are recorded as failed: %s", out)
				}
			}
			s, err := p.openStream(client, url, "sim: tokens=20 interval=50ms")
			if err != nil {
				t.Fatal(err)
			}
			p.kill()
			if text, err := io.ReadAll(s); err != nil || !strings.Contains(string(text), "data: [DONE]") {
				t.Errorf("When Andon crashed, a stream ended with %s and %v", lastLines(string(text), 1), err)
			}
			p.expect(t, url, envoyChat("hello", false), 200, `"usage"`)
		})
	}
}
