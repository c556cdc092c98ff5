package gateway

import (
	"weak"

	"andon/internal/wire"
)

// A request can be large, and its stream can run for an hour. So every stream loses its body when its first event
// goes to the caller. Code that can run after that reads x.env.Facts or call.req. A stage that needs more, such as a
// session filter, takes it before the first event.

// releasedBody holds the memory of a stream's request for a later request. Only reclaimBody reads it.
type releasedBody struct {
	small []byte                   // A small buffer costs less to keep than to track.
	large weak.Pointer[parsedBody] // The garbage collector may free a large one.
}

// parsedBody is the memory of a request's body and of what was read from it.
type parsedBody struct {
	body []byte
	env  wire.Envelope
}

// releaseBody takes away the request's body, and all of its envelope except the facts. The size of the buffer only
// decides where its memory waits.
func (x *exchange) releaseBody(c *call) {
	x.recordRunningRequest()
	x.signals.notePrompt(c)
	facts := x.env.Facts
	if cap(x.body) > bufferSize {
		x.released.large = weak.Make(&parsedBody{body: x.body, env: x.env})
		x.env = wire.Envelope{} // Reset would keep lists that point into the body.
	} else {
		x.released.small = x.body
	}
	x.env.Reset()
	x.env.Facts = facts
	x.body = nil
	x.rewrite.body = nil
}

// reclaimBody gives the released memory back to an exchange whose request has ended. The memory must not be reused
// earlier, because a session filter may still read it.
func (x *exchange) reclaimBody() {
	if large := x.released.large.Value(); large != nil {
		x.body = large.body
		x.env = large.env
	} else if x.released.small != nil {
		x.body = x.released.small
	}
}
