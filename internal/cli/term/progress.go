package term

import (
	"fmt"
	"strings"
	"time"
)

// Progress prints how far a long task is to stderr, starting after two seconds. On a terminal it updates one line.
// Elsewhere it prints a line every few seconds, and with -o json nothing. It is not safe for concurrent use.
type Progress struct {
	command *Command
	next    time.Time // when it may print again
	width   int       // of the line on the terminal
}

// StartProgress returns the Progress of a task that begins now.
func (c *Command) StartProgress() *Progress {
	return &Progress{command: c, next: time.Now().Add(2 * time.Second)}
}

// Show prints the progress, unless that would be too soon.
func (p *Progress) Show(format string, args ...any) {
	now := time.Now()
	if p.command.Output == "json" || now.Before(p.next) {
		return
	}
	text := fmt.Sprintf(format, args...)
	if !p.command.Interactive {
		p.next = now.Add(3 * time.Second)
		fmt.Fprintln(p.command.Stderr, text)
		return
	}
	p.next = now.Add(200 * time.Millisecond)
	p.width = max(p.width, len(text), 60)
	fmt.Fprintf(p.command.Stderr, "\r%-*s", p.width, text)
}

// Clear removes the line from the terminal.
func (p *Progress) Clear() {
	if p.width > 0 {
		fmt.Fprint(p.command.Stderr, "\r"+strings.Repeat(" ", p.width)+"\r")
	}
}
