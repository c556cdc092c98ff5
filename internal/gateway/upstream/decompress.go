package upstream

import (
	"errors"
	"fmt"
	"net/http"

	"andon/internal/gateway/encoded"
)

// Decompress returns the body without its Content-Encoding, and changes the response's headers to match. The gateway
// asks for no compression, but must still count and filter the response of a server that compresses anyway.
// After an error, the caller has to close body.
func Decompress(body Body, resp *http.Response) (Body, error) {
	codings := resp.Header["Content-Encoding"]
	if !encoded.Compresses(codings) || resp.Body == http.NoBody {
		return body, nil
	}
	text, err := encoded.Decode(codings, body)
	if err != nil {
		return nil, fmt.Errorf("cannot decompress the upstream's response: %w", err)
	}
	delete(resp.Header, "Content-Encoding")
	resp.ContentLength = -1
	return &decompressed{Body: body, text: text}, nil
}

// decompressed is a Body for responses that are not streams: Wait and Buffered do not see what the decoder holds.
type decompressed struct {
	Body
	text *encoded.Body
	size int // decompressed bytes so far
}

func (d *decompressed) Read(p []byte) (int, error) {
	n, err := d.text.Read(p)
	if d.size += n; !d.text.Bounded(d.size) {
		return 0, errors.New("the upstream's compressed response expands beyond the allowed size")
	}
	return n, err
}

// Release closes the connection, because a decoder may stop before the end of the HTTP message.
func (d *decompressed) Release() { d.Close() }
