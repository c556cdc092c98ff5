// Package textfile reads text files as people save them. Editors and spreadsheets start a file
// with a byte-order mark, write UTF-16, or use the encoding of an older system.
//
// [Decode] and [NewReader] return the file's text in UTF-8 without its byte-order mark, and
// change nothing else: no white space, no line end, no letter. Data that is not text gives an
// [Error] with the line, what the file looks like, and what to do.
package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Error says why a file is not text in UTF-8 or UTF-16.
type Error struct {
	Line  int    // from 1; lines end with \n
	Col   int    // from 1, in characters
	Cause string // what was found, and what the file looks like
	Fix   string // what to do
}

func (e *Error) Error() string { return fmt.Sprintf("line %d: %s; %s", e.Line, e.Cause, e.Fix) }

// Decode returns the text of a file in UTF-8. If data is UTF-8 already, the result shares its
// memory. An error is an [*Error].
func Decode(data []byte) ([]byte, error) {
	if utf8.Valid(data) && bytes.IndexByte(data, 0) < 0 {
		return bytes.TrimPrefix(data, utf8Mark), nil
	}
	return io.ReadAll(NewReader(bytes.NewReader(data)))
}

// NewReader is [Decode] for a text that does not fit into memory. Read returns all text before
// an invalid byte, and then the [*Error]. An error of r is returned unchanged.
func NewReader(r io.Reader) io.Reader {
	return &reader{from: r, line: 1, in: make([]byte, 0, blockBytes)}
}

// blockBytes is how much is read at once. An error describes the file by its first block.
const blockBytes = 64 << 10

var utf8Mark = []byte("\ufeff")

type reader struct {
	from   io.Reader
	utf16  binary.ByteOrder // nil: UTF-8
	opened bool             // the byte-order mark was looked for
	head   string           // the first bytes of the file, to recognise its format
	line   int              // line number at the start of in
	col    int              // characters of that line that were decoded before
	in     []byte           // read, not decoded yet
	out    []byte           // decoded, not returned yet
	ended  error            // the error that from returned
	err    error            // the error to return after out
}

func (r *reader) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	for len(r.out) == 0 {
		if r.err != nil {
			return 0, r.err
		}
		r.fill()
	}
	n := copy(p, r.out)
	r.out = r.out[n:]
	return n, nil
}

// fill reads one block and decodes all complete characters of it.
func (r *reader) fill() {
	for r.ended == nil && len(r.in) < cap(r.in) {
		n, err := r.from.Read(r.in[len(r.in):cap(r.in)])
		r.in, r.ended = r.in[:len(r.in)+n], err
	}
	text := r.in
	if !r.opened {
		r.opened = true
		text = r.open(text)
	}
	var rest []byte
	if r.utf16 != nil {
		r.out, rest = r.decode16(text)
	} else {
		r.out, rest = r.decode8(text)
	}
	if r.err == nil && r.ended != nil {
		r.err = r.ended
	}
	r.line, r.col = r.after(r.out)
	if r.utf16 == nil { // out shares memory with in, which the next block overwrites
		r.out = bytes.Clone(r.out)
	}
	r.in = append(r.in[:0], rest...)
}

// open skips the byte-order mark and sets the encoding by it.
func (r *reader) open(text []byte) []byte {
	r.head = string(text[:min(len(text), 8)])
	switch {
	case bytes.HasPrefix(text, utf8Mark):
		return text[len(utf8Mark):]
	case bytes.HasPrefix(text, []byte("\xff\xfe")):
		r.utf16 = binary.LittleEndian
		return text[2:]
	case bytes.HasPrefix(text, []byte("\xfe\xff")):
		r.utf16 = binary.BigEndian
		return text[2:]
	}
	return text
}

const saveAsUTF8 = "save the file as UTF-8"

// formats are the first bytes of files that people often supply instead of a text.
var formats = []struct{ begins, name, fix string }{
	{"PK\x03\x04", "a spreadsheet, a document or another zip archive", `export it as text (in a spreadsheet, choose "Save as" and "CSV UTF-8")`},
	{"\xd0\xcf\x11\xe0", "a spreadsheet or document in an old Office format", `export it as text (in a spreadsheet, choose "Save as" and "CSV UTF-8")`},
	{"%PDF-", "a PDF", "export it as text"},
	{"\x1f\x8b", "a gzip archive", "unpack it first"},
	{"\x28\xb5\x2f\xfd", "a zstd archive", "unpack it first"},
	{"\xff\xfe\x00\x00", "UTF-32", saveAsUTF8},
	{"\x00\x00\xfe\xff", "UTF-32", saveAsUTF8},
}

