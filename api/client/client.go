// Package client is the client of the control plane's HTTP API. Call sends a request and
// decodes the answer into a type of package api. It ignores unknown members, since the control
// plane may be newer.
package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/internal/lib/credential"
	"andon/internal/lib/netproxy"
)

// MaxAnswer limits the size of an answer, in bytes.
const MaxAnswer = 64 << 20

// LateAfter is the time after which Client.Late is called if there is no answer yet.
const LateAfter = 2 * time.Second

// Client sends requests to the control planes of one installation. It does not follow redirects, so
// that the token is only sent to the configured addresses.
type Client struct {
	Base  string // scheme, host and port; of the first address if there are several
	Token string // an operator's token or a caller's key; "": none is sent
	HTTP  *http.Client
	From  string // where Base was found, for errors

	Late    func(answered <-chan struct{}) // called when an answer is late; answered is closed when it arrives; may be nil
	Explain func(error) error              // can add advice to an error; may be nil
	Warn    func(text string)              // called with the api.WarningHeader of a command that has succeeded; may be nil

	servers *serverList // nil with one address
}

// Trusted says which certificates a client accepts as the control plane's.
type Trusted = credential.Trusted

// New returns a client for an address such as https://andon.example.com:7070 or 127.0.0.1:7070.
// ca holds the authorities that the control plane's certificate may come from; nil means those
// of the system. An https address is reached through HTTPS_PROXY, or directly if that proxy fails.
//
// address can list several control planes, separated by commas. The client then skips those that are
// down or frozen. It repeats a request only if that is safe: a read, a new correction with [Once], or
// a command that reached no leader.
func New(address, token string, ca *credential.Trusted) (*Client, error) {
	return NewWithDialer(address, token, ca, new(net.Dialer).DialContext)
}

// dialTimeout limits how long a client tries to open one connection.
const dialTimeout = 10 * time.Second

// NewWithDialer is like [New], but the client opens its connections with dial, including those to a proxy.
func NewWithDialer(address, token string, ca *credential.Trusted, dial func(ctx context.Context, network, address string) (net.Conn, error)) (*Client, error) {
	c := &Client{Base: address, Token: token, HTTP: HTTP(), From: address}
	scheme := "http://"
	if ca != nil {
		scheme = "https://"
		c.HTTP.Transport.(*http.Transport).TLSClientConfig = ca.Client(nil, nil)
	}
	transport := c.HTTP.Transport.(*http.Transport)
	direct := func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return dial(ctx, network, address)
	}
	tunnels := map[string]func(context.Context, string, string) (net.Conn, error){} // by host and port
	var bases []string
	for base := range strings.SplitSeq(address, ",") {
		if base = strings.TrimSpace(base); !strings.Contains(base, "://") {
			base = scheme + base
		}
		u, err := url.Parse(base)
		if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil {
			return nil, errors.New("the control plane's address must be an http:// or https:// URL without a user name")
		}
		if u.Scheme == "https" {
			scheme = "https://" // a later address without a scheme must not get the token in plaintext
		}
		if proxy, _ := netproxy.For(base); proxy != nil && u.Scheme == "https" { // Over plain HTTP, the proxy would see the token.
			tunnels[net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))] = proxy.TunnelOr(direct)
		}
		bases = append(bases, strings.TrimRight(base, "/"))
	}
	if len(bases) > MaxServers {
		return nil, fmt.Errorf("there are %d addresses of control planes, but at most %d are allowed", len(bases), MaxServers)
	}
	if c.Base = bases[0]; len(bases) > 1 {
		c.servers = &serverList{bases: bases}
	}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if tunnel := tunnels[address]; tunnel != nil {
			return tunnel(ctx, network, address)
		}
		return direct(ctx, network, address)
	}
	return c, nil
}

// HTTP returns the http.Client that a Client starts from: it uses no proxy and does not follow redirects.
func HTTP() *http.Client {
	return &http.Client{
		Transport: &http.Transport{Proxy: nil, DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, ResponseHeaderTimeout: 60 * time.Second, MaxIdleConnsPerHost: 4,
			TLSHandshakeTimeout: handshakeTimeout,
			IdleConnTimeout:     5 * time.Second}, // less than the control plane waits, so that no command is sent just as it closes
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		},
	}
}

// handshakeTimeout ends the wait for a frozen control plane, whose kernel still accepts connections.
const handshakeTimeout = 10 * time.Second

// Upload is a request body that is streamed unchanged.
type Upload struct {
	Body io.Reader
	Size int64 // in bytes; -1: unknown
}

// Once returns the header with an idempotency key: a request that creates something creates it
// only once, however often it is sent.
func Once(key string) http.Header { return http.Header{"Idempotency-Key": {key}} }

// Call sends a request to a path below /api/v1 and decodes the answer into a T. in is an
// Upload, or a value that is sent as JSON, or nil for no body. Errors are those of Send, and
// Waiting.
func Call[T any](ctx context.Context, c *Client, method, path string, in any) (T, error) {
	var out T
	err := c.Do(ctx, method, path, nil, in, &out)
	return out, err
}

