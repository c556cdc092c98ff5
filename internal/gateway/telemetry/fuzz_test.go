package telemetry

import (
	"net/http"
	"testing"
)

// FuzzReadContext checks that an accepted traceparent header is passed on with the caller's IDs, and reads the same again.
func FuzzReadContext(f *testing.F) {
	const ids = "-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-"
	for _, text := range []string{"00" + ids + "01", "01" + ids + "ff-later", "ff" + ids + "01", "00" + ids + "0A", "00" + ids} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c := ReadContext(http.Header{ParentHeader: {text}})
		if c.TraceID == [16]byte{} {
			return
		}
		sent := c.Traceparent()
		again := ReadContext(http.Header{ParentHeader: {sent}})
		if sent[2:2+len(ids)] != text[2:2+len(ids)] || again.Traceparent() != sent {
			t.Fatalf("%q is passed on as %q", text, sent)
		}
	})
}
