package head

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/net/http/httpguts"

	"andon/internal/lib/testx"
)

var requests = []string{
	"POST /v1/chat/completions HTTP/1.1\r\nHost: 127.0.0.1:8080\r\nAuthorization: Bearer k\r\nContent-Type: application/json\r\nContent-Length: 5\r\nX-Stainless-Lang: python\r\n\r\nhello",
	"GET /v1/models?limit=20&after=x HTTP/1.1\r\nhost: a.example\r\naccept:*/*\r\nConnection: Keep-Alive\r\nX-Two: 1\r\nx-two:  2 \r\n\r\n",
	"POST /v1beta/models/gemini:generateContent HTTP/1.1\r\nHost: [::1]:80\r\nContent-Length: 0\r\n\r\n",
	"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
	"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nabc",
	"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: +2\r\n\r\nabc",
	"POST / HTTP/1.1\r\nHost: x\r\nHost: y\r\n\r\n",
	"POST / HTTP/1.1\r\nHost : x\r\n\r\n",
	"POST / HTTP/1.1\r\nHost: x\r\nA: 1\r\n 2\r\n\r\n",
	"POST / HTTP/1.1\r\nHost: x\r\nPragma: no-cache\r\nConnection: close\r\n\r\n",
	"POST //a HTTP/1.1\r\nHost: x\r\n\r\n",
	"POST /a%2fb? HTTP/1.1\r\nHost: x\r\n\r\n",
	"POST / HTTP/1.1\nHost: x\n\n",
}

// TestUsualRequests: the heads of real clients take the short way, also when they repeat.
func TestUsualRequests(t *testing.T) {
	var r Reader
	var m Request
	for range 2 {
		for i, text := range requests[:3] {
			if _, ok := r.Request(t.Context(), []byte(text), &m); !ok {
				t.Errorf("request %d is left to net/http", i)
			}
		}
	}
	r.Request(t.Context(), []byte(requests[1]), &m)
	first := m.With(nil)
	first.Header["X-Two"][0] = "changed" // belongs to this request, as it has two values
	first.Header.Add("Accept", "more")
	first.Header.Add("Other", "more")
	r.Request(t.Context(), []byte(requests[1]), &m)
	if again := m.With(nil); len(again.Header["Accept"]) != 1 || again.Header["Other"] != nil {
		t.Errorf("a request sees what was added to the one before: %v", again.Header)
	}
}

