package gateway

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"io"
	"strings"
	"testing"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/zstd"
)

func packed(t *testing.T, how, text string) string {
	t.Helper()
	var b bytes.Buffer
	var w io.WriteCloser
	switch how {
	case "gzip":
		w = gzip.NewWriter(&b)
	case "deflate":
		w = zlib.NewWriter(&b)
	case "bare deflate":
		w = must(flate.NewWriter(&b, 6))
	case "br":
		w = brotli.NewWriter(&b)
	case "zstd":
		w = must(zstd.NewWriter(&b))
	}
	io.WriteString(w, text)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// Compressed bodies are decompressed, and sent to the provider that way: it reads exactly what
// was decided on.
// This test needs the real clock, because bubbles cannot share the pool of zstd decoders.
func TestCompressedBodiesAreDecoded(t *testing.T) {
	t.Parallel()
	pr := newProvider(t, fine)
	p, s := newPlane(t), startSim(t)
	g := p.start(s, func(c *Config) { toProvider(pr, "")(c); c.MaxBody = 4 << 20 })
	post := func(how, text string) answer {
		return send(t, g, "/v1/chat/completions", packed(t, how, text), "Content-Encoding", strings.TrimPrefix(how, "bare "))
	}
	const filler = "the quick brown fox jumps over the lazy dog, "
	body := chat("sim-small", strings.Repeat(filler, 2000))
	all := []string{"gzip", "deflate", "bare deflate", "br", "zstd"}
	for _, how := range all {
		for range 2 { // decoders are reused
			pr.forget()
			a := post(how, body)
			r, got := pr.last()
			if a.status != 200 || got != body || r.Header.Get("Content-Encoding") != "" {
				t.Fatalf("%s: %d %s, the provider got %d bytes", how, a.status, a.body, len(got))
			}
		}
		pr.forget()
		if a := post(how, chat("sim-large", strings.Repeat("a", 3<<20))); a.status != 413 || !strings.Contains(a.body, "decompresses to more than") {
			t.Errorf("%s that grows without bound: %d %s", how, a.status, a.body)
		}
		cut := packed(t, how, body)
		if a := send(t, g, "/v1/chat/completions", cut[:len(cut)/2], "Content-Encoding", strings.TrimPrefix(how, "bare ")); a.status != 400 || !strings.Contains(a.body, "broken_body") {
			t.Errorf("%s cut short: %d %s", how, a.status, a.body)
		}
		if r, _ := pr.last(); r != nil {
			t.Errorf("%s: the provider got %v", how, r)
		}
	}
	a := send(t, g, "/v1/chat/completions", body, "Content-Encoding", "lzma")
	if a.status != 415 || !strings.Contains(a.body, "zstd, gzip, br, deflate") || a.header.Get("Accept-Encoding") != "zstd, gzip, br, deflate" {
		t.Errorf("another encoding: %d %s %v", a.status, a.body, a.header)
	}
	p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"fallback":"none","reason":"test"}`)
	for _, how := range all {
		if a := post(how, body); a.status != 503 {
			t.Errorf("%s under a stop: %d", how, a.status)
		}
	}
}
