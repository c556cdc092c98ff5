// Package netproxy connects through the forward proxy that HTTPS_PROXY, HTTP_PROXY and NO_PROXY select. It is for
// clients that make their own connections; an http.Transport can use http.ProxyFromEnvironment.
//
// No error or description contains the proxy's user name or password.
package netproxy

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"
	"golang.org/x/net/proxy"
)

// maxHead limits the status line and the headers of a proxy's response to CONNECT, in bytes.
const maxHead = 64 << 10

// tunnelTimeout is how long TunnelOr waits for a tunnel.
const tunnelTimeout = 3 * time.Second

var defaultPorts = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}

// Proxy is a forward proxy. It is safe for concurrent use.
type Proxy struct {
	Address       string // host and port
	Authorization string // the value of the header Proxy-Authorization; "" without credentials

	url *url.URL
}

// For returns the proxy that the environment selects for a URL, or nil for a direct connection. It follows Go's
// rules, but returns an error for a malformed variable, which Go would ignore.
func For(target string) (*Proxy, error) {
	to, err := url.Parse(target)
	if err != nil {
		return nil, err
	}
	env := httpproxy.FromEnvironment()
	variable, value := "HTTPS_PROXY", env.HTTPSProxy
	if to.Scheme == "http" {
		variable, value = "HTTP_PROXY", env.HTTPProxy
	}
	exceptions := httpproxy.Config{HTTPProxy: "any", HTTPSProxy: "any", NoProxy: env.NoProxy + ",0.0.0.0,::"}
	if selected, _ := exceptions.ProxyFunc()(to); selected == nil || value == "" {
		return nil, nil
	}
	if !strings.Contains(value, "://") {
		value = "http://" + value
	}
	u, err := url.Parse(value)
	if err != nil || defaultPorts[u.Scheme] == "" || u.Hostname() == "" || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
		return nil, fmt.Errorf("%s is not a valid proxy address; use http://, https:// or socks5://, followed by "+
			"USER:PASSWORD@HOST:PORT or HOST:PORT, and percent-encode special characters in the password", variable)
	}
	return New(u), nil
}

// New returns the proxy at a URL, which may have credentials.
func New(u *url.URL) *Proxy {
	p := &Proxy{Address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme])), url: u}
	if u.User != nil {
		password, _ := u.User.Password()
		p.Authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password))
	}
	return p
}

// Mention returns words to append to an error about a request to a URL. They name the proxy, and are "" without one.
func Mention(target string) string {
	if p, _ := For(target); p != nil {
		return " (through the proxy " + p.String() + ")"
	}
	return ""
}

// String returns the proxy's URL without its credentials.
func (p *Proxy) String() string { return p.url.Scheme + "://" + p.Address }

// SpeaksHTTP reports whether the proxy can forward a plain HTTP request without a tunnel.
func (p *Proxy) SpeaksHTTP() bool { return p.url.Scheme == "http" || p.url.Scheme == "https" }

// Error is a failure of a proxy, or its refusal.
type Error struct {
	Proxy  *Proxy
	Status int   // of the proxy's response; 0 if there was none
	Cause  error // nil if there was a response
}

func (e *Error) Error() string {
	if e.Status != 0 {
		return fmt.Sprintf("the proxy %s responded with status %d %s", e.Proxy, e.Status, http.StatusText(e.Status))
	}
	return fmt.Sprintf("the connection through the proxy %s failed: %v", e.Proxy, e.Cause)
}

func (e *Error) Unwrap() error { return e.Cause }

// Open takes a new connection to p.Address, and returns a tunnel to target, which is a host and a port. If target is
// "", the result leads to the proxy itself. After an error, which is an *Error, conn is closed.
func (p *Proxy) Open(ctx context.Context, conn net.Conn, target string) (net.Conn, error) {
	opened := conn
	if p.url.Scheme == "https" {
		opened = tls.Client(conn, &tls.Config{ServerName: p.url.Hostname(), MinVersion: tls.VersionTLS12})
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	status, err := p.shakeHands(opened, target)
	if !stop() {
		status, err = 0, ctx.Err()
	}
	if err != nil || status/100 != 2 {
		conn.Close()
		return nil, &Error{Proxy: p, Status: status, Cause: err}
	}
	return opened, nil
}

// DialFunc is the type of http.Transport.DialContext.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// TunnelOr returns a function that connects through the proxy, and directly with dial if that fails. It is for
// internal servers, which must stay reachable in an incident even if NO_PROXY does not list them.
func (p *Proxy) TunnelOr(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		limited, cancel := context.WithTimeout(ctx, tunnelTimeout)
		defer cancel()
		conn, proxyErr := dial(limited, network, p.Address)
		if proxyErr != nil {
			proxyErr = &Error{Proxy: p, Cause: proxyErr}
		} else if conn, proxyErr = p.Open(limited, conn, address); proxyErr == nil {
			return conn, nil
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, fmt.Errorf("%w, and %v", err, proxyErr)
		}
		return conn, nil
	}
}

// shakeHands does what Open describes. It returns the status of the proxy's response, or 200 if none is due.
func (p *Proxy) shakeHands(conn net.Conn, target string) (status int, err error) {
	secure, isTLS := conn.(*tls.Conn)
	switch {
	case !p.SpeaksHTTP():
		var socks proxy.Dialer
		if socks, err = proxy.FromURL(p.url, connected{conn}); err == nil {
			_, err = socks.Dial("tcp", target)
		}
	case target != "":
		return p.sendConnect(conn, target)
	case isTLS:
		err = secure.Handshake()
	}
	if err != nil {
		return 0, err
	}
	return http.StatusOK, nil
}

func (p *Proxy) sendConnect(conn net.Conn, target string) (status int, err error) {
	req := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target}, Host: target, Header: http.Header{}}
	if p.Authorization != "" {
		req.Header.Set("Proxy-Authorization", p.Authorization)
	}
	if err := req.Write(conn); err != nil {
		return 0, err
	}
	// The buffer takes nothing from the tunnel, because in TLS and HTTP the client speaks first.
	resp, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxHead)), req)
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, nil
}

// connected is a dialer that returns an existing connection.
type connected struct{ conn net.Conn }

func (c connected) Dial(string, string) (net.Conn, error) { return c.conn, nil }
