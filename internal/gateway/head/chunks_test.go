package head

import (
	"bufio"
	"io"
	"strings"
	"testing"
)

// stalled is a connection that delivers its text in one read, and fails the test if it is read again.
type stalled struct {
	t    *testing.T
	text *strings.Reader
}

func (s stalled) Read(p []byte) (int, error) {
	if s.text.Len() == 0 {
		s.t.Error("complete chunks were held back to wait for more")
	}
	return s.text.Read(p)
}

func TestChunks_NeverWaitWithData(t *testing.T) {
	const first, rest = "5\r\nfirst", "\r\n6\r\nsecond\r\n0\r\nA: b\r\n\r\n"
	for n := range len(rest) + 1 {
		body, p := chunks{r: bufio.NewReader(stalled{t, strings.NewReader(first + rest[:n])})}, make([]byte, 100)
		got, err := body.Read(p)
		if want := "firstsecond"[:5+min(max(n-5, 0), 6)]; string(p[:got]) != want || (err == io.EOF) != (n == len(rest)) {
			t.Errorf("after %q: read %q, %v", rest[:n], p[:got], err)
		}
	}
}
