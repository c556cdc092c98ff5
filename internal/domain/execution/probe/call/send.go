package call

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"andon/internal/wire/sample"
)

// These say how many bytes of an answer's body are read.
const (
	maxAnswer = 64 << 10

	// maxEvaluated is for a real model, whose stream takes hundreds of bytes for each token. A Relay passes on no more.
	maxEvaluated = 1 << 20
)

// Answer is what came back for a probe.
type Answer struct {
	Error        string    `json:"error,omitempty"` // why there was no whole answer
	Status       int       `json:"status,omitzero"`
	Revision     uint64    `json:"revision,omitzero"`       // of the order that it was decided under
	Corrections  []string  `json:"corrections,omitempty"`   // that refused or changed it, as callers are told
	Found        []string  `json:"found,omitempty"`         // see HeaderFound
	Acknowledge  []string  `json:"acknowledge,omitempty"`   // corrections that ask the caller for an acknowledgement
	FallbackFrom string    `json:"fallback_from,omitempty"` // the model that was asked for, if another one answered
	Version      string    `json:"version,omitempty"`       // the version that a pin chose
	Received     *Received `json:"received,omitempty"`      // nil: the answer is not the simulated provider's
	Body         string    `json:"body,omitempty"`          // its beginning, as text
}

// Received is the request that a provider would have got.
type Received struct {
	Path string `json:"path"`
	Body string `json:"body,omitempty"` // "" if it has more than MaxReceived bytes
}

// MaxReceived limits Received.Body, in bytes.
const MaxReceived = 16 << 10

// Encode returns the value of HeaderReceived.
func (r Received) Encode() string {
	if len(r.Body) > MaxReceived {
		r.Body = ""
	}
	return base64.StdEncoding.EncodeToString([]byte(r.Path + "\n" + r.Body))
}

// Send sends calls to the gateway whose root is at base, each after the answer to the one before, and
// returns an answer for each.
func Send(ctx context.Context, by http.RoundTripper, base string, calls []Signed) []Answer {
	return send(ctx, by, base, calls, maxAnswer)
}

// SendEvaluated sends one real call of an evaluation, whose answer may be a long stream.
func SendEvaluated(ctx context.Context, by http.RoundTripper, base string, signed Signed) Answer {
	return send(ctx, by, base, []Signed{signed}, maxEvaluated)[0]
}

func send(ctx context.Context, by http.RoundTripper, base string, calls []Signed, limit int64) []Answer {
	answers := make([]Answer, len(calls))
	for i := range calls {
		r, err := calls[i].Request(ctx, base)
		var resp *http.Response
		if err == nil {
			resp, err = by.RoundTrip(r)
		}
		if err != nil {
			answers[i].Error = Cause(err)
			continue
		}
		defer resp.Body.Close()
		answers[i] = read(resp, calls[i].KeepOpen, limit)
	}
	return answers
}

// Cause says in a few words why a request failed.
func Cause(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "the request timed out"
	}
	if u := (*url.Error)(nil); errors.As(err, &u) {
		err = u.Err
	}
	return err.Error()
}

func read(resp *http.Response, keepOpen bool, limit int64) Answer {
	h := resp.Header
	a := Answer{Status: resp.StatusCode, Corrections: IDs(h["Andon-Corrections"]), Found: IDs(h[HeaderFound]), Acknowledge: IDs(h["Andon-Acknowledge"]),
		FallbackFrom: h.Get("Andon-Fallback-From"), Version: h.Get("Andon-Model-Version")}
	a.Revision, _ = strconv.ParseUint(h.Get("Andon-Revision"), 10, 64)
	if data, err := base64.StdEncoding.DecodeString(h.Get(HeaderReceived)); err == nil && len(data) > 0 {
		path, body, _ := strings.Cut(strings.ToValidUTF8(string(data), "?"), "\n")
		a.Received = &Received{path, body}
	}
	if keepOpen && resp.StatusCode == http.StatusOK {
		return a
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, limit))
	if a.Body = sample.Transcribe(h, body); err != nil {
		a.Error = Cause(err)
	}
	return a
}

// IDs returns the ids in headers such as "c-1, c-2" and "c-3; by=…".
func IDs(values []string) (all []string) {
	for _, v := range values {
		for item := range strings.SplitSeq(v, ",") {
			if id, _, _ := strings.Cut(strings.TrimSpace(item), ";"); id != "" {
				all = append(all, id)
			}
		}
	}
	return all
}
