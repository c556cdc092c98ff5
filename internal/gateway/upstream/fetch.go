package upstream

import (
	"context"
	"fmt"
	"io"

	"andon/internal/gateway/head"
)

// Fetch sends a request that only ctx can end, and returns the response's status and its whole body,
// which may have at most maxBytes. It sets req.Owner and req.Response.
func Fetch(ctx context.Context, t Transport, req *Outbound, maxBytes int64) (status int, data []byte, err error) {
	owner := &contextOwner{ctx: ctx}
	defer owner.detach()
	req.Owner, req.Response = owner, new(head.Response)
	body, resp, err := t.RoundTrip(ctx, req)
	if err != nil {
		return 0, nil, err
	}
	text, err := Decompress(body, resp)
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(text, maxBytes+1))
	}
	if err == nil && int64(len(data)) > maxBytes {
		err = fmt.Errorf("the upstream's response exceeds %d MiB", maxBytes>>20)
	}
	if err != nil {
		body.Close()
		return 0, nil, err
	}
	if owner.detach() {
		text.Release()
	} else {
		body.Close() // it is being interrupted, so another request must not get its connection
	}
	return resp.StatusCode, data, nil
}

// contextOwner is an Owner that interrupts its request when a context ends.
type contextOwner struct {
	ctx  context.Context
	stop func() bool
}

func (o *contextOwner) Cancelable(ctx context.Context) (context.Context, func()) {
	return ctx, func() {}
}

func (o *contextOwner) Attach(body Body, _ bool) error {
	o.detach()
	o.stop = context.AfterFunc(o.ctx, body.Interrupt)
	return nil
}

// detach stops watching the context. It reports whether that came before an interruption.
func (o *contextOwner) detach() bool { return o.stop != nil && o.stop() }
