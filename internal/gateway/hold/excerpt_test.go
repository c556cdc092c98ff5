package hold

import (
	"strings"
	"testing"

	"andon/internal/lib/detect"
	"andon/internal/wire"
	"andon/internal/wire/toolcall"
)

func TestAnExcerptHasALineForEachPartAndShowsTheMatch(t *testing.T) {
	set, err := detect.Compile(detect.Spec{Literals: []string{"doubtful words"}})
	if err != nil {
		t.Fatal(err)
	}
	var pieces []wire.Piece
	add := func(n int, text string) {
		for range n {
			pieces = append(pieces, wire.Piece{Channel: wire.Channel{Text: 1}, Text: []byte(text)})
		}
	}
	add(2000, "a")
	add(1, "doubt")
	add(1, "ful words")
	add(2000, "b")
	if got := string(Around(pieces, set).Text); len(got) != MostShown || strings.Index(got, "doubt\nful words\nb\n") != MostShown/2 {
		t.Errorf("%d bytes: %q", len(got), got)
	}
	if got := string(Around(pieces[1999:2003], nil).Text); got != "a\ndoubt\nful words\nb\n" {
		t.Errorf("without patterns: %q", got)
	}
	pieces[1999].Text = []byte("\u202e") // its replacement is shorter
	if text, from, to := Around(pieces, set).Excerpt(); text[from:to] != "doubt\nful words" {
		t.Errorf("the match: %q", text[from:to])
	}
}

func TestPrintable_ReplacesWhatCanMisleadATerminal(t *testing.T) {
	const kept = "\n ~\u00a0é\u2029\u202f\u2065\u206a語"
	if got := printable([]byte(kept)); got != kept {
		t.Errorf("got %q, want %q", got, kept)
	}
	for _, text := range []string{"\x00", "\r", "\x1f", "\x7f", "\u009f", "\xff", "\u202a", "\u202e", "\u2066", "\u2069"} {
		if got := printable([]byte(text)); got != "?" {
			t.Errorf("%q becomes %q", text, got)
		}
	}
}

func TestShowCall_MarksTheMatch(t *testing.T) {
	const longestWhole = 3800
	padding := strings.Repeat("x", longestWhole-len("drop"))
	for _, tc := range []struct{ name, arguments, wantText, wantMatch string }{
		{"a match at the start", "drop it", "drop it", "drop"},
		{"a match that is escaped", `\u0064rop it`, `\u0064rop it`, ""},
		{"the longest whole call", padding + "drop", padding + "drop", "drop"},
		{"a longer call", padding + "drop!", padding[:MostShown/2] + "drop!", "drop"},
	} {
		shown := ShowCall(&toolcall.Call{Name: "sql", Arguments: []byte(tc.arguments)}, "drop")
		text, from, to := shown.Excerpt()
		if text != "sql "+tc.wantText || text[from:to] != tc.wantMatch || shown.Arguments != tc.arguments {
			t.Errorf("%s: the excerpt has %d bytes, and marks %q", tc.name, len(text), text[from:to])
		}
	}
}

func TestAround_FindsAMatchAtTheVeryEnd(t *testing.T) {
	set, err := detect.Compile(detect.Spec{Regexps: []string{`drop\b`}})
	if err != nil {
		t.Fatal(err)
	}
	for last, want := range map[string]string{"drop": "drop", "keep": ""} {
		channel := wire.Channel{Text: 1}
		pieces := []wire.Piece{{Channel: channel, Text: []byte("now")}, {Channel: channel}, {Channel: channel, Text: []byte(" " + last)}}
		text, from, to := Around(pieces, set).Excerpt()
		if text != "now\n "+last+"\n" || text[from:to] != want {
			t.Errorf("%q has the mark %q, want %q", text, text[from:to], want)
		}
	}
}
