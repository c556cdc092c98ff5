package entry

import (
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
)

// SubjectID returns the id in the subject of a command. The subject may go on after the id of a
// correction, as in "c-1 org acme".
func SubjectID(subject string) string {
	if id, _, _ := strings.Cut(subject, " "); strings.HasPrefix(id, "c-") {
		return id
	}
	return subject
}

// SubjectIDs returns the ids of everything that a request for approval is about.
func (b *AskedBody) SubjectIDs() []string {
	if b.Do == "restore" { // its subject is the whole state
		restored, _ := api.Read[RestoredBody](b.What) // it was checked when it was asked for
		return restored.Corrections()
	}
	ids := slicesx.Map(slices.Concat([]string{b.Subject}, b.Subjects), SubjectID)
	return slices.Compact(ids) // Subject is the first of Subjects
}
