package sdktest

import (
	"strings"
	"testing"
)

// Refusal is what a caller must learn from an exception.
type Refusal struct {
	Status     int    // of a plain refusal; inside a stream it was 200 already
	Correction string // id of the correction, or its beginning
}

// in reports whether an error text names the correction in the promised members.
func (r Refusal) in(text string) bool {
	return strings.Contains(text, `"andon_correction"`) && strings.Contains(text, `"correction_id":"`+r.Correction)
}

// node checks that an npm SDK's exception names the correction.
func (r Refusal) node(t *testing.T, s Seen, class string, status int) {
	t.Helper()
	if s.Failed == nil {
		t.Errorf("%s: no exception, said %q", s.Check, s.Text)
		return
	}
	equal(t, s.Check+": class", s.class(), class)
	equal(t, s.Check+": status", s.Failed.Status, status)
	if strings.HasPrefix(s.Check, "openai") || strings.HasPrefix(s.Check, "azure") {
		equal(t, s.Check+": code", s.Failed.Code, "andon_correction")
	}
	if !r.in(string(s.Failed.Error)) {
		t.Errorf("%s: the error does not name the correction: %s", s.Check, s.Failed.Error)
	}
}

// nodeClass is the class that both npm SDKs raise for a status.
func nodeClass(status int) string {
	switch {
	case status == 403:
		return "PermissionDeniedError"
	case status == 422:
		return "UnprocessableEntityError"
	case status == 429:
		return "RateLimitError"
	case status >= 500:
		return "InternalServerError"
	}
	return "APIError"
}

// RefusedNode is Refused with the npm SDKs.
func RefusedNode(t *testing.T, target Target, r Refusal) {
	if !hasNode(t) {
		return
	}
	seen := startNode(t, target, "refused").rest()
	equal(t, "checks", len(seen), 11)
	for _, s := range seen {
		r.node(t, s, r.class(s), r.Status)
	}
}

// class is what the SDK of a check raises: Anthropic's has a class of its own
// for 503, and Google's one for all.
func (r Refusal) class(s Seen) string {
	if strings.HasPrefix(s.Check, "gemini") {
		return "ApiError"
	}
	if r.Status == 503 && strings.HasPrefix(s.Check, "anthropic") {
		return "ServiceUnavailableError"
	}
	return nodeClass(r.Status)
}

// CutNode is Cut with the npm SDKs.
func CutNode(t *testing.T, target Target, pull func(streams, plain int) Refusal) {
	if !hasNode(t) {
		return
	}
	s := startNode(t, target, "cut")
	r := pull(s.ready())
	seen := s.rest()
	equal(t, "checks", len(seen), 11)
	for _, s := range seen {
		if strings.HasSuffix(s.Check, "stream") {
			if s.Text == "" {
				t.Errorf("%s: nothing was said before the cut", s.Check)
			}
			if strings.HasPrefix(s.Check, "gemini") {
				r.node(t, s, r.class(s), r.Status) // which this SDK takes from the error itself
				continue
			}
			r.node(t, s, "APIError", 0)
		} else {
			r.node(t, s, r.class(s), r.Status)
		}
	}
}
