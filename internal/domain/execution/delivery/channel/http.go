package channel

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"andon/internal/domain/execution/delivery/egress"
)

const (
	maxReply = 64 << 10 // bytes of a response that are read; a page can have much style before its text

	// MaxRetryAfter is the longest wait that a receiver can ask for.
	MaxRetryAfter = time.Hour
)

// URL returns the address that is posted to. That of a chat may be its secret.
func (t Target) URL() string {
	if (t.Kind == Chat || t.Kind == Slack || t.Kind == Teams) && t.Secret != "" {
		return t.Secret
	}
	return t.Address
}

func badURL(to Target) *Failure {
	switch u, err := url.Parse(to.URL()); {
	case err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http":
		return Unusable("the chat channel has no URL, so set its address or secret to the URL of an incoming webhook")
	case egress.Example(u.Hostname()):
		return Unusable("the contact's address is an example, so replace it with the real address in the plan")
	}
	return nil
}

// Signature signs a request by Standard Webhooks 1.0.
type Signature struct {
	Key []byte
	ID  string
	At  time.Time // of this attempt
}

func (s *Signature) set(h http.Header, payload []byte) {
	at := strconv.FormatInt(s.At.Unix(), 10)
	m := hmac.New(sha256.New, s.Key)
	m.Write([]byte(s.ID + "." + at + "."))
	m.Write(payload)
	h.Set("Webhook-Id", s.ID)
	h.Set("Webhook-Timestamp", at)
	h.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(m.Sum(nil)))
}

// Post sends a value as JSON, signed unless signed is nil. A response other than 2xx is a *Failure, whose Reply has
// none of the secrets of the address.
func Post(ctx context.Context, client *http.Client, address string, v any, signed *Signature) (status int, err error) {
	return post(ctx, client, address, v, signed, nil, nil)
}

var errNoResponse = errors.New("the endpoint did not respond in time; check its address, and that no firewall is in between")

// post is Post with further texts that a Reply must not repeat. findRefusal, unless it is nil, returns the refusal in
// the body of a 2xx response, or nil.
func post(ctx context.Context, client *http.Client, address string, v any, signed *Signature, hidden []string,
	findRefusal func(body []byte) *bodyRefusal) (status int, err error) {
	payload, err := json.Marshal(v, json.Deterministic(true))
	if err != nil {
		return 0, Unusable("the message cannot be encoded: %v", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(payload))
	if err != nil {
		return 0, Unusable("the endpoint's address is not a valid URL")
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "andon")
	if signed != nil {
		signed.set(req.Header, payload)
	}
	resp, err := client.Do(req)
	if refused, ok := errors.AsType[*egress.Refused](err); ok {
		return 0, Unusable("%v", refused)
	}
	if u, ok := errors.AsType[*url.Error](err); ok {
		if u.Timeout() {
			return 0, errNoResponse
		}
		err = u.Err // without the address, which may contain a secret
	}
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxReply)) // the status decides, even if the body breaks off
	hidden = append(secretsOf(req), hidden...)
	if resp.StatusCode/100 == 2 {
		if findRefusal == nil {
			return resp.StatusCode, nil
		}
		found := findRefusal(body)
		if found == nil {
			return resp.StatusCode, nil
		}
		return resp.StatusCode, &Failure{Cause: fmt.Sprintf("the endpoint returned status %d but rejected the message", resp.StatusCode),
			Reply: Excerpt(found.text, hidden), Status: cmp.Or(found.status, resp.StatusCode), Permanent: !isTemporaryStatus(found.status)}
	}
	f := refusal(resp)
	if resp.StatusCode >= 400 { // the body of a redirect has another address, which can be a secret too
		f.Reply = Excerpt(readableText(body), hidden)
	}
	return resp.StatusCode, f
}

// bodyRefusal is a refusal that a receiver sends with a 2xx status.
type bodyRefusal struct {
	text   string
	status int // the one that the text stands for; 0: it names none, and the refusal is permanent
}

// isTemporaryStatus reports whether another attempt can help after a response with an error status.
func isTemporaryStatus(status int) bool {
	return status >= 500 || status == http.StatusRequestTimeout || status == http.StatusTooEarly || status == http.StatusTooManyRequests
}

func refusal(resp *http.Response) *Failure {
	status := resp.StatusCode
	f := &Failure{Cause: fmt.Sprintf("the endpoint returned status %d %s", status, http.StatusText(status)), Status: status, Permanent: !isTemporaryStatus(status),
		After: RetryAfter(resp.Header, time.Now())}
	switch {
	case f.Gone():
		f.Cause = "the endpoint returned status 410, which means that it is permanently gone"
	case status/100 == 3:
		f.Cause = fmt.Sprintf("the endpoint returned status %d, but redirects are not followed, so configure the final URL instead", status)
	}
	return f
}

// RetryAfter returns how long a receiver asks to wait, at most MaxRetryAfter; 0 if it does not.
func RetryAfter(h http.Header, now time.Time) time.Duration {
	text := strings.TrimSpace(h.Get("Retry-After"))
	if n, err := strconv.ParseUint(text, 10, 31); err == nil {
		return min(time.Duration(n)*time.Second, MaxRetryAfter)
	}
	if t, err := http.ParseTime(text); err == nil {
		if sent, err := http.ParseTime(h.Get("Date")); err == nil {
			now = sent // use the receiver's clock
		}
		return min(max(t.Sub(now), 0), MaxRetryAfter)
	}
	return 0
}
