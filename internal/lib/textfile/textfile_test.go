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
		{"one\ntwo\ncaf\xe9\n", 3, "Windows-1252"},
		{"M\xfcller", 1, "Windows-1252"},
		{fill + "M\xfcller", 5001, "iconv -f WINDOWS-1252 -t UTF-8"},
		{strings.Repeat("é", 50_000) + "\xfc.", 1, "byte 0xfc"},
		{"\xcf\xf0\xe8\xe2\xe5\xf2", 1, "a legacy encoding"},
		{"a\nb\xe6\x96", 2, "truncated"},
		{"a\x00\n\x00b\x00c\x00", 1, "UTF-16 without a byte-order mark"},
		{"\x7fELF and then\x00 a long binary text", 1, "binary data"},
		{"PK\x03\x04\x14\x00", 1, "CSV UTF-8"},
		{"\x1f\x8b\x08\x00", 1, "unpack it first"},
		{"\xff\xfe\x00\x00a\x00\x00\x00", 1, "UTF-32"},
		{"\xff\xfea\x00\n\x00b", 2, "ends in the middle of a character"},
		{"\xff\xfea\x00\x00\xd8a\x00", 1, "incomplete character"},
		{"\xff\xfea\x00\x00\xd8", 1, "ends in the middle of a character"},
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

func TestAnErrorNamesTheCharacter(t *testing.T) {
	long := strings.Repeat("é", 50_000) // longer than one block
	for text, col := range map[string]int{"ab\xfc": 3, "ab\né\xfc": 2, long + "\xfc": 50_001, long + "\na\x00": 2} {
		var e *textfile.Error
		if _, err := textfile.Decode([]byte(text)); !errors.As(err, &e) || e.Col != col {
			t.Errorf("%.10q: %+v; want column %d", text, e, col)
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

func TestABlankThatIsNoneIsFound(t *testing.T) {
	for _, c := range []struct {
		text string
		line int
		col  int
		says string
	}{
		{"a:\n  b: c\n", 2, 0, ""},
		{"a:\n \u00a0b: c\n", 2, 2, "a no-break space (U+00A0)"},
		{"a:\n  b:\u00a0c\n", 2, 5, "a no-break space"},
		{"- \u3000x", 1, 3, "U+3000"},
		{"a: 10\u00a0000 and so on", 1, 0, ""},
		{"a:\u00a0b", 2, 0, ""},
	} {
		if col, says := textfile.FalseBlank([]byte(c.text), c.line); col != c.col || !strings.Contains(says, c.says) || (says == "") != (c.says == "") {
			t.Errorf("%q, line %d: column %d, %q", c.text, c.line, col, says)
		}
	}
}