// after returns the line and the column at the end of good, the text decoded last.
func (r *reader) after(good []byte) (line, col int) {
	last := bytes.LastIndexByte(good, '\n')
	if col = utf8.RuneCount(good[last+1:]); last < 0 {
		col += r.col
	}
	return r.line + bytes.Count(good, []byte("\n")), col
}

// fault sets the error for the first byte after good.
func (r *reader) fault(good []byte, cause, fix string) {
	line, col := r.after(good)
	for _, f := range formats {
		if strings.HasPrefix(r.head, f.begins) {
			line, col, cause, fix = 1, 0, "the file is not plain text, and looks like "+f.name, f.fix
		}
	}
	r.err = &Error{line, col + 1, cause, fix}
}

// decode8 returns the text before the first fault, which it records, and the start of a
// character that the next block completes.
func (r *reader) decode8(text []byte) (good, rest []byte) {
	end := len(text)
	if nul := bytes.IndexByte(text, 0); nul >= 0 {
		end = nul
	}
	if !utf8.Valid(text[:end]) {
		for i := 0; i < end; {
			c, n := utf8.DecodeRune(text[i:end])
			if c == utf8.RuneError && n == 1 {
				if end == len(text) && !utf8.FullRune(text[i:]) && r.ended != io.EOF {
					return text[:i], text[i:]
				}
				r.not8(text, i)
				return text[:i], nil
			}
			i += n
		}
	}
	if end < len(text) {
		cause, fix := "the file contains a NUL byte, so it looks like a program or other binary data", "use a text file"
		if zeros := bytes.Count(text, []byte{0}); zeros*3 > len(text) {
			cause, fix = "the file contains NUL bytes, so it looks like UTF-16 without a byte-order mark", saveAsUTF8
		}
		r.fault(text[:end], cause, fix)
	}
	return text[:end], nil
}

// not8 records the fault for the byte at i, which is not UTF-8, and guesses the file's
// encoding.
func (r *reader) not8(text []byte, i int) {
	if !utf8.FullRune(text[i:]) && text[i] >= 0xc2 && len(text)-i > 1 {
		r.fault(text[:i], "the file ends in the middle of a character, so it may be truncated", "copy it again")
		return
	}
	// In Western European text only single letters are not ASCII; in other old encodings most
	// of them are not.
	looks, fix := "Windows-1252", saveAsUTF8+", or run: iconv -f WINDOWS-1252 -t UTF-8"
	for j, run := i, 0; j < len(text); j++ {
		if text[j] < 0x80 {
			run = 0
			continue
		}
		if run++; run > 3 || bytes.IndexByte([]byte("\x81\x8d\x8f\x90\x9d"), text[j]) >= 0 {
			looks, fix = "a legacy encoding", saveAsUTF8
			break
		}
	}
	r.fault(text[:i], fmt.Sprintf("byte 0x%02x is not UTF-8, and the file looks like %s", text[i], looks), fix)
}

// decode16 returns the text before the first fault, which it records, and the start of a
// character that the next block completes.
func (r *reader) decode16(text []byte) (good, rest []byte) {
	bad := func(cause string) {
		r.fault(good, "the file begins like UTF-16, but "+cause, saveAsUTF8)
	}
	good = make([]byte, 0, len(text))
	for len(text) >= 2 {
		c, n := rune(r.utf16.Uint16(text)), 2
		if utf16.IsSurrogate(c) {
			if len(text) < 4 {
				break
			}
			c, n = utf16.DecodeRune(c, rune(r.utf16.Uint16(text[2:]))), 4
			if c == utf8.RuneError {
				bad("contains an incomplete character")
				return good, nil
			}
		}
		if c == 0 {
			bad("contains a NUL character")
			return good, nil
		}
		good, text = utf8.AppendRune(good, c), text[n:]
	}
	if len(text) > 0 && r.ended == io.EOF {
		bad("ends in the middle of a character")
		return good, nil
	}
	return good, text
}
