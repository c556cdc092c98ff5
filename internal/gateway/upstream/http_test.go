package upstream

import (
	"testing"

	"andon/internal/lib/testx"
)

// No value can end a line of a head, wherever it comes from.
func TestNoValueEndsALineOfAHead(t *testing.T) {
	for _, c := range []struct{ k, v, want string }{
		{"X-A", "b", "X-A: b\r\n"},
		{"X-A", "b\r\nX-B: c", "X-A: b  X-B: c\r\n"},
		{"X-A\r\nX-B", "c\x00\x7fd\té", "X-A  X-B: c  d\té\r\n"},
	} {
		if got := string(appendHeader(nil, c.k, c.v)); got != c.want {
			t.Errorf("%q, %q: %q, want %q", c.k, c.v, got, c.want)
		}
	}
	line := "GET "
	if got, want := string(endRequestLine([]byte(line+"/v1/a\r\nX: b c?d=\x00é"), len(line))), "GET /v1/a%0D%0AX:%20b%20c?d=%00é HTTP/1.1\r\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestOutbound_HeadNeedsNoAllocation(t *testing.T) {
	req := NewOutbound()
	defer req.Free()
	req.Host, req.Method, req.Path, req.Query = &Host{Name: "provider"}, "POST", append(req.Path, "/v1/a"...), "b=c"
	req.Body = []byte("{}")
	req.AddHeader("Accept", "*/*")
	var head []byte
	if n := testx.AllocsPerRun(t, 100, func() { head = req.appendHead(req.buffer[:0]) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
	if want := "POST /v1/a?b=c HTTP/1.1\r\nHost: provider\r\nAccept-Encoding: identity\r\nContent-Length: 2\r\nAccept: */*\r\n\r\n"; string(head) != want {
		t.Errorf("head = %q, want %q", head, want)
	}
}
