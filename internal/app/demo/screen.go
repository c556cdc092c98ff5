package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"andon/internal/lib/words"
)

// width is the column at which texts are wrapped. Commands and addresses are not, so that they can be copied.
const width = 80

// Styles of a terminal (ECMA-48).
const (
	bold = "1"
	dim  = "2"
)

// screen prints whole lines and never changes one, so that a log reads as the terminal did.
type screen struct {
	out    io.Writer
	colour bool
	began  time.Time
	failed func() // is called if out fails
}

func (s *screen) print(style, text string) {
	if s.colour && style != "" {
		text = "\x1b[" + style + "m" + text + "\x1b[0m"
	}
	if _, err := io.WriteString(s.out, text+"\n"); err != nil {
		s.failed()
	}
}

func (s *screen) heading(text string) { s.print(bold, text) }

func (s *screen) scene(n, of int, title string) {
	at := int(time.Since(s.began).Seconds())
	s.heading(fmt.Sprintf("\n%d:%02d  %d/%d  %s", at/60, at%60, n, of, title))
}

// literal prints a text that is meant to be copied.
func (s *screen) literal(text string) { s.print("", "    "+text) }

// say prints a sentence.
func (s *screen) say(format string, args ...any) { s.wrap("  ", "  ", fmt.Sprintf(format, args...)) }

// item prints a detail of the sentence before.
func (s *screen) item(format string, args ...any) {
	s.wrap("    ", "      ", fmt.Sprintf(format, args...))
}

// quote prints a text that a part of Andon has written.
func (s *screen) quote(text string) {
	for line := range strings.Lines(text) {
		s.wrap("    | ", "    |   ", strings.TrimRight(line, "\r\n"))
	}
}

// command names the command that does what the demo does next, or shows what it has just shown.
func (s *screen) command(args ...string) { s.print(dim, "  $ "+words.Command(args...)) }

// wrap breaks a text at spaces. first begins its first line, and rest the others.
func (s *screen) wrap(first, rest, text string) {
	line, empty := first, true
	for word := range strings.SplitSeq(text, " ") {
		if !empty && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > width {
			s.print("", strings.TrimRight(line, " "))
			line, empty = rest, true
		}
		if !empty {
			line += " "
		}
		line, empty = line+word, false
	}
	s.print("", strings.TrimRight(line, " "))
}

// prompt waits for a line, the end of the input, or the end of ctx. The screen's clock stands still meanwhile.
func (s *screen) prompt(ctx context.Context, keys *bufio.Reader, text string) {
	if ctx.Err() != nil { // an earlier prompt may still be reading
		return
	}
	s.print(dim, "\n"+text)
	since, read := time.Now(), make(chan struct{})
	go func() {
		defer close(read)
		_, _ = keys.ReadString('\n') // an input that has ended holds nothing up
	}()
	select {
	case <-read:
	case <-ctx.Done():
	}
	s.began = s.began.Add(time.Since(since))
}
