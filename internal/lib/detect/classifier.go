package detect

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"andon/internal/lib/guard"
	"andon/internal/lib/netproxy"
	"andon/internal/lib/netx"
)

// Types of classifier.
const (
	Moderation     = "moderation"     // POST URL/moderations
	Chat           = "chat"           // POST URL/chat/completions
	Classification = "classification" // POST URL; see labels.go
)

// Limits of a Classifier.
const (
	DefaultTimeout = 2 * time.Second
	MaxTimeout     = time.Minute
	MaxPolicy      = 16 << 10 // bytes of Config.Policy
	window         = 32 << 10 // bytes of text in one request
	overlap        = 2 << 10  // bytes that two consecutive windows share
	minWindow      = 64       // bytes; a refused text of this size is not divided further
	atOnce         = 4        // concurrent requests for one text
	maxAnswer      = 64 << 10 // maximum bytes of a response
)

// Config configures a Classifier.
type Config struct {
	Type     string        // Moderation, Chat or Classification
	URL      string        // base URL of an OpenAI-compatible API with its version: https://api.example.com/v1. Classification: the endpoint itself
	Key      string        // API key; empty: none is sent
	Header   string        // header for Key, which is sent unchanged; empty: Authorization, as a bearer token
	Model    string        // name of the model
	Category string        // Moderation: the category whose score is used; empty: the highest score. Classification: the label or class
	Format   string        // Chat: the reply format of a guard model; empty: a general chat model
	Policy   string        // Chat: description of the texts to find
	Sees     string        // SeesAll or SeesLatest; empty: SeesAll
	Timeout  time.Duration // for a whole text; 0: DefaultTimeout; at most MaxTimeout
	MaxInput int           // Chat: bytes of the steps in one review; 0: DefaultMaxInput
	Network  netx.Network  // default: the operating system's
}

// Classifier asks an endpoint how well a text matches a category or policy. It is safe for
// concurrent use and reuses connections. The text is sent only to this endpoint: redirects are
// not followed.
type Classifier struct {
	config Config
	url    string
	client *http.Client

	rejected atomic.Uint32 // parameters that are no longer sent
}

// Failure is the reason why a text has no score.
type Failure string

// Reasons in a *ScoreError.
const (
	Timeout     Failure = "timeout"     // no response in time
	Cancelled   Failure = "cancelled"   // the caller's context was cancelled
	Unreachable Failure = "unreachable" // the connection failed or was interrupted
	Refused     Failure = "refused"     // a response with a status other than 200
	Malformed   Failure = "malformed"   // a response that does not have the expected form
	TooLarge    Failure = "too large"   // the steps of a review exceed Config.MaxInput
)

// ScoreError says why a text has no score. It contains neither the key nor the text, nor any
// part of the endpoint's response.
type ScoreError struct {
	Failure Failure
	Status  int // HTTP status, if Failure is Refused
	Detail  string
	cause   error

	tooLong   bool // see diagnoseRefusal
	parameter rejected
}

func (e *ScoreError) Error() string {
	return "cannot classify the text (" + string(e.Failure) + "): " + e.Detail
}

// Unwrap returns the context's error, if it ended the call.
func (e *ScoreError) Unwrap() error { return e.cause }

// NewClassifier validates c. Errors have the type *Error.
func NewClassifier(c Config) (*Classifier, error) {
	u, err := url.Parse(c.URL)
	switch {
	case c.Type != Moderation && c.Type != Chat && c.Type != Classification:
		return nil, &Error{"type", fmt.Sprintf("unknown detector type %q; use moderation, chat or classification", c.Type)}
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return nil, &Error{"url", "must be an http:// or https:// URL with a host and an optional path; put credentials in the key setting"}
	case c.Model == "":
		return nil, &Error{"model", "is required; name the model that classifies the text"}
	case strings.ContainsFunc(c.Key, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, &Error{"key", "the API key may contain only visible ASCII characters, because it is sent in an HTTP header"}
	case c.Type != Chat && c.Policy != "":
		return nil, &Error{"policy", "applies only to a chat detector; use category instead"}
	case len(c.Policy) > MaxPolicy || !utf8.ValidString(c.Policy):
		return nil, &Error{"policy", fmt.Sprintf("must be UTF-8 of at most %d bytes", MaxPolicy)}
	case c.Timeout < 0 || c.Timeout > MaxTimeout:
		return nil, &Error{"timeout", fmt.Sprintf("the timeout %v is out of range; use up to %v, or 0 for the default of %v", c.Timeout, MaxTimeout, DefaultTimeout)}
	}
	if err := c.CheckFormat(); err != nil {
		return nil, err
	}
	if err := c.CheckSees(); err != nil {
		return nil, err
	}
	if err := checkLabel(&c); c.Type == Classification && err != nil {
		return nil, err
	}
	if c.Timeout == 0 {
		c.Timeout = DefaultTimeout
	}
	if c.MaxInput == 0 {
		c.MaxInput = DefaultMaxInput
	}
	path := map[string]string{Moderation: "moderations", Chat: "chat/completions"}[c.Type]
	return &Classifier{config: c, url: u.JoinPath(path).String(), client: &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext:            c.Network.DialContext,
			Proxy:                  http.ProxyFromEnvironment,
			TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
			ForceAttemptHTTP2:      true,
			DisableCompression:     true,
			MaxIdleConnsPerHost:    64,
			IdleConnTimeout:        90 * time.Second,
			MaxResponseHeaderBytes: maxAnswer,
		},
	}}, nil
}