// Do is Call with a header. It decodes the answer into out, unless out is nil.
func (c *Client) Do(ctx context.Context, method, path string, header http.Header, in, out any) error {
	resp, err := c.Send(ctx, method, path, header, in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := bytes.NewBuffer(make([]byte, 0, min(max(resp.ContentLength, 0), 1<<20)+bytes.MinRead))
	if _, err := body.ReadFrom(io.LimitReader(resp.Body, MaxAnswer)); err != nil {
		return fmt.Errorf("cannot read the response from %s: %w", c.Current(), err)
	}
	data := body.Bytes()
	if resp.StatusCode == http.StatusAccepted {
		if w := readWaiting(data); w != nil {
			return w
		}
	}
	if out == nil || len(data) == 0 {
		return nil
	}
	if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("cannot parse the response from %s%s: %w", c.Current(), path, err)
	}
	return nil
}

// Pages reads a list to its end and calls page with each answer. If an answer is not the last,
// its member "next" says where the next one begins.
func (c *Client) Pages(ctx context.Context, path string, page func(jsontext.Value) error) error {
	for next, more := "", ""; ; {
		raw, err := Call[jsontext.Value](ctx, c, http.MethodGet, path+more, nil)
		if err != nil {
			return err
		}
		var list struct {
			Next string `json:"next"`
		}
		if len(raw) > 0 {
			if err := json.Unmarshal(raw, &list); err != nil {
				return fmt.Errorf("cannot parse the control plane's response: %w", err)
			}
		}
		if err := page(raw); err != nil || list.Next == "" {
			return err
		}
		if list.Next == next {
			return errors.New("cannot read the rest of the list, because the control plane keeps returning the same page")
		}
		next = list.Next
		more = "?after=" + url.QueryEscape(next)
		if strings.Contains(path, "?") {
			more = "&" + more[1:]
		}
	}
}

// Send returns a 2xx response, whose body the caller must close. Otherwise the error is a
// *Problem if the control plane has answered, and wraps an *Unreached if it has not.
func (c *Client) Send(ctx context.Context, method, path string, header http.Header, in any) (*http.Response, error) {
	resp, err := c.send(ctx, method, path, header, in)
	if err != nil && c.Explain != nil {
		err = c.Explain(err)
	}
	if resp != nil && c.Warn != nil && resp.Header.Get(api.WarningHeader) != "" {
		c.Warn(resp.Header.Get(api.WarningHeader))
	}
	return resp, err
}

func (c *Client) send(ctx context.Context, method, path string, header http.Header, in any) (*http.Response, error) {
	if _, isUpload := in.(Upload); c.Late != nil && !isUpload { // uploads may take long
		answered := make(chan struct{})
		defer close(answered)
		defer time.AfterFunc(LateAfter, func() { c.Late(answered) }).Stop()
	}
	if c.hasSeveral() {
		return c.sendToAny(ctx, method, path, header, in)
	}
	return c.sendTo(ctx, c.Base, method, path, header, in)
}

func (c *Client) sendTo(ctx context.Context, base, method, path string, header http.Header, in any) (*http.Response, error) {
	var body io.Reader
	text, isText := in.(Upload)
	switch {
	case isText:
		body = text.Body
	case in != nil:
		b, err := json.Marshal(in)
		if err != nil {
			return nil, fmt.Errorf("cannot encode the request to the control plane: %w", err)
		}
		body = bytes.NewReader(b)
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, method, base+"/api/v1"+path, body)
	if err != nil {
		return nil, fmt.Errorf("cannot build the request to the control plane: %w", err)
	}
	maps.Copy(req.Header, header)
	if key := req.Header["Idempotency-Key"]; key != nil && !isRepeatable(method, path, header) {
		// Under this spelling, net/http does not take the key as permission to repeat the request.
		delete(req.Header, "Idempotency-Key")
		maps.Copy(req.Header, http.Header{"idempotency-key": key})
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	switch {
	case isText:
		if header["Content-Type"] == nil {
			req.Header.Set("Content-Type", "text/plain; charset=utf-8")
		}
		req.ContentLength = text.Size
	case in != nil:
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		var op *net.OpError
		// net/http itself repeats a request with an idempotency key, so a failed dial may be its second attempt.
		unsent := errors.As(err, &op) && op.Op == "dial" && !connected.Load()
		return nil, c.describeUnreached(ctx, err, method != http.MethodGet && !unsent)
	}
	if resp.StatusCode/100 != 2 {
		defer resp.Body.Close()
		return nil, ReadProblem(resp)
	}
	return resp, nil
}

func (c *Client) describeUnreached(ctx context.Context, err error, unsure bool) error {
	if ctx.Err() == nil {
		err = &Unreached{Err: err, Unsure: unsure}
	}
	return fmt.Errorf("cannot reach the control plane (address from %s): %w", c.From, err)
}

// Healthy reports whether the control plane accepts commands. It answers this quickly, while
// other answers can be late because gateways are asked first.
func (c *Client) Healthy() bool {
	healthy, _ := c.probeHealth(context.Background(), c.Current(), time.Second)
	return healthy
}

// Waiting is the error of a command that was accepted but waits until others have approved it.
type Waiting struct{ api.Waiting }

// readWaiting reads an answer with the status 202; nil if it names no request for approval.
func readWaiting(data []byte) *Waiting {
	w := &Waiting{}
	warning := json.UnmarshalFunc(func(b []byte, x *api.Warning) error {
		if jsontext.Value(b).Kind() == '"' { // those of a restoration are texts
			return json.Unmarshal(b, &x.Detail)
		}
		return json.Unmarshal(b, x)
	})
	if json.Unmarshal(data, &w.Waiting, json.WithUnmarshalers(warning)) != nil || w.Approval.ID == "" {
		return nil
	}
	return w
}

func (w *Waiting) Error() string {
	return "the change is waiting for approval from another operator (" + w.Approval.ID + ")"
}
