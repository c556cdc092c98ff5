package textfile_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"andon/internal/lib/textfile"
)

// encode16 writes text as UTF-16 with a byte-order mark.
func encode16(order binary.AppendByteOrder, text string) []byte {
	data := order.AppendUint16(nil, 0xfeff)
	for _, u := range utf16.Encode([]rune(text)) {
		data = order.AppendUint16(data, u)
	}
	return data
}

func TestTextIsReadInEveryEncodingWithAMark(t *testing.T) {
	long := strings.Repeat("line of text, Ünïcödé 文字 😀\r\n", 10_000) // several blocks
	for _, text := range []string{"", "a", " é \t\r\nb\n\n", "\u00a0x\u00a0", "😀", "inside \ufeff stays", long} {
		for name, data := range map[string][]byte{
			"UTF-8":           []byte(text),
			"UTF-8 with mark": []byte("\ufeff" + text),
			"UTF-16LE":        encode16(binary.LittleEndian, text),
			"UTF-16BE":        encode16(binary.BigEndian, text),
		} {
			got, err := textfile.Decode(data)
			if err != nil || string(got) != text {
				t.Errorf("%s of %.20q: %.40q, %v", name, text, got, err)
			}
			if len(text) > 100 {
				got, err = io.ReadAll(textfile.NewReader(bytes.NewReader(data)))
			} else {
				got, err = io.ReadAll(textfile.NewReader(iotest.OneByteReader(bytes.NewReader(data))))
			}
			if err != nil || string(got) != text {
				t.Errorf("%s of %.20q, read in parts: %.40q, %v", name, text, got, err)
			}
		}
	}
}

func TestWhatIsNotTextIsRefused(t *testing.T) {
	fill := strings.Repeat("0123456789abcde\n", 5000) // more than one block
	for _, c := range []struct {
		data string
		line int
		says string
	}{
		{"one\ntwo\ncaf\xe9\n", 3, "not in UTF-8"}, // Windows-1252
		{fill + "M\xfcller", 5001, "not in UTF-8"},
		{"\xcf\xf0\xe8\xe2\xe5\xf2", 1, "not in UTF-8"}, // Windows-1251
		{"a\nb\xe6\x96", 2, "not in UTF-8"},             // cut short
		{"a\x00\n\x00b\x00c\x00", 1, "NUL"},             // UTF-16 without a mark
		{"PK\x03\x04\x14\x00", 1, "CSV UTF-8"},          // a spreadsheet
		{"\xff\xfe\x00\x00a\x00\x00\x00", 1, "NUL"},     // UTF-32
		{"\xff\xfea\x00\n\x00b", 2, "damaged"},          // UTF-16, cut short
		{"\xff\xfea\x00\x00\xd8a\x00", 1, "damaged"},    // half of a surrogate pair
		{"ann\nM\ufffdller\n", 2, "damaged"},            // saved again by an editor that misread it
	} {
		_, err := textfile.Decode([]byte(c.data))
		var e *textfile.Error
		if !errors.As(err, &e) || e.Line != c.line || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%.20q: %v; want line %d and %q", c.data, err, c.line, c.says)
		}
		if _, err := io.ReadAll(textfile.NewReader(strings.NewReader(c.data))); !errors.As(err, &e) || e.Line != c.line {
			t.Errorf("%.20q, as a reader: %v", c.data, err)
		}
	}
}

func TestAnErrorOfTheReaderIsKept(t *testing.T) {
	broken := errors.New("broken")
	got, err := io.ReadAll(textfile.NewReader(io.MultiReader(strings.NewReader("caf\xc3"), iotest.ErrReader(broken))))
	if string(got) != "caf" || err != broken {
		t.Errorf("%q, %v; want the text before it and the error itself", got, err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte("\ufeffa\nb"))
	f.Add([]byte("\xff\xfea\x00"))
	f.Add([]byte("caf\xe9"))
	f.Add([]byte("%PDF-1.7\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		whole, err := textfile.Decode(data)
		parts, err2 := io.ReadAll(textfile.NewReader(iotest.HalfReader(bytes.NewReader(data))))
		if (err == nil) != (err2 == nil) || err == nil && !bytes.Equal(whole, parts) {
			t.Errorf("Decode: %q, %v; NewReader: %q, %v", whole, err, parts, err2)
		}
	})
}
