// Package inprocess lets an HTTP client call a handler of its own process, without a connection.
package inprocess

import (
	"bytes"
	"io"
	"net/http"
)

// Transport passes each request to Handler with its context, and buffers the whole response.
type Transport struct{ Handler http.Handler }

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	received := r.WithContext(r.Context())
	received.RequestURI = r.URL.RequestURI()
	if received.Body == nil {
		received.Body = http.NoBody
	}
	w := &responseBuffer{status: http.StatusOK, header: http.Header{}}
	t.Handler.ServeHTTP(w, received)
	return &http.Response{StatusCode: w.status, Header: w.header, Body: io.NopCloser(&w.body), ContentLength: int64(w.body.Len()), Request: r}, nil
}

type responseBuffer struct {
	status int
	header http.Header
	body   bytes.Buffer
}

func (w *responseBuffer) Header() http.Header         { return w.header }
func (w *responseBuffer) WriteHeader(status int)      { w.status = status }
func (w *responseBuffer) Write(b []byte) (int, error) { return w.body.Write(b) }
