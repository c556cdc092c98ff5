package alerts

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/go-json-experiment/json"

	"andon/control/core"
)

// Bounds of one delivery.
const (
	Timeout       = 15 * time.Second
	maxAlertReply = 4 << 10   // bytes of a response that are read
	MaxRetryAfter = time.Hour // upper limit of an endpoint's Retry-After
)

// Message is an alert as it is sent. It is short, since the recipient can look up the rest.
type Message struct {
	Type      string    `json:"type"` // alert.pull; alert.pull.over when it is over
	Timestamp time.Time `json:"timestamp"`
	Data      alertData `json:"data"`
}

type alertData struct {
	Entry      *uint64 `json:"entry,omitempty"` // of the ledger; missing: a test
	Key        string  `json:"key,omitempty"`   // identifies the problem until it is over; missing: a test
	Over       bool    `json:"over,omitempty"`  // the problem is over
	Says       string  `json:"says"`
	By         string  `json:"by"`
	Correction string  `json:"correction,omitempty"`
	Link       string  `json:"link,omitempty"` // to the details, for a browser

	Page *pageData `json:"page,omitempty"` // of alert.page
}

// hook sends signed messages to one address (Standard Webhooks 1.0).
type hook struct {
	URL  string
	key  []byte
	HTTP *http.Client
}

// NewHook returns a hook for a valid endpoint. It does not follow redirects. Plaintext HTTP
// is only sent to this machine, whatever address a name resolves to.
func NewHook(e *core.AlertEndpoint) (*hook, error) {
	u, err := e.Address()
	if err != nil {
		return nil, err
	}
	key, err := e.Key()
	if err != nil {
		return nil, err
	}
	plain := u.Scheme == "http"
	dial := &net.Dialer{Timeout: 10 * time.Second, Control: func(_, address string, _ syscall.RawConn) error {
		ap, err := netip.ParseAddrPort(address)
		switch {
		case err != nil:
			return err
		case core.NeverSent(ap.Addr()), plain && !ap.Addr().Unmap().IsLoopback():
			return fmt.Errorf("%s is refused: link-local, multicast and unspecified addresses are not allowed, and plain HTTP only on loopback", ap.Addr())
		}
		return nil
	}}
	t := &http.Transport{DialContext: dial.DialContext, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, TLSHandshakeTimeout: 10 * time.Second,
		MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: 32 << 10, ForceAttemptHTTP2: true}
	if !plain {
		t.Proxy = http.ProxyFromEnvironment
	}
	return &hook{URL: u.String(), key: key, HTTP: &http.Client{Transport: t, Timeout: Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}, nil
}

// sign returns the value of webhook-signature.
func (h *hook) sign(id, timestamp string, payload []byte) string {
	m := hmac.New(sha256.New, h.key)
	m.Write([]byte(id + "." + timestamp + "."))
	m.Write(payload)
	return "v1," + base64.StdEncoding.EncodeToString(m.Sum(nil))
}

// refusal is a response with a status other than 2xx.
type refusal struct {
	status int
	after  time.Duration // Retry-After
}

func (r *refusal) Error() string {
	switch {
	case r.status == http.StatusGone:
		return "it answered 410: it is permanently gone"
	case r.status/100 == 3:
		return fmt.Sprintf("it answered %d; redirects are not followed: configure the target address instead", r.status)
	}
	return fmt.Sprintf("it answered %d %s; success is 2xx", r.status, http.StatusText(r.status))
}

// ofMessage reports whether the endpoint may refuse only this one message.
func (r *refusal) ofMessage() bool {
	switch r.status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests, http.StatusGone:
		return false
	}
	return r.status/100 == 4
}

// Send makes one attempt. A response other than 2xx is a *refusal.
func (h *hook) Send(ctx context.Context, id string, now time.Time, m *Message) (status int, err error) {
	payload, err := json.Marshal(m)
	if err != nil {
		return 0, fmt.Errorf("write alert: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, h.URL, bytes.NewReader(payload))
	if err != nil {
		return 0, fmt.Errorf("build request: %w", err)
	}
	at := strconv.FormatInt(now.Unix(), 10)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "andon")
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", at)
	req.Header.Set("Webhook-Signature", h.sign(id, at, payload))
	resp, err := h.HTTP.Do(req)
	if err != nil {
		var u *url.Error
		if errors.As(err, &u) {
			err = u.Err // omit the address, which may contain a secret
		}
		return 0, err
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, maxAlertReply)) // read the body so that the connection can be reused
	if resp.StatusCode/100 != 2 {
		return resp.StatusCode, &refusal{resp.StatusCode, RetryAfter(resp.Header, time.Now())}
	}
	return resp.StatusCode, nil
}

// RetryAfter returns how long an endpoint asks to wait, at most MaxRetryAfter; 0 if it does
// not.
func RetryAfter(h http.Header, now time.Time) time.Duration {
	text := strings.TrimSpace(h.Get("Retry-After"))
	if n, err := strconv.ParseUint(text, 10, 31); err == nil {
		return min(time.Duration(n)*time.Second, MaxRetryAfter)
	}
	if t, err := http.ParseTime(text); err == nil {
		if sent, err := http.ParseTime(h.Get("Date")); err == nil {
			now = sent // use the endpoint's clock
		}
		return min(max(t.Sub(now), 0), MaxRetryAfter)
	}
	return 0
}

// messageID derives an alert's id from the hash of its entry, so that it is the same after
// a restart.
func messageID(hash [32]byte) string { return "msg_" + hex.EncodeToString(hash[:16]) }
