package gateway

import (
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"andon/internal/gateway/catalog"
	"andon/internal/gateway/upstream"
	"andon/internal/wire"
	"andon/internal/wire/claude"
	"andon/internal/wire/scan"
)

// A request for Claude can move to a fallback at another seller. It is converted as the last step before it is sent,
// and the response as the first step after it arrives. So all other stages see only the API that the caller uses.

// movedClaude is an attempt to serve a request for Claude at another upstream than that of the requested model.
type movedClaude struct {
	from    claude.Seller
	to      claude.Target
	options claude.Options // as they are sent

	isRewritten bool           // The request has a new body, and new headers for its options.
	address     claude.Address // if the seller changes
	began       time.Time
	converted   *convertedStream // nil unless the response is a stream of another seller
}

// isConverted reports whether the attempt goes to another seller than the caller's. It is false for nil.
func (m *movedClaude) isConverted() bool { return m != nil && m.from != m.to.Seller }

// replacesHeader reports whether one of the caller's headers is left out. It is false for nil.
func (m *movedClaude) replacesHeader(name string) bool {
	return m != nil && m.isRewritten && claude.ReplacesHeader(m.from, m.to.Seller, name)
}

// canChangeSeller reports whether another seller of Claude would do what the request asks for. It reads the body again.
func (x *exchange) canChangeSeller() bool {
	from, isClaude := claude.FindSeller(x.wr, x.rt)
	if !isClaude {
		return false
	}
	q, err := claude.Read(from, x.rt, x.r.Header, x.body)
	return err == nil && !q.NeedsSeller && !x.env.RefersToStored(x.body)
}

// wouldLeaveNeededSeller reports whether the request names something that another seller would ignore, such as an
// inference_geo, and a fallback has Anthropic's API at another address. Bedrock has such an endpoint.
func (x *exchange) wouldLeaveNeededSeller(asked, fallback *catalog.Model) bool {
	from, isClaude := claude.FindSeller(x.wr, x.rt)
	if !isClaude || from != claude.Anthropic || !fallback.Serves(x.wr.Name()) {
		return false
	}
	if asked.Endpoint == nil || fallback.Endpoint == nil || asked.Endpoint.BaseURL == fallback.Endpoint.BaseURL {
		return false
	}
	q, err := claude.Read(from, x.rt, x.r.Header, x.body)
	return err == nil && q.NeedsSeller
}

// convertBody returns the body in the form of the seller of the call's model, without the beta flags that it rejects.
func (x *exchange) convertBody(c *call, body []byte) ([]byte, *wire.Problem) {
	if c.move == nil || c.model.Upstream == c.asked.Upstream {
		return body, nil
	}
	from, isClaude := claude.FindSeller(x.wr, x.rt)
	if !isClaude {
		return body, nil
	}
	moved := &movedClaude{from: from, to: describeTarget(c.model), began: time.Now()}
	q, err := claude.Read(from, x.rt, x.r.Header, body)
	if err != nil && moved.isConverted() {
		return nil, &wire.Problem{Status: http.StatusBadRequest, Code: scan.CodeValue, Title: "Invalid request",
			Detail: "The gateway cannot convert this request for the fallback model, because " + err.Error() + "."}
	}
	if err != nil {
		return body, nil
	}
	hadRejected := q.Avoid(x.g.findFlagMemory(c.model, q.Counts).Rejects)
	moved.options = q.Options
	moved.isRewritten = moved.isConverted() || hadRejected
	x.provider.claude = moved
	if !moved.isRewritten {
		return body, nil
	}
	moved.address = q.FindAddress(moved.to)
	return q.WriteBody(moved.to), nil
}

func describeTarget(m *catalog.Model) claude.Target {
	return claude.Target{Seller: claude.SellerOfWire(m.Wire), Model: m.UpstreamModel, Project: m.Endpoint.Project, Location: m.Endpoint.Location}
}

// findOutgoingRoute returns the API and the route of the request as its provider gets it.
func (x *exchange) findOutgoingRoute() (wire.Wire, *wire.Route) {
	if moved := x.provider.claude; moved.isConverted() {
		return moved.address.Wire, &moved.address.Route
	}
	return x.wr, &x.rt
}

// convertHead gives a response the headers of the caller's seller, and returns its body with that seller's framing.
func (m *movedClaude) convertHead(body upstream.Body, resp *http.Response, requestID string) upstream.Body {
	if !m.isConverted() {
		return body
	}
	if stream := claude.ConvertHead(m.to.Seller, m.from, resp, requestID); stream != nil {
		m.converted = &convertedStream{Body: body, stream: stream, began: m.began}
		return m.converted
	}
	return body
}

// convertWhole returns a response that is not a stream in the form of the caller's seller.
func (m *movedClaude) convertWhole(resp *http.Response, body []byte) []byte {
	if !m.isConverted() {
		return body
	}
	return m.options.ConvertBody(m.to.Seller, m.from, resp, body)
}

// convertedStream is a provider's stream in another seller's form. Read returns no bytes until an event is
// whole, so that its caller can claim room for what has arrived.
type convertedStream struct {
	upstream.Body
	stream *claude.Stream
	began  time.Time

	claimed atomic.Int64 // the bytes of the budget that it needs; another goroutine may read the stream's opening

	ready []byte // converted events that Read has not returned yet
	err   error  // with which the stream ends after ready
}

// conversionCopies is how often an event is in memory while it is converted.
const conversionCopies = 2

// measureBuffers returns the memory that the conversion of a stream needs. It is 0 for nil.
func (m *movedClaude) measureBuffers() int {
	if m == nil || m.converted == nil {
		return 0
	}
	return int(m.converted.claimed.Load())
}

// Buffered implements upstream.Body.
func (s *convertedStream) Buffered() bool { return len(s.ready) > 0 || s.Body.Buffered() }

// Wait implements upstream.Body.
func (s *convertedStream) Wait() error {
	if len(s.ready) > 0 || s.err != nil {
		return nil
	}
	return s.Body.Wait()
}

// Read implements upstream.Body.
func (s *convertedStream) Read(p []byte) (int, error) {
	if len(s.ready) == 0 && s.err == nil && len(p) > 0 {
		s.convertNext(p)
		s.claimed.Store(int64(conversionCopies*s.stream.MeasureHeld() + cap(s.ready)))
	}
	n := copy(p, s.ready)
	s.ready = s.ready[n:]
	if len(s.ready) > 0 {
		return n, nil
	}
	s.ready = nil // An idle stream keeps no buffer.
	s.claimed.Store(int64(conversionCopies * s.stream.MeasureHeld()))
	return n, s.err
}

// convertNext reads once from the provider into buffer.
func (s *convertedStream) convertNext(buffer []byte) {
	n, readErr := s.Body.Read(buffer)
	elapsed := time.Since(s.began)
	s.ready, s.err = s.stream.Append(s.ready, buffer[:n], elapsed)
	if s.err == nil && readErr == io.EOF {
		s.ready, s.err = s.stream.End(s.ready, elapsed)
	}
	if s.err == nil {
		s.err = readErr
	}
}
