// Package declined finds out whether a model has declined a request: either the provider marks the response as a
// refusal, or the response opens with the usual words of one.
//
// Guarantees:
//   - A request only copies its response, or the opening of its stream. The first worker that asks for the verdict
//     searches that copy for phrases and then drops it, so only the verdict is kept.
//   - The work is bounded. A Sampler picks responses regardless of what they say, so the rate among the checked
//     responses stands for all of them.
package declined

import (
	"bytes"
	"slices"
	"sync"

	"andon/internal/lib/refusal"
)

// Verdict says whether a response has declined. Request records store its values.
type Verdict uint8

// The verdicts.
const (
	Unchecked Verdict = iota
	Answered
	Declined
)

// Flag returns the verdict as the API shows it, which is nil for an unchecked response.
func (v Verdict) Flag() *bool {
	if v == Unchecked {
		return nil
	}
	return new(v == Declined)
}

// Limits of one check.
const (
	maxBodyBytes = 1 << 20 // of a response that is not a stream
	maxTurns     = 32      // responses of a realtime session
)

// Check is the check of one response. The request's goroutine adds the response to it. After that, any number of
// workers may call Verdict.
type Check struct {
	once     sync.Once
	verdict  Verdict
	response *response // nil once the verdict is known
}

// response is what a check keeps until its verdict is known.
type response struct {
	reader
	body  []byte   // of a response that is not a stream
	turns [][]byte // the openings of the responses in a realtime session
}

// responses has the memory of finished checks.
var responses = sync.Pool{New: func() any { return new(response) }}

// newCheck returns an empty check whose work counts toward an allowance.
func newCheck(source Source, charged *allowance) *Check {
	r := responses.Get().(*response)
	r.wire = source.Wire
	r.route = *source.Route
	r.hasChoices = source.HasChoices
	r.charged = charged
	return &Check{response: r}
}

// NewKnown returns a check whose verdict needs no text, for example because the provider has marked the response.
func NewKnown(verdict Verdict) *Check { return &Check{verdict: verdict} }

// AddBody copies a whole response that is not a stream. It reports false if the response is too large to check.
func (c *Check) AddBody(body []byte) bool {
	if len(body) > maxBodyBytes {
		return false
	}
	c.response.body = append(c.response.body[:0], body...)
	c.response.charged.chargeBytes(len(body))
	return true
}

// NeedsEvents reports whether the opening of a stream is still incomplete. c may be nil.
func (c *Check) NeedsEvents() bool { return c != nil && !c.response.opening.isFull() }

// HasText reports whether a stream or a session has begun its answer.
func (c *Check) HasText() bool {
	return len(c.response.opening.text()) > 0 || len(c.response.turns) > 0
}

// AddSimilarEvent copies the text of an event that is like the last one that AddEvent got. If it reports false, the
// event has to be passed to AddEvent.
func (c *Check) AddSimilarEvent(event []byte) bool { return c.response.readSimilarEvent(event) }

// AddEvent copies the text of an event of a stream. data is the JSON in the event.
func (c *Check) AddEvent(event, data []byte) { c.response.readEvent(event, data) }

// AddTurn copies the opening of a response in a realtime session, from the event that completes that response.
func (c *Check) AddTurn(data []byte) {
	r := c.response
	if len(r.turns) == maxTurns {
		return
	}
	r.charged.chargeBytes(len(data))
	r.parse(data)
	r.turns = append(r.turns, bytes.Clone(r.opening.text()))
	r.opening = opening{}
}

// Verdict returns the result, which is Unchecked if c is nil. The first call does the work, so requests never call it.
func (c *Check) Verdict() Verdict {
	if c == nil {
		return Unchecked
	}
	c.once.Do(func() {
		if c.response != nil {
			c.verdict = c.response.judge()
			c.response.release()
			c.response = nil
		}
	})
	return c.verdict
}

// judge searches the response's opening for the phrases of a refusal.
func (r *response) judge() Verdict {
	if len(r.body) > 0 {
		r.parse(r.body)
	}
	if r.hasUnreadable && !r.hasBegun {
		return Unchecked
	}
	if refusal.Matches(r.opening.text()) || slices.ContainsFunc(r.turns, refusal.Matches) {
		return Declined
	}
	return Answered
}

// release makes the memory available to another check.
func (r *response) release() {
	const maxKeptBytes = 16 << 10
	if cap(r.body) <= maxKeptBytes {
		*r = response{body: r.body[:0]}
		responses.Put(r)
	}
}
