package upstream

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
)

// HTTP is the Transport that connects to providers itself, with HTTP/1.1.
type HTTP struct{}

// Capabilities implements Transport. HTTP has all capabilities.
func (HTTP) Capabilities() Capabilities {
	return Capabilities{Reroute: true, Resend: true, EndStreams: true, Upgrade: true}
}

// RoundTrip implements Transport. It uses an idle connection if there is one. If the provider turns out
// to have closed that connection, it has not seen the request, so RoundTrip retries once on a new one.
func (HTTP) RoundTrip(ctx context.Context, req *Outbound) (Body, *http.Response, error) {
	head := req.appendHead(req.buffer[:0])
	if !req.Upgrade {
		if c := req.Host.Kept(); c != nil {
			if body, resp, err := c.roundTrip(req, head); !errors.Is(err, errReset) {
				return body, resp, err
			}
		}
	}
	ctx, done := req.Owner.Cancelable(ctx)
	c, err := req.Host.Dial(ctx)
	done()
	if err != nil {
		return nil, nil, err
	}
	return c.roundTrip(req, head)
}

// roundTrip sends a request on this connection, and closes the connection if that fails.
func (c *Conn) roundTrip(req *Outbound, head []byte) (Body, *http.Response, error) {
	var resp *http.Response
	err := req.Owner.Attach(c, !c.Reused)
	if err == nil {
		err = c.Send(head, req.Body)
	}
	switch {
	case err != nil:
	case req.Upgrade:
		resp, err = c.receiveUpgrade()
	default:
		resp, err = c.Receive(req.Response)
	}
	if err != nil {
		c.Close()
		return nil, nil, err
	}
	return c, resp, nil
}

// appendHead appends the request line and the headers. All text passes through appendText or
// endRequestLine, so that no value can end a line.
func (o *Outbound) appendHead(b []byte) []byte {
	b = append(appendText(b, o.Method), ' ')
	target := len(b)
	b = append(b, o.Path...)
	if o.Query != "" {
		b = append(append(b, '?'), o.Query...)
	}
	b = appendHeader(endRequestLine(b, target), "Host", o.Host.Name)
	if !o.Upgrade {
		b = append(b, "Content-Length: "...)
		b = strconv.AppendInt(b, int64(len(o.Body)), 10)
		b = append(b, "\r\n"...)
	}
	for _, f := range o.Header {
		b = appendHeader(b, f.Name, f.Value)
	}
	return append(b, "\r\n"...)
}

// appendHeader appends a header line. Control characters become spaces.
func appendHeader(b []byte, k, v string) []byte {
	b = appendText(b, k)
	b = append(b, ": "...)
	b = appendText(b, v)
	return append(b, "\r\n"...)
}

func appendText(b []byte, s string) []byte {
	from := len(b)
	b = append(b, s...)
	for i, c := range b[from:] {
		if c < ' ' && c != '\t' || c == 0x7f {
			b[from+i] = ' '
		}
	}
	return b
}

// endRequestLine ends a request line whose target begins at from. It escapes characters that are not
// allowed in a target.
func endRequestLine(b []byte, from int) []byte {
	for _, c := range b[from:] {
		if c <= ' ' || c == 0x7f {
			target := string(b[from:])
			b = b[:from]
			for i := range len(target) {
				if c := target[i]; c <= ' ' || c == 0x7f {
					b = fmt.Appendf(b, "%%%02X", c)
				} else {
					b = append(b, c)
				}
			}
			break
		}
	}
	return append(b, " HTTP/1.1\r\n"...)
}
