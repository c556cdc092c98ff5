package upstream

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
)

// These tests set environment variables, so they cannot run in parallel.

func setProxyVariables(t *testing.T, proxy, exceptions string) {
	t.Setenv("http_proxy", proxy)
	t.Setenv("https_proxy", proxy)
	t.Setenv("no_proxy", exceptions)
}

// behindProxy returns the host of a URL whose connections all go to a proxy on loopback.
func behindProxy(t *testing.T, base, proxy string) *Host {
	t.Helper()
	setProxyVariables(t, proxy, "other.test")
	h, err := New(netx.Network{}, base)
	if err == nil {
		h.Proxy, err = netproxy.For(base)
	}
	if err != nil || h.Proxy == nil {
		t.Fatalf("%s has no proxy: %v", base, err)
	}
	t.Cleanup(h.CloseIdle)
	return h
}

// splice connects a client of a proxy with a test server.
func splice(client net.Conn, server *httptest.Server) {
	defer client.Close()
	if conn, err := net.Dial("tcp", server.Listener.Addr().String()); err == nil {
		go func() {
			io.Copy(conn, client)
			conn.Close()
		}()
		io.Copy(client, conn)
	}
}

func describeRequest(w http.ResponseWriter, r *http.Request) {
	fmt.Fprintf(w, "%s %s %s", r.Host, r.RequestURI, r.Header["Proxy-Authorization"])
}

func TestProxy_TunnelsHTTPSAndKeepsTheTunnel(t *testing.T) {
	provider := httptest.NewTLSServer(http.HandlerFunc(describeRequest))
	roots := hostOf(t, provider).tls.RootCAs
	asked := make(chan string, 10)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Method + " " + r.RequestURI + " " + r.Header.Get("Proxy-Authorization")
		conn, _, _ := http.NewResponseController(w).Hijack()
		io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		splice(conn, provider)
	}))
	defer proxy.Close()
	h := behindProxy(t, "https://example.com", "u:p%40ss@"+proxy.Listener.Addr().String())
	h.Trust(roots)
	for range 2 {
		if _, text, err := fetch(t, h, "POST", []byte("{}")); text != "example.com /x []" {
			t.Fatalf("The provider saw %q; error: %v", text, err)
		}
	}
	if got := <-asked; got != "CONNECT example.com:443 Basic dTpwQHNz" || len(asked) > 0 {
		t.Errorf("The proxy saw %q and %d more requests.", got, len(asked))
	}
}

func TestProxy_IsHandedPlainRequests(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(describeRequest))
	defer proxy.Close()
	h := behindProxy(t, "http://provider.test:8000", "http://u:p%40ss@"+proxy.Listener.Addr().String())
	if _, text, err := fetch(t, h, "POST", nil); text != "provider.test:8000 http://provider.test:8000/x [Basic dTpwQHNz]" {
		t.Errorf("The proxy saw %q; error: %v", text, err)
	}
}

func TestProxy_SpeaksSOCKS5(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(describeRequest))
	defer provider.Close()
	proxy, stop := raw(t, func(c net.Conn) { // raw has read the greeting
		c.Write([]byte{5, 0})
		if request, _ := bufio.NewReader(c).ReadString(80); strings.Contains(request, "provider.test") { // It ends with the port.
			c.Write([]byte{5, 0, 0, 1, 0, 0, 0, 0, 0, 0})
			splice(c, provider)
		}
	})
	defer stop()
	if _, text, err := fetch(t, behindProxy(t, "http://provider.test", "socks5://"+proxy.addr), "POST", nil); text != "provider.test /x []" {
		t.Errorf("The provider saw %q; error: %v", text, err)
	}
}

func TestProxy_RefusalNamesTheProxyWithoutItsPassword(t *testing.T) {
	for _, base := range []string{"http://provider.test", "https://provider.test"} {
		for _, status := range []int{401, 403, 407} {
			proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", status) }))
			_, _, err := fetch(t, behindProxy(t, base, "http://u:secret@"+proxy.Listener.Addr().String()), "POST", nil)
			proxy.Close()
			failure, ok := errors.AsType[*netproxy.Error](err)
			if !ok || failure.Status != status || !strings.Contains(err.Error(), proxy.URL) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s, status %d: %v", base, status, err)
			}
		}
	}
}

func TestTunnelOr_ConnectsDirectlyOnlyIfTheProxyFails(t *testing.T) {
	for status, wantDirect := range map[int]bool{200: false, 403: true} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer proxy.Close()
		direct := false
		conn, err := behindProxy(t, "https://control.test", proxy.URL).Proxy.TunnelOr(func(_ context.Context, _, address string) (net.Conn, error) {
			direct = address == "control.test:443"
			return net.Dial("tcp", proxy.Listener.Addr().String())
		})(t.Context(), "tcp", "control.test:443")
		if err != nil || direct != wantDirect {
			t.Fatalf("status %d: direct = %v, error %v", status, direct, err)
		}
		conn.Close()
	}
}
