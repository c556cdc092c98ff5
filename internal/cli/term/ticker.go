package term

import (
	"fmt"
	"io"
	"sync"
	"time"

	"andon/internal/lib/words"
)

// tickAfter is how long work runs before a Ticker shows anything.
const tickAfter = 2 * time.Second

// Ticker shows the progress of slow work: on a terminal in one line that changes, and otherwise in occasional lines.
type Ticker struct {
	command *Command
	what    string
	began   time.Time

	mu       sync.Mutex // A request's body may still be read when its response has arrived.
	last     time.Time
	isShown  bool
	hasEnded bool
}

// NewTicker returns a ticker for work that begins now.
func (c *Command) NewTicker(what string) *Ticker {
	return &Ticker{command: c, what: what, began: time.Now()}
}

// Tick shows the progress, unless the last was shown just before.
func (t *Ticker) Tick(progress string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	every := 5 * time.Second
	if t.command.Terminal {
		every = 200 * time.Millisecond
	}
	if t.hasEnded || now.Sub(t.began) < tickAfter || now.Sub(t.last) < every {
		return
	}
	t.last = now
	if t.command.Terminal {
		io.WriteString(t.command.Stderr, "\r\x1b[K")
		fmt.Fprint(Clean(t.command.Stderr), words.Shorten(t.what+": "+progress, 120))
		t.isShown = true
		return
	}
	fmt.Fprintf(Clean(t.command.Stderr), "%s: %s\n", t.what, progress)
}

// End removes the line from a terminal, and ignores later ticks.
func (t *Ticker) End() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.hasEnded = true
	if t.isShown {
		io.WriteString(t.command.Stderr, "\r\x1b[K")
	}
}