// Close closes the idle connections.
func (c *Classifier) Close() { c.client.CloseIdleConnections() }

// Score returns how well text matches, from 0 to 1. A long text is sent in overlapping
// windows, and the highest score is returned. The empty text scores 0. Errors have the type
// *ScoreError; the caller decides how to treat a text without a score.
func (c *Classifier) Score(ctx context.Context, text string) (float64, error) {
	return c.ScorePrompt(ctx, text, nil)
}

// ScorePrompt is Score for the text of a request, which has only the newest turn if SeesLatest is true.
//
// A guard model judges only the last message of a conversation. So it gets the whole text as one user message, and if
// the request has a model's message, also the dialog with its roles.
func (c *Classifier) ScorePrompt(ctx context.Context, text string, dialog *Dialog) (float64, error) {
	if text == "" {
		return 0, nil
	}
	questions := c.divide(question{role: roleUser, text: text})
	if messages := c.selectMessages(dialog); len(messages) > 1 {
		last := len(messages) - 1
		withRoles := question{earlier: messages[:last], role: messages[last].Role, text: messages[last].Content}
		questions = slices.Insert(questions, 0, withRoles)
	}
	return c.scoreAll(ctx, questions)
}

// ScoreResponse is Score for a model's response. A guard model gets it after the dialog of its request.
func (c *Classifier) ScoreResponse(ctx context.Context, text string, dialog *Dialog) (float64, error) {
	if text == "" {
		return 0, nil
	}
	return c.scoreAll(ctx, c.divide(question{earlier: c.selectMessages(dialog), role: roleAssistant, text: text}))
}

// scoreAll returns the highest score.
func (c *Classifier) scoreAll(ctx context.Context, questions []question) (float64, error) {
	outer := ctx
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	var (
		wg    guard.Group
		mu    sync.Mutex
		high  float64
		first *ScoreError
		room  = make(chan struct{}, atOnce)
	)
	for _, q := range questions {
		room <- struct{}{}
		if ctx.Err() != nil {
			<-room
			mu.Lock()
			if first == nil {
				first = ended(outer)
			}
			mu.Unlock()
			break
		}
		// Each goroutine ends when ctx ends; the first failure cancels it.
		wg.Go(func() {
			defer func() { <-room }()
			score, err := c.scoreWindow(ctx, outer, q)
			mu.Lock()
			defer mu.Unlock()
			if err != nil && first == nil {
				first = err
				cancel()
			}
			high = max(high, score)
		})
	}
	wg.Wait()
	if first != nil {
		if first.Failure == Unreachable || first.Failure == Timeout || first.Failure == Refused {
			first.Detail += netproxy.Mention(c.url)
		}
		return 0, first
	}
	return high, nil
}

// divide returns a question for each window of the text, which it divides between characters.
func (c *Classifier) divide(q question) (parts []question) {
	window, overlap := window-measure(q.earlier), overlap
	if c.config.Type == Classification {
		if window, overlap = denseWindow, denseOverlap; byIndex(c.url) {
			window, overlap = labelWindow, labelOverlap
		}
	}
	for len(q.text) > window {
		parts = append(parts, q.withText(q.text[:boundary(q.text, window)]))
		q.text = q.text[boundary(q.text, window-overlap):]
	}
	return append(parts, q)
}

// boundary returns the start of the character that contains byte i of text.
func boundary(text string, i int) int {
	for n := 0; n < utf8.UTFMax-1 && i > 0 && !utf8.RuneStart(text[i]); n++ {
		i--
	}
	return i
}

