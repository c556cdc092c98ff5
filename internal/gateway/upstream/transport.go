package upstream

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"

	"andon/internal/gateway/head"
)

// A Transport carries requests to providers. The gateway uses it on the goroutine of the request.
type Transport interface {
	// RoundTrip sends req and waits for the response's status and headers. It calls req.Owner.Attach
	// before it sends anything, and keeps no reference to req after it returns.
	//
	// After an error there is nothing to close. Otherwise the caller reads the Body, and then releases
	// or closes it. If the provider accepts an upgrade with status 101, the response's own Body is an
	// io.ReadWriteCloser that speaks the new protocol.
	RoundTrip(ctx context.Context, req *Outbound) (Body, *http.Response, error)

	// Capabilities reports what the transport can do. The result must not change.
	Capabilities() Capabilities
}

// Capabilities lists what a Transport can do besides sending a request once. Where a correction needs
// a missing capability, the gateway refuses the request.
type Capabilities struct {
	// Inspect means that the gateway sees a request's route and parameters, and the response's token usage.
	// Without it, corrections that depend on these are not enforced, and the gateway reports that gap.
	Inspect bool

	// Rewrite means that the provider gets the request as the gateway changed it.
	Rewrite bool

	// Reroute means that a request can go to a fallback instead of the model that the caller asked for.
	Reroute bool

	// Resend means that a request can be sent again after a provider has received it, for example
	// because a new correction changes the request, or because the first response was withheld.
	Resend bool

	// EndStreams means that a running stream can be filtered, and ended with an error event. Without it,
	// the gateway refuses streams that need a filter, and aborts those that a new correction forbids.
	EndStreams bool

	// Upgrade means that a request can switch to another protocol, such as a WebSocket.
	Upgrade bool
}

// The capabilities of the endpoints at which another program carries the request to the provider.
var (
	ExtProcCapabilities   = Capabilities{Inspect: true, Rewrite: true, EndStreams: true}
	GuardrailCapabilities = Capabilities{}
)

// Body is the body of a response, and the handle by which its request is ended. Interrupt and Close
// may be called from any goroutine, at any time after Owner.Attach, and more than once. The other
// methods belong to the goroutine that called RoundTrip.
type Body interface {
	io.ReadCloser

	// Wait blocks until Read would return data or an error, so that an idle stream needs no buffer.
	// It returns ErrInterrupted after Interrupt, and leaves all other errors to Read.
	Wait() error

	// Buffered reports whether data has arrived that Read has not returned yet.
	Buffered() bool

	// Interrupt makes pending and future calls of RoundTrip, Wait and Read fail. It must not block,
	// because one stop interrupts thousands of requests.
	Interrupt()

	// Release replaces Close after the body was read to its end. The transport may reuse the connection.
	Release()
}

// ErrInterrupted is the error of Body.Wait after Body.Interrupt.
var ErrInterrupted = errors.New("the request was interrupted")

// An Owner can end a request at any moment while a Transport works on it.
type Owner interface {
	// Cancelable returns the context in which the transport waits before Attach, for example to connect.
	// The transport calls done after the wait. A transport that does not wait need not ask for it.
	Cancelable(ctx context.Context) (_ context.Context, done func())

	// Attach gives the owner the handle that ends the request. waited reports whether the transport had
	// to wait, in which case the decision to send may be out of date. If Attach returns an error, the
	// transport sends nothing and returns that error.
	Attach(body Body, waited bool) error
}

// Outbound is a request to a provider, after all corrections. It does not depend on a version of HTTP.
type Outbound struct {
	Host    *Host // nil: the model has no upstream, and another gateway sends the request
	Method  string
	Path    []byte  // escaped, as the provider expects it
	Query   string  // escaped, without "?"
	Header  []Field // without Host and Content-Length, which the transport adds
	Body    []byte
	Upgrade bool // the request asks for another protocol, and has no body

	Credentials Credentials // nil: Header has all that the provider needs
	waited      bool        // time has passed since the owner decided to send the request

	Owner    Owner
	Response *head.Response // memory that the transport may use for the response; required

	buffer [8 << 10]byte // for the encoded request; a small body fits too, and is sent in the same write
}

// Field is one header of a request.
type Field struct{ Name, Value string }

var outbounds = sync.Pool{New: func() any { return new(Outbound) }}

// NewOutbound returns an empty request. Call Free after RoundTrip, so that its memory is reused.
func NewOutbound() *Outbound { return outbounds.Get().(*Outbound) }

// Free empties the request and makes its memory available to NewOutbound.
func (o *Outbound) Free() {
	clear(o.Header)
	o.Host, o.Method, o.Path, o.Query, o.Header = nil, "", o.Path[:0], "", o.Header[:0]
	o.Body, o.Upgrade, o.Owner, o.Response = nil, false, nil, nil
	o.Credentials, o.waited = nil, false
	outbounds.Put(o)
}

// AddHeader adds a header, and keeps others of the same name.
func (o *Outbound) AddHeader(name, value string) { o.Header = append(o.Header, Field{name, value}) }
