package markdown

import (
	"runtime"
	"strings"
	"testing"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"c-1 ended.":                "c-1 ended.",
		"Section 4.2":               "Section 4.2",
		"4.2":                       "4.2",
		"- a":                       `\- a`,
		"===":                       `\===`,
		"12. a":                     `12\. a`,
		"1) a":                      `1\) a`,
		"see WWW.example.com":       `see WWW\.example.com`,
		"https://example.com":       `https\://example.com`,
		"![a](b) <i> `c` *d* _e_":   "!\\[a\\](b) \\<i\\> \\`c\\` \\*d\\* \\_e\\_",
		`@acme #1 $2 ~3 |4 &lt; \`:  `\@acme \#1 \$2 \~3 \|4 \&lt; \\`,
		" a\n\n# b\x1b[0m\u202ec\t": `a \# b \[0m c`,
	} {
		if got := Escape(text); got != want {
			t.Errorf("Escape(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestEscapeForPasting(t *testing.T) {
	for text, want := range map[string]string{
		"See https://example.com, user_17 & co.": "See https://example.com, user_17 & co.",
		"a\n# b":                                 "a  \n\\# b",
		"![a](b) <i>\u202e":                      `![a]\(b) \<i> `,
	} {
		if got := EscapeForPasting(text); got != want {
			t.Errorf("EscapeForPasting(%q) = %q, want %q", text, got, want)
		}
	}
}

// The bytes that are allocated stand for the time, which depends on the machine's load.
func TestEscapeForPasting_CopiesInLinearTime(t *testing.T) {
	const lines = 20_000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	got := EscapeForPasting(strings.Repeat("#\n", lines))
	runtime.ReadMemStats(&after)
	if got != strings.Repeat("\\#  \n", lines) {
		t.Errorf("the headings are not escaped: %.40q", got)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 10_000*lines {
		t.Errorf("escaping %d lines allocated %d bytes", lines, allocated)
	}
}