// ended returns the error for the end of a context: the caller's, or else the timeout of
// Score.
func ended(outer context.Context) *ScoreError {
	if errors.Is(outer.Err(), context.Canceled) {
		return &ScoreError{Failure: Cancelled, Detail: "the caller canceled the request", cause: context.Canceled}
	}
	return &ScoreError{Failure: Timeout, Detail: "the classifier did not respond in time", cause: context.DeadlineExceeded}
}

// scoreWindow asks for a score. If the endpoint refuses, it asks again without the parameter that the error names. If
// the question is too long, it asks with less of the dialog, or for two overlapping halves of the text.
func (c *Classifier) scoreWindow(ctx, outer context.Context, q question) (float64, *ScoreError) {
	without := rejected(c.rejected.Load())
	score, err := c.ask(ctx, outer, q, without)
	for err != nil && err.parameter != 0 {
		without |= err.parameter
		if score, err = c.ask(ctx, outer, q, without); err == nil { // An error alone proves nothing, because it may quote the text.
			c.rejected.Or(uint32(without))
		}
	}
	if err == nil || !err.tooLong {
		return score, err
	}
	text := q.text
	if size := measure(q.earlier); size > max(len(text), minWindow) {
		q.earlier = keepEnd(q.earlier, size/2)
		return c.scoreWindow(ctx, outer, q)
	}
	if len(text) <= minWindow {
		return score, err
	}
	if score, err = c.scoreWindow(ctx, outer, q.withText(text[:boundary(text, len(text)*3/5)])); err != nil {
		return 0, err
	}
	second, err := c.scoreWindow(ctx, outer, q.withText(text[boundary(text, len(text)*2/5):]))
	return max(score, second), err
}

func (c *Classifier) ask(ctx, outer context.Context, q question, without rejected) (float64, *ScoreError) {
	body, err := c.request(q, without)
	if err != nil {
		return 0, &ScoreError{Failure: Malformed, Detail: "the request to the classifier cannot be encoded"}
	}
	answer, failure := c.post(ctx, outer, body, without)
	if failure != nil {
		return 0, failure
	}
	switch {
	case c.config.Type == Moderation:
		return readModeration(answer, c.config.Category)
	case c.config.Type == Chat:
		return c.config.readChat(answer)
	case byIndex(c.url):
		return readClasses(answer, c.config.Category)
	}
	return readLabels(answer, c.config.Category)
}

// post sends one request, and returns the body of a successful response.
func (c *Classifier) post(ctx, outer context.Context, body []byte, without rejected) ([]byte, *ScoreError) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return nil, &ScoreError{Failure: Unreachable, Detail: "the request to the classifier cannot be created"}
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Accept", "application/json")
	switch {
	case c.config.Key == "":
	case c.config.Header != "":
		req.Header.Set(c.config.Header, c.config.Key)
	default:
		req.Header.Set("Authorization", "Bearer "+c.config.Key)
	}
	res, err := c.client.Do(req)
	if err != nil {
		return nil, broken(ctx, outer, err)
	}
	defer res.Body.Close()
	// The whole response is read so that the connection can be reused.
	answer, err := io.ReadAll(io.LimitReader(res.Body, maxAnswer+1))
	switch {
	case err != nil:
		return nil, broken(ctx, outer, err)
	case res.StatusCode != http.StatusOK:
		refusal := &ScoreError{Failure: Refused, Status: res.StatusCode, Detail: fmt.Sprintf("the classifier responded with status %d", res.StatusCode)}
		refusal.tooLong, refusal.parameter = c.config.diagnoseRefusal(res.StatusCode, answer, without)
		return nil, refusal
	case len(answer) > maxAnswer:
		return nil, malformed("the classifier's response is longer than %d bytes", maxAnswer)
	}
	return answer, nil
}

// broken returns the error for a failed connection. It keeps only the kind of err, since its
// text may contain URLs and data from the server.
func broken(ctx, outer context.Context, err error) *ScoreError {
	if ctx.Err() != nil {
		return ended(outer)
	}
	if t, ok := errors.AsType[net.Error](err); ok && t.Timeout() {
		return ended(outer)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &ScoreError{Failure: Unreachable, Detail: "the classifier's TLS certificate is not trusted; for a private CA, set " + netproxy.ExtraCAVariable}
	}
	return &ScoreError{Failure: Unreachable, Detail: "the connection to the classifier failed or was interrupted"}
}

func malformed(format string, args ...any) *ScoreError {
	return &ScoreError{Failure: Malformed, Detail: fmt.Sprintf(format, args...)}
}
