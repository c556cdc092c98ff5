package record

import (
	"fmt"
	"time"
)

// showCheckProgress prints the progress of a long check of the audit log to stderr, starting after two seconds. On a
// terminal it updates one line. Elsewhere it prints a line every few seconds.
func (c *command) showCheckProgress() (step func(done, total uint64), end func()) {
	begun := time.Now()
	var last time.Time
	wrote := false
	every := 3 * time.Second
	if c.Interactive {
		every = 200 * time.Millisecond
	}
	step = func(done, total uint64) {
		now := time.Now()
		if c.Output == "json" || now.Sub(begun) < 2*time.Second || now.Sub(last) < every {
			return
		}
		last = now
		text := fmt.Sprintf("Checked %d audit log entries", done)
		if total > 0 {
			text = fmt.Sprintf("Checked %d of %d audit log entries (%d%%)", done, total, done*100/total)
		}
		if !c.Interactive {
			fmt.Fprintln(c.Stderr, text)
			return
		}
		wrote = true
		fmt.Fprintf(c.Stderr, "\r%-60s", text)
	}
	return step, func() {
		if wrote {
			fmt.Fprintf(c.Stderr, "\r%-60s\r", "")
		}
	}
}
