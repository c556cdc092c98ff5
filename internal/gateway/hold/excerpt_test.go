package hold

import (
	"strings"
	"testing"

	"andon/internal/lib/detect"
	"andon/internal/wire"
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
