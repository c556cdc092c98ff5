package list

import (
	"io"

	"andon/internal/lib/textfile"
)

// lineEndChecker passes text on until a line ends with a carriage return alone. The readers of lines and tables would
// take the next line for a part of a cell or a comment, and lose its entry.
type lineEndChecker struct {
	from io.Reader
	line int
	last byte
	err  error
}

func (c *lineEndChecker) Read(p []byte) (int, error) {
	if c.err != nil {
		return 0, c.err
	}
	n, err := c.from.Read(p)
	for i, b := range p[:n] {
		switch {
		case b == '\n':
			c.line++
		case c.last == '\r' && b != '\r':
			c.err = &textfile.Error{Line: c.line, Cause: "the line ends with a carriage return alone", Fix: "save the file with LF or CRLF line ends"}
			return i, c.err
		}
		c.last = b
	}
	return n, err
}
