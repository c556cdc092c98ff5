package usagesource

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"andon/internal/domain/execution/delivery/channel"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
)

const (
	maxBytes       = 16 << 20 // of one metrics page, or of all pages of a usage report
	maxNameBytes   = 256      // of a model's name or a key's ID
	maxCount       = 1 << 53  // Larger counts are not exact in a metrics page.
	requestTimeout = 30 * time.Second
)

// Reader reads one source. It is safe for concurrent use.
type Reader struct {
	settings Settings
	client   *http.Client
}

// NewReader returns a Reader for settings that have passed Check.
func NewReader(network netx.Network, settings Settings) *Reader {
	// Without idle connections, a Reader needs no Close.
	transport := &http.Transport{
		DialContext:            network.DialContext,
		Proxy:                  http.ProxyFromEnvironment,
		ForceAttemptHTTP2:      true,
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: 64 << 10,
	}
	client := &http.Client{
		Transport:     transport,
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &Reader{settings: settings, client: client}
}

// statusError is a response with another status than 200. It omits the body, which may quote the key.
type statusError struct {
	status     int
	advice     string
	retryAfter time.Duration
}

func (e *statusError) Error() string {
	text := fmt.Sprintf("the response has status %d", e.status)
	if e.advice != "" {
		text += ". " + e.advice
	}
	return text
}

// RetryAfter returns how long the source has asked to wait before the next poll, or 0.
func RetryAfter(err error) time.Duration {
	refusal, ok := errors.AsType[*statusError](err)
	if !ok {
		return 0
	}
	return refusal.retryAfter
}

// adviseOnStatus says what the operator can do about a status, if anything.
func (r *Reader) adviseOnStatus(status int) string {
	isProvider := r.settings.IsProvider()
	isDenied := status == http.StatusUnauthorized || status == http.StatusForbidden
	switch {
	case status >= 300 && status < 400:
		return "Andon follows no redirects, so configure the final address"
	case isDenied && isProvider:
		return "Check that the source's key is a valid admin key"
	case isDenied:
		return "Check the source's key"
	case status == http.StatusTooManyRequests:
		return "If this continues, raise the source's interval"
	case status == http.StatusNotFound && isProvider:
		return "Check the source's type and base_url"
	case !isProvider && status == http.StatusBadRequest:
		return "Check the URL. If this is llama.cpp in router mode, Andon must also be able to read /models"
	case !isProvider && (status == http.StatusNotFound || status == http.StatusNotImplemented):
		return "Check the URL. llama.cpp needs --metrics, and SGLang needs --enable-metrics"
	}
	return ""
}

// get returns the body and the headers of a page of at most limit bytes.
func (r *Reader) get(ctx context.Context, address string, limit int) ([]byte, http.Header, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, nil, errors.New("the URL is invalid")
	}
	r.setHeaders(request.Header)
	response, err := r.client.Do(request)
	if err != nil {
		return nil, nil, explainFailure(err)
	}
	defer response.Body.Close()
	if status := response.StatusCode; status != http.StatusOK {
		wait := channel.RetryAfter(response.Header, time.Now())
		return nil, nil, &statusError{status: status, advice: r.adviseOnStatus(status), retryAfter: wait}
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, int64(limit)+1))
	if err != nil {
		return nil, nil, explainFailure(err)
	}
	if len(body) > limit {
		return nil, nil, errors.New("the response is larger than the limit of 16 MiB")
	}
	return body, response.Header, nil
}

func (r *Reader) setHeaders(header http.Header) {
	header.Set("User-Agent", "andon")
	header.Set("Accept", "application/json")
	if r.settings.Type == Metrics {
		header.Set("Accept", "text/plain; version=0.0.4")
	}
	switch {
	case r.settings.Type == Anthropic:
		header.Set("X-Api-Key", r.settings.Key)
		header.Set("Anthropic-Version", "2023-06-01")
	case r.settings.Key != "":
		header.Set("Authorization", "Bearer "+r.settings.Key)
	}
}

// explainFailure passes on only those causes that cannot quote the URL or the response, which may contain a key.
func explainFailure(err error) error {
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		return fmt.Errorf("the connection failed: %w", cause.Err)
	}
	if cause, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("the server's certificate is not trusted: %w", netproxy.ExplainAuthority(cause.Err))
	}
	return fmt.Errorf("the server did not send a complete HTTP response within %s. Check the address, and whether it needs http:// or https://", requestTimeout)
}

// describeAddress returns a URL without its query, which may contain a credential.
func describeAddress(address string) string {
	withoutQuery, _, _ := strings.Cut(address, "?")
	return withoutQuery
}

// isSafeName reports whether a name from a source can be stored and shown.
func isSafeName(name string) bool {
	return len(name) <= maxNameBytes && utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl)
}
