package words

import (
	"cmp"
	"strings"
	"time"
)

// backupOf precedes the time of the backup in the marker file of a restore, which the ledger then keeps. Every
// release writes and reads it, so it is part of the stored format and must not be reworded.
const backupOf = "from a backup of "

// RestoreMarker returns the content of the file that marks a restored data folder.
func RestoreMarker(restored, taken time.Time) string {
	return "restored on " + restored.UTC().Format(time.RFC3339) + " " + backupOf + taken.UTC().Format(time.RFC3339) + "\n"
}

// backupTime returns when the backup was taken; false if the data folder was copied instead of restored.
func (r *Restored) backupTime() (taken string, ok bool) {
	_, taken, ok = strings.Cut(r.How, backupOf)
	return taken, ok
}

var overviewParts = map[string]string{"held calls": "held requests", "what was recovered": "recovered corrections", "custody cases": "custody records",
	"runs": "playbook runs", "after-action reviews": "postmortems", "who you are": "your account"}

// NameOverviewPart returns the glossary's term for a part of the overview, for which the API may have an older name.
func NameOverviewPart(part string) string { return cmp.Or(overviewParts[part], part) }
