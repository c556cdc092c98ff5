//go:build gosdk

package sdktest

import (
	"io"
	"strconv"
	"strings"
	"testing"
)

// Most callers use Python.
func TestGatewayPython(t *testing.T) {
	f := newFront(t)
	RunPython(t, f.Target, func(streams, plain int) Refusal { return f.stop(t, streams, plain) }, func() int { return f.requests(t) })
	f.await(t, 0, 0)
}

// requests is how many requests the gateway has taken.
func (f *front) requests(t *testing.T) (n int) {
	t.Helper()
	res, err := client(t).Get(f.admin + "/metrics")
	ok(t, err)
	defer res.Body.Close()
	data, err := io.ReadAll(res.Body)
	ok(t, err)
	for line := range strings.Lines(string(data)) {
		if strings.HasPrefix(line, "andon_requests_total{") {
			one, err := strconv.Atoi(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]))
			ok(t, err)
			n += one
		}
	}
	return n
}
