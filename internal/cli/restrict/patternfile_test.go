package restrict

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"andon/internal/cli/term"
)

func utf16File(text string, bigEndian bool) string {
	var b []byte
	for _, u := range utf16.Encode([]rune("\ufeff" + text)) {
		if bigEndian {
			b = append(b, byte(u>>8), byte(u))
		} else {
			b = append(b, byte(u), byte(u>>8))
		}
	}
	return string(b)
}

// A pattern file has the same meaning in every encoding, or is refused.
func TestPatternFilesAsPeopleSaveThem(t *testing.T) {
	want := []string{"internal only", "café"}
	name := filepath.Join(t.TempDir(), "words.txt")
	write := func(data string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for what, data := range map[string]string{
		"plain":                   "internal only\ncafé\n",
		"JSON":                    `["internal only", "caf\u00e9"]`,
		"JSON on several lines":   utf16File("\r\n[\r\n  \"internal only\",\r\n  \"café\"\r\n]\r\n", false),
		"JSON in a code block":    "```json\n[\"internal only\", \"café\"]\n```\n",
		"JSON below a comment":    "// exported today\n[\"internal only\", \"café\"]",
		"no end of line":          "internal only\ncafé",
		"blanks at the end":       "internal only  \ncafé\t\n",
		"no-break spaces":         "\u00a0internal only\u00a0\n\u2003café\u200b\n",
		"byte-order mark":         "\ufeffinternal only\ncafé\n",
		"CRLF":                    "internal only\r\n\r\ncafé\r\n",
		"CR":                      "internal only\rcafé\r",
		"UTF-16, little-endian":   utf16File("internal only\r\ncafé\r\n", false),
		"UTF-16, big-endian":      utf16File("internal only\r\ncafé", true),
		"quoted by a spreadsheet": "\"internal only\"\r\n\"café\"\r\n",
	} {
		write(data)
		if got, err := readPatterns(name); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", what, got, err)
		}
	}
	for what, c := range map[string]struct{ data, detail, hint string }{
		"Windows-1252":            {"internal only\ncaf\xe9\n", "line 2: ", "UTF-8"},
		"UTF-16 with no mark":     {utf16File("internal only\n", false)[2:], "line 1: ", "UTF-8"},
		"a long line":             {"a\n" + strings.Repeat("x", 1025), "line 2 has 1025 bytes", "Shorten"},
		"two columns":             {"top secret;bad\r\nother;worse\r\n", "several columns", "one pattern on each line"},
		"quoted columns":          {"\"top secret\",\"bad, too\"\n", "several columns", "one pattern on each line"},
		"columns by tabs":         {"top secret\tbad\n", "several columns", "one pattern on each line"},
		"a column's name":         {"text\r\n\"internal only\"\r\n", `starts with "text"`, "--pattern text"},
		"JSON with a last comma":  {"[\"a\",\n\"b\",\n]", "line 2: JSON does not allow a comma", "JSON array"},
		"JSON that is cut off":    {`["a", "b`, "line 1: the text ends", "JSON array"},
		"JSON objects":            {`[{"pattern": "a"}]`, "item 1 is not a string", "JSON array"},
		"JSON with an empty text": {`["a", " "]`, "item 2 is empty", "Remove"},
		"an empty array":          {"[]", "contains no patterns", "one pattern"},
		"a JSON object":           {`{"patterns": ["a", "b"]}`, "is a JSON object", "JSON array"},
		"single quotes":           {`['a', 'b']`, "not valid JSON", "JSON array"},
		"too many lines":          {strings.Repeat("a\n", 10_001), "more than 10000 patterns", "several filters"},
		"too many items":          {"[" + strings.Repeat(`"a",`, 10_000) + `"a"]`, "more than 10000 patterns", "several filters"},
		"nothing":                 {" \n\ufeff\n", "contains no patterns", "one pattern"},
	} {
		write(c.data)
		_, err := readPatterns(name)
		e, ok := errors.AsType[*term.UsageError](err)
		if !ok || !strings.Contains(e.Error(), c.detail) || !strings.Contains(e.Error(), name) || !strings.Contains(e.Hint.Plain(), c.hint) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// Texts that contain separators but are not table rows are used unchanged.
func TestPatternsMayHoldSeparators(t *testing.T) {
	name := filepath.Join(t.TempDir(), "words.txt")
	text := "[INST] now\nyes, and no\nrm -rf /; ls\n\"so-called\" experts\n\"a;b\"\n\"say \"\"no\"\"\"\nplain\nx=1;y=2\n"
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	want := []string{"[INST] now", "yes, and no", "rm -rf /; ls", `"so-called" experts`, "a;b", `say "no"`, "plain", "x=1;y=2"}
	if got, err := readPatterns(name); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}
