package api

import (
	"strings"
)

// NoteInWords rewords the note on an approval or a ratification for people, who would read "made by" as
// being about the correction. The note itself is part of the state, and stays as it is.
func NoteInWords(note string) string {
	return strings.NewReplacer("made by ", "account created by ", " before", " earlier").Replace(note)
}
