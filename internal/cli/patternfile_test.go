package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
)

// filterFromFile creates a filter from a file with this content, and returns the patterns that were sent.
func filterFromFile(t *testing.T, content string) (patterns []string, got result) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "words.txt")
	if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	f := newFake(t).on("POST /corrections", 201, effectOf("synced", "2026-11-20T12:00:00Z")).
		on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00Z"))
	got = f.run(t, "filter", "--pattern-file", name, "--all", "--reason", "r")
	for _, sent := range f.sent("POST /corrections") {
		filter := sent.body["params"].(map[string]any)["filter"].(map[string]any)
		for _, pattern := range filter["patterns"].([]any) {
			patterns = append(patterns, fmt.Sprint(pattern))
		}
	}
	return patterns, got
}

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
	t.Parallel()
	want := []string{"internal only", "café"}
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
		if patterns, got := filterFromFile(t, data); got.code != 0 || !slices.Equal(patterns, want) {
			t.Errorf("%s: %q, %s", what, patterns, got.err)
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
		_, got := filterFromFile(t, c.data)
		detail, hint, _ := strings.Cut(got.err, "\n")
		if got.code != 2 || !strings.Contains(detail, c.detail) || !strings.Contains(detail, "words.txt") || !strings.Contains(hint, c.hint) {
			t.Errorf("%s: exit code %d: %s", what, got.code, got.err)
		}
	}
}

// Texts that contain separators but are not table rows are used unchanged.
func TestPatternsMayHoldSeparators(t *testing.T) {
	t.Parallel()
	text := "[INST] now\nyes, and no\nrm -rf /; ls\n\"so-called\" experts\n\"a;b\"\n\"say \"\"no\"\"\"\nplain\nx=1;y=2\n"
	want := []string{"[INST] now", "yes, and no", "rm -rf /; ls", `"so-called" experts`, "a;b", `say "no"`, "plain", "x=1;y=2"}
	if patterns, got := filterFromFile(t, text); got.code != 0 || !slices.Equal(patterns, want) {
		t.Errorf("%q, %s", patterns, got.err)
	}
}

func TestPatternFiles_LinesThatAreNotPatterns(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]struct{ refused, warned string }{
		"a b, c d, e f\n":             {refused: `line 1 ("a b, c d, e f")`},
		"Leaks\n- a b\n- c d\n":       {refused: `line 2 ("- a b")`},
		"1. a b\n2. c d\n":            {refused: `line 1 ("1. a b")`},
		"a b\n\n#\nc d\n":             {refused: `line 3 ("#")`},
		"[\na b\nc d\n]\n":            {refused: `line 1 ("[")`},
		"a b, c d\n":                  {warned: `"a b, c d"`},
		"x y\na b, c d, e f\n":        {warned: `"a b, c d, e f"`},
		"# phrases\na b\n":            {warned: `"# phrases"`},
		"a b\nc d\n- e f\n":           {warned: `"- e f"`},
		"\"- a b\"\n\"#\"\n":          {warned: `"- a b"`},
		"yes, and no\n-rf\nC# code\n": {},
	} {
		_, got := filterFromFile(t, text)
		if (got.code != 0) != (want.refused != "") || !strings.Contains(got.err, want.refused) {
			t.Errorf("%q: %s, want %s", text, got.err, want.refused)
		}
		var warned string
		for line := range strings.Lines(got.out + got.err) {
			if strings.HasPrefix(line, "warning:") && strings.Contains(line, "words.txt") {
				warned += line
			}
		}
		if (warned != "") != (want.warned != "") || !strings.Contains(warned, want.warned) {
			t.Errorf("%q: the warnings are %q, want %s", text, warned, want.warned)
		}
	}
}
