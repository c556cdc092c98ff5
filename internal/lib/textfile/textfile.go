// Package textfile reads text as people save it: in UTF-8, or in UTF-16 with a byte-order mark.
//
// Its functions return UTF-8 without the mark, and change nothing else, not even the line ends.
package textfile

import (
	"bytes"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Error says why a file is not text. It quotes nothing, because the file may hold a secret.
type Error struct {
	Line  int // from 1
	Cause string
	Fix   string
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s; %s", e.Line, e.Cause, e.Fix) }

// Decode returns the text of a file. An error is an [*Error].
func Decode(data []byte) ([]byte, error) {
	return io.ReadAll(NewReader(bytes.NewReader(data)))
}

// NewReader is [Decode] for a stream. It returns the text before a fault, and then the [*Error]. An error of r is
// returned unchanged.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(NewLenientReader(r), &checker{line: 1})
}

// NewLenientReader is [NewReader] for what a program wrote. It refuses nothing, and leaves that to the parser.
func NewLenientReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// checker copies text until it meets something that is not text.
type checker struct {
	transform.NopResetter
	line int
}

const saveAsUTF8 = `save the file as UTF-8 text (in a spreadsheet, choose "CSV UTF-8")`

// refusedCharacters are valid in UTF-8, but a block list with one of them would silently match nobody.
var refusedCharacters = []struct{ character, cause, fix string }{
	{"\x00", "the file contains a NUL character, so it is binary or has an encoding that Andon does not read", saveAsUTF8},
	{"\ufffd", "the file contains the replacement character U+FFFD, which stands for damaged text", "correct or remove that character"},
}

func (c *checker) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	written, _, err = encoding.UTF8Validator.Transform(dst, src, atEOF)
	var fault *Error
	if err == encoding.ErrInvalidUTF8 {
		fault = &Error{Cause: "the file is not in UTF-8 or UTF-16", Fix: saveAsUTF8}
	}
	for _, refused := range refusedCharacters {
		if at := bytes.Index(dst[:written], []byte(refused.character)); at >= 0 {
			written = at
			fault = &Error{Cause: refused.cause, Fix: refused.fix}
		}
	}
	c.line += bytes.Count(dst[:written], []byte("\n"))
	if fault != nil {
		fault.Line = c.line
		return written, written, fault
	}
	return written, written, err
}
