package restrict

import (
	"fmt"
	"io"
	"sync"
	"time"

	"andon/internal/cli/term"
	"andon/internal/lib/words"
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

// ticker shows how far something is that takes longer than two seconds: on a
// terminal in one line that changes, else in plain lines now and then.
type ticker struct {
	c     *command
	began time.Time
	last  time.Time
	what  string
	mu    sync.Mutex // a body may still be read when its answer is there
	shown bool
	over  bool
}

const tickAfter = 2 * time.Second

func (t *ticker) tick(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now, every := time.Now(), 5*time.Second
	if t.c.Terminal {
		every = 200 * time.Millisecond
	}
	if t.over || now.Sub(t.began) < tickAfter || now.Sub(t.last) < every {
		return
	}
	t.last = now
	if t.c.Terminal {
		io.WriteString(t.c.Stderr, "\r\x1b[K")
		fmt.Fprint(term.Clean(t.c.Stderr), words.Shorten(t.what+": "+text, 120))
		t.shown = true
		return
	}
	fmt.Fprintf(term.Clean(t.c.Stderr), "%s: %s\n", t.what, text)
}

// end takes the line away.
func (t *ticker) end() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.over = true
	if t.shown {
		io.WriteString(t.c.Stderr, "\r\x1b[K")
	}
}
