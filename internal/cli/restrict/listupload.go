package restrict

import (
	"fmt"
	"io"

	"andon/internal/cli/term"
)

// counting reads and tells how far it has come.
type counting struct {
	r    io.Reader
	n    int64
	size int64
	tick func(string)
}

func (r *counting) Read(p []byte) (int, error) {
	n, err := r.r.Read(p)
	r.n += int64(n)
	text := term.Size(r.n) + " sent"
	if r.size > 0 {
		text = fmt.Sprintf("%d%% of %s sent", r.n*100/r.size, term.Size(r.size))
	}
	r.tick(text)
	return n, err
}
