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

// wrapWidth is the column at which text is wrapped. Commands and addresses are not wrapped, so that they can be
// copied.
const wrapWidth = 80

// These are the codes of terminal styles in ECMA-48.
const (
	bold = "1"
	dim  = "2"
)

// screen prints whole lines and never changes one, so that a log looks the same as the terminal did.
type screen struct {
	out     io.Writer
	color   bool
	began   time.Time
	onError func() // onError is called if a write to out fails.
}

func (s *screen) printLine(style, text string) {
	if s.color && style != "" {
		text = "\x1b[" + style + "m" + text + "\x1b[0m"
	}
	if _, err := io.WriteString(s.out, text+"\n"); err != nil {
		s.onError()
	}
}

func (s *screen) printHeading(text string) { s.printLine(bold, text) }

func (s *screen) printSceneTitle(n, of int, title string) {
	at := int(time.Since(s.began).Seconds())
	s.printHeading(fmt.Sprintf("\n%d:%02d  %d/%d  %s", at/60, at%60, n, of, title))
}

// printLiteral prints a text that is meant to be copied.
func (s *screen) printLiteral(text string) { s.printLine("", "    "+text) }

// printText prints a sentence.
func (s *screen) printText(format string, args ...any) {
	s.printWrapped("  ", "  ", fmt.Sprintf(format, args...))
}

// printItem prints a detail of the previous sentence.
func (s *screen) printItem(format string, args ...any) {
	s.printWrapped("    ", "      ", fmt.Sprintf(format, args...))
}

// printQuote prints a text that a part of Andon has written.
func (s *screen) printQuote(text string) {
	for line := range strings.Lines(text) {
		s.printWrapped("    | ", "    |   ", strings.TrimRight(line, "\r\n"))
	}
}

// printCommand prints the command that does what the demo does next, or that shows what the demo has just shown.
func (s *screen) printCommand(args ...string) { s.printLine(dim, "  $ "+words.Command(args...)) }

// printWrapped breaks a text at spaces. first is the prefix of the first line, and rest is the prefix of the others.
func (s *screen) printWrapped(first, rest, text string) {
	line := first
	empty := true
	for word := range strings.SplitSeq(text, " ") {
		if !empty && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > wrapWidth {
			s.printLine("", strings.TrimRight(line, " "))
			line = rest
			empty = true
		}
		if !empty {
			line += " "
		}
		line += word
		empty = false
	}
	s.printLine("", strings.TrimRight(line, " "))
}

// waitForEnter prints a prompt, and waits for a line, the end of the input, or the end of ctx. The wait does not
// count toward the time that the screen shows.
func (s *screen) waitForEnter(ctx context.Context, keys *bufio.Reader, text string) {
	if ctx.Err() != nil { // An earlier prompt may still be reading.
		return
	}
	s.printLine(dim, "\n"+text)
	since := time.Now()
	read := make(chan struct{})
	go func() {
		defer close(read)
		_, _ = keys.ReadString('\n') // The demo also continues if the input has ended.
	}()
	select {
	case <-read:
	case <-ctx.Done():
	}
	s.began = s.began.Add(time.Since(since))
}