func TestRepeatedHeadsAllocateNothing(t *testing.T) {
	var in, out Reader
	var req Request
	var resp Response
	ctx, question, answer := t.Context(), []byte(requests[0]), []byte(responses[0])
	if n := testx.AllocsPerRun(t, 10, func() {
		in.Request(ctx, question, &req)
		req.With(nil)
		out.Response(answer, &resp)
		resp.With(nil)
		resp.Reset()
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzRequest(f *testing.F) {
	for _, text := range requests {
		f.Add(text, text)
		f.Add(requests[0], text)
	}
	f.Fuzz(func(t *testing.T, before, text string) {
		var r Reader
		var m Request
		r.Request(context.Background(), []byte(before), &m) // whatever came before on the connection changes nothing
		n, ok := r.Request(context.Background(), []byte(text), &m)
		if !ok {
			return
		}
		in := bufio.NewReaderSize(strings.NewReader(text), len(text)+16)
		want, err := http.ReadRequest(in)
		if err != nil {
			t.Fatalf("accepted, and net/http says: %v\n%q", err, text)
		}
		if !httpguts.ValidHostHeader(want.Host) || want.Host == "" {
			t.Fatalf("accepted with host %q", want.Host)
		}
		for k, vs := range want.Header {
			for _, v := range vs {
				if !httpguts.ValidHeaderFieldName(k) || !httpguts.ValidHeaderFieldValue(v) {
					t.Fatalf("accepted with header %q: %q", k, v)
				}
			}
		}
		own := bufio.NewReaderSize(strings.NewReader(text), len(text)+16)
		own.Discard(n)
		got := m.With(own)
		same(t, got.Body, want.Body, own, in, text)
		got.Body, want.Body = nil, nil
		if !reflect.DeepEqual(got, want.WithContext(context.Background())) {
			t.Fatalf("read %q as\n%+v\nnet/http reads\n%+v", text, got, want)
		}
	})
}

var responses = []string{
	"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\nDate: Wed, 23 Dec 2026 08:00:00 GMT\r\n\r\n{}",
	"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Type: text/event-stream\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n\r\n4\r\ndata\r\n0\r\n\r\nHTTP",
	"HTTP/1.1 429 Too Many Requests\r\nContent-Length: 0\r\n\r\n",
	"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\nA: b\r\n\r\nrest",
	"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n0\r\n\r\n",
	"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n1;a=b\r\ny\r\n000000001\r\nz\r\n0\r\n\r\n",
	"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nA\r\n0123456789\r\n1\ny\r\n0\r\n\r\n",
	"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nxy\r\n0\r\n\r\n",
	"HTTP/1.1 204 No Content\r\nContent-Length: 3\r\n\r\n",
	"HTTP/1.1 200 OK\r\n\r\nto the end",
	"HTTP/1.0 200 OK\r\nContent-Length: 1\r\n\r\nx",
	"HTTP/1.1 100 Continue\r\n\r\n",
	"HTTP/1.1 200  OK \r\nContent-Length: 1\r\n\r\nx",
	"HTTP/1.1 2000 OK\r\nContent-Length: 1\r\n\r\nx",
}

func TestUsualResponses(t *testing.T) {
	var r Reader
	for i, text := range responses[:3] {
		if _, ok := r.Response([]byte(text), new(Response)); !ok {
			t.Errorf("answer %d is left to net/http", i)
		}
	}
}

func FuzzResponse(f *testing.F) {
	for _, text := range responses {
		f.Add(text, text)
		f.Add(responses[0], text)
	}
	post := &http.Request{Method: http.MethodPost}
	f.Fuzz(func(t *testing.T, before, text string) {
		var r Reader
		var m Response
		r.Response([]byte(before), &m)
		n, ok := r.Response([]byte(text), &m)
		if !ok {
			return
		}
		in := bufio.NewReaderSize(strings.NewReader(text), len(text)+16)
		want, err := http.ReadResponse(in, post)
		if err != nil {
			t.Fatalf("accepted, and net/http says: %v\n%q", err, text)
		}
		own := bufio.NewReaderSize(strings.NewReader(text), len(text)+16)
		own.Discard(n)
		got := m.With(own)
		same(t, got.Body, want.Body, own, in, text)
		got.Body, want.Body, want.Request, want.Trailer = nil, nil, nil, nil
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("read %q as\n%+v\nnet/http reads\n%+v", text, got, want)
		}
	})
}

// same compares two bodies, and where they leave their readers.
func same(t *testing.T, got, want io.Reader, own, in *bufio.Reader, text string) {
	t.Helper()
	a, errA := io.ReadAll(got)
	b, errB := io.ReadAll(want)
	if !bytes.Equal(a, b) || (errA == nil) != (errB == nil) {
		t.Fatalf("%q: the body is %q, %v; net/http reads %q, %v", text, a, errA, b, errB)
	}
	if errA == nil && own.Buffered() != in.Buffered() {
		t.Fatalf("%q: %d bytes follow; for net/http %d", text, own.Buffered(), in.Buffered())
	}
}

func BenchmarkRequest(b *testing.B) {
	text := []byte(requests[0])
	b.Run("head", func(b *testing.B) {
		var r Reader
		var m Request
		b.ReportAllocs()
		for b.Loop() {
			r.Request(context.Background(), text, &m)
		}
	})
	b.Run("net-http", func(b *testing.B) {
		in, out := bytes.NewReader(text), bufio.NewReaderSize(nil, 4096)
		b.ReportAllocs()
		for b.Loop() {
			in.Reset(text)
			out.Reset(in)
			http.ReadRequest(out)
		}
	})
}
