package gateway

import (
	"net/http"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/bedrock"
	"andon/internal/wire/eventstream"
)

// This file has what Bedrock's routes need beyond their wire: the vendor of a body, binary frames and AWS's errors.

// chooseVendor sets the vendor whose reader gets the body. The model's entry decides, because the path may hold an
// alias, and a caller must not be able to choose how its body is read.
func (x *exchange) chooseVendor() {
	if m := x.findModel(x.rt.Model); m != nil {
		bedrock.SetVendor(&x.rt, m.UpstreamModel, m.SameAs)
		x.call.route = x.rt
	}
}

// hasFrames reports whether a response is AWS's event stream. AWS sends its errors as JSON, also on streaming routes.
func hasFrames(resp *http.Response) bool {
	kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	return resp.StatusCode == http.StatusOK && strings.EqualFold(strings.TrimSpace(kind), eventstream.ContentType)
}

// searchable returns the form of an event in which its JSON can be searched without parsing. That is the event itself,
// or the data of a binary frame, which may be in Base64 there.
func (r *relay) searchable(event []byte) []byte {
	x := r.x
	if !x.rt.Frames {
		return event
	}
	if x.rt.API == bedrock.Invoke && cap(x.scratch) < len(event) {
		x.scratch = make([]byte, 0, 2*len(event))
	}
	data, _ := r.framer.Data(event, x.scratch[:0])
	return data
}

// endCorrupt ends a stream at a corrupt frame, which the caller does not get. It returns what forward returns.
func (r *relay) endCorrupt(cause error) bool {
	x, c := r.x, r.c
	x.g.log.Warn("the upstream sent a corrupt event stream", "request", x.id, "upstream", c.model.Upstream, "error", cause)
	p := retryableFailure("upstream_corrupt_stream", "The provider's stream is corrupt, because "+cause.Error()+". Send the request again.")
	if !x.outcome.hasResponded() {
		r.conn.Close()
		return x.answerFailure(c, p)
	}
	if !c.state.CompareAndSwap(running, done) {
		return r.broken(cause)
	}
	r.conn.Close()
	x.outcome.end(resultProviderFailed)
	x.outcome.code, p.RequestID = p.Code, x.id
	x.deadline(c)
	x.w.Write(r.stands.AppendEnd(x.head[:0], x.wr, x.rt, p))
	return true
}

// setException adds the headers from which AWS's SDKs read an error, and returns the status that goes with them.
func (x *exchange) setException(p *wire.Problem) (status int) {
	status, name := bedrock.Exception(p)
	h := x.w.Header()
	h["X-Amzn-Errortype"], h["X-Amzn-Requestid"] = []string{name}, []string{x.id}
	p.Resource = x.rt.Model
	return status
}
