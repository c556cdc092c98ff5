//go:build real

package realtest

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coder/websocket"
)

// tinyproxyProvider answers with the headers that it has received, and greets on a WebSocket.
func tinyproxyProvider(w http.ResponseWriter, r *http.Request) {
	var headers strings.Builder
	r.Header.Write(&headers)
	if r.Header.Get("Upgrade") == "" {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"choices":[],"headers":%q}`, headers.String())
	} else if conn, err := websocket.Accept(w, r, nil); err == nil {
		conn.Write(r.Context(), websocket.MessageText, fmt.Appendf(nil, `{"type":"session.created","headers":%q}`, headers.String()))
		conn.Read(r.Context())
		conn.CloseNow()
	}
}

// spliceTo copies between a connection and a new one to an address, until one of them ends.
func spliceTo(caller net.Conn, address string) {
	defer caller.Close()
	if server, err := net.Dial("tcp", address); err == nil {
		go func() {
			io.Copy(server, caller)
			server.Close()
		}()
		io.Copy(caller, server)
	}
}

// terminateTLS returns an address that accepts TLS with a test server's certificate, and leads to another address.
func terminateTLS(t *testing.T, certified *httptest.Server, address string) string {
	listener, err := tls.Listen("tcp", "127.0.0.1:0", certified.TLS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go spliceTo(conn, address)
		}
	}()
	return listener.Addr().String()
}

// startTinyproxy starts tinyproxy with a password, and returns its address. It has no table of hosts, so it passes
// each request on to a second proxy, which alone knows that the provider's name means the test server.
func startTinyproxy(t *testing.T, provider *httptest.Server) string {
	resolver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			tinyproxyProvider(w, r)
			return
		}
		caller, _, _ := http.NewResponseController(w).Hijack()
		io.WriteString(caller, "HTTP/1.1 200 OK\r\n\r\n")
		spliceTo(caller, provider.Listener.Addr().String())
	}))
	t.Cleanup(resolver.Close)
	dir, address := t.TempDir(), freeAddress(t)
	_, port, _ := net.SplitHostPort(address)
	writeFile(t, filepath.Join(dir, "tinyproxy.conf"),
		fmt.Sprintf("Listen 127.0.0.1\nPort %s\nBasicAuth andon PASSWORD\nUpstream http %s\n", port, resolver.Listener.Addr()))
	startProcess(t, dir, nil, debianProgram(t, "tinyproxy", "tinyproxy-bin"), "-d", "-c", "tinyproxy.conf")
	eventually(t, "tinyproxy listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return address
}

// startBehindProxy runs Andon with the manual's configuration. The test server's certificate is valid for the
// provider's name here, which does not resolve.
func startBehindProxy(t *testing.T, provider *httptest.Server, proxy, password string) *installation {
	scheme, _, _ := strings.Cut(provider.URL, ":")
	ca := filepath.Join(t.TempDir(), "ca.pem")
	secure := httptest.NewTLSServer(nil) // All test servers have the same certificate.
	secure.Close()
	writeFile(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})))
	for _, name := range []string{"http_proxy", "https_proxy", "no_proxy"} { // These would win over the page's variables.
		t.Setenv(name, "")
		os.Unsetenv(name)
	}
	env := pageBlock(t, "proxies.md", "environment", "/etc/andon/acme-ca.pem", ca,
		"http://andon:PASSWORD@proxy.acme.internal:3128", strings.Replace(proxy, "://", "://andon:"+password+"@", 1))
	config := pageBlock(t, "proxies.md", "headers", "https://api.openai.com", scheme+"://provider.example.com")
	return startAndon(t, config, append(strings.Fields(env), "OPENAI_API_KEY=provider-key")...)
}

func TestTinyproxy(t *testing.T) {
	const chat = `{"model":"chat","messages":[{"role":"user","content":"Hello"}]}`
	for name, start := range map[string]func(http.Handler) *httptest.Server{
		"http": httptest.NewServer, "https": httptest.NewTLSServer, "https proxy": httptest.NewTLSServer,
	} {
		t.Run(name, func(t *testing.T) {
			provider := start(http.HandlerFunc(tinyproxyProvider))
			t.Cleanup(provider.Close)
			address := startTinyproxy(t, provider)
			proxy := "http://" + address
			if name == "https proxy" { // tinyproxy itself does not speak TLS.
				proxy = "https://" + terminateTLS(t, provider, address)
			}
			a := startBehindProxy(t, provider, proxy, "PASSWORD")
			if log := a.output(); !strings.Contains(log, proxy) || strings.Contains(log, "PASSWORD") {
				t.Errorf("The log must name the proxy without its password:\n%s", log)
			}
			header := bearer(a.key)
			header["Cf-Connecting-Ip"], header["X-Acme-User"], header["X-Acme-Project"] = "private", "private", "passed"
			checkHeaders := func(seen string) {
				t.Helper()
				if !strings.Contains(seen, "X-Acme-Project: passed") || strings.Contains(seen, "private") || strings.Contains(seen, "Proxy-Auth") {
					t.Errorf("The provider has received: %s", seen)
				}
			}
			for range 20 { // Later requests must not fail on a connection that the proxy has closed.
				checkHeaders(send(t, "POST", a.gateway+"/v1/chat/completions", chat, header).body)
			}

			options := &websocket.DialOptions{HTTPHeader: http.Header{}}
			for name, value := range header {
				options.HTTPHeader.Set(name, value)
			}
			conn, _, err := websocket.Dial(t.Context(), a.gateway+"/v1/realtime?model=chat", options)
			if err != nil {
				t.Fatal(err)
			}
			_, greeting, _ := conn.Read(t.Context())
			conn.CloseNow()
			checkHeaders(string(greeting))

			a = startBehindProxy(t, provider, proxy, "mistyped")
			r := send(t, "POST", a.gateway+"/v1/chat/completions", chat, bearer(a.key))
			if r.status != 502 || !strings.Contains(r.body, "upstream_proxy_failed") || strings.Contains(r.body+a.output(), "mistyped") {
				t.Errorf("With a wrong password: status %d, body %s", r.status, r.body)
			}
		})
	}
}
