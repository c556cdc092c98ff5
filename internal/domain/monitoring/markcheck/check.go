// Package markcheck finds out which marks a response has: whether the model has declined, whether its JSON is
// malformed, and whether it ended at its token limit.
//
// Guarantees:
//   - A request only copies its response, or the opening and the JSON of its stream. The first worker that asks for the
//     verdicts checks that copy and then drops it, so only the verdicts are kept.
//   - The work is bounded. A Sampler picks responses regardless of what they say, so the rate among the checked
//     responses stands for all of them.
package markcheck

import (
	"bytes"
	"slices"
	"sync"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/refusal"
)

// Limits of one check.
const (
	maxBodyBytes = 1 << 20 // of a response that is not a stream
	maxTurns     = 32      // responses of a realtime session
)

// Check is the check of one response. The request's goroutine adds the response to it. After that, any number of
// workers may call Verdicts.
type Check struct {
	once     sync.Once
	verdicts mark.Set
	response *response // nil once the verdict is known
}

// response is what a check keeps until its verdict is known.
type response struct {
	reader
	form  form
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
	r.form = form{wantsJSON: source.WantsJSON, hasOwnLimit: source.HasOwnLimit}
	return &Check{response: r}
}

// NewKnown returns a check whose only verdict needs no text, for example because the provider has flagged a refusal.
func NewKnown(declined mark.Verdict) *Check {
	return &Check{verdicts: mark.Set(0).With(mark.Declined, declined)}
}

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

// Verdicts returns the result, which is empty if c is nil. The first call does the work, so requests never call it.
func (c *Check) Verdicts() mark.Set {
	if c == nil {
		return 0
	}
	c.once.Do(func() {
		if c.response != nil {
			c.verdicts = c.response.judge()
			c.response.release()
			c.response = nil
		}
	})
	return c.verdicts
}

func (r *response) judge() (verdicts mark.Set) {
	if len(r.body) > 0 {
		r.parse(r.body)
		r.readContent(r.body)
		r.wire.Outcome(r.route, r.body, &r.form.outcome)
	}
	if r.hasUnreadable && !r.hasBegun {
		return 0
	}
	isDeclined := refusal.Matches(r.opening.text()) || slices.ContainsFunc(r.turns, refusal.Matches)
	verdicts = verdicts.With(mark.Declined, mark.Judge(isDeclined))
	if isDeclined || r.form.isPartial || r.form.outcome.Refusal {
		return verdicts
	}
	return verdicts.With(mark.Malformed, r.form.judgeJSON()).With(mark.Truncated, r.form.judgeLength())
}

// release makes the memory available to another check.
func (r *response) release() {
	const maxKeptBytes = 16 << 10
	if cap(r.body) <= maxKeptBytes {
		*r = response{body: r.body[:0]}
		responses.Put(r)
	}
}
