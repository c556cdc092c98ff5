package gateway

import (
	"net/http"
	"strings"
	"sync"

	"andon/internal/lib/slicesx"
	"andon/internal/wire/fault"
	"andon/internal/wire/storedid"
)

// This file has the last changes to what a caller gets, after the filters: stored objects get sealed IDs, and errors
// and headers lose the gateway's own credentials.

// beginSealing decides which IDs of the current attempt's response are sealed.
func (x *exchange) beginSealing(c *call) {
	var kinds storedid.Kinds
	stored := storedid.ListStored(&x.rt, &x.env.Facts)
	if stored != 0 && x.sealsIDs(c.model) && x.g.agent.MaySealIDs() {
		kinds = stored
	}
	if kinds == 0 && x.ids == nil {
		return
	}
	ids := x.useTranslator(c)
	for _, link := range x.env.Session {
		_, id, _ := strings.Cut(link, ":")
		ids.KeepUnsealed(id)
	}
	ids.BeginResponse(storedid.FindLayout(&x.rt, x.r.URL.Path), c.model.Endpoint.Hash, kinds)
}

// finishBody returns a response that is not a stream, or its beginning, as the caller gets it.
func (x *exchange) finishBody(c *call, resp *http.Response, body []byte) []byte {
	if x.ids != nil && answered(resp) {
		body = x.ids.AppendBody(make([]byte, 0, len(body)+sealingRoom), body)
	}
	if !answered(resp) || x.outcome.fault != fault.None {
		body = x.finishError(c, body)
	}
	return body
}

// sealingRoom is by how many bytes the sealed IDs of a usual response make it longer.
const sealingRoom = 256

// sealingBuffers lends memory for one write, so that a waiting stream has none.
var sealingBuffers = sync.Pool{New: func() any { return new([]byte) }}

// finishEvents returns whole events of a stream as the caller gets them. The result may be in buffer.
func (x *exchange) finishEvents(c *call, buffer *[]byte, events []byte) []byte {
	if x.rt.Frames { // These have checksums, and Bedrock stores nothing for a response.
		return events
	}
	if x.ids != nil && x.rt.SSE {
		events = x.ids.AppendEvents((*buffer)[:0], events)
		*buffer = keep(events)
	}
	if x.provider.hasErrorEvent {
		events = x.finishError(c, events)
	}
	return events
}

// finishError returns a provider's error as the caller gets it.
func (x *exchange) finishError(c *call, text []byte) []byte {
	text = x.ids.SealInError(text)
	if redacted := x.redactSecrets(c, string(text)); redacted != string(text) {
		return []byte(redacted)
	}
	return text
}

// redactSecrets removes the credentials that the gateway has for the provider from a text.
func (x *exchange) redactSecrets(c *call, text string) string {
	return c.model.Endpoint.RedactKey(text, x.provider.cloudSecrets...)
}

// redactHeader is redactSecrets for the values of a response's header.
func (x *exchange) redactHeader(c *call, values []string) []string {
	for _, value := range values {
		if c.model.Endpoint.MayQuoteKey(value, x.provider.cloudSecrets) {
			return slicesx.Map(values, func(value string) string { return x.redactSecrets(c, value) })
		}
	}
	return values
}
