package advice

import (
	"fmt"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

const (
	// maxChangeAge is how long after a change a complaint still suggests that change.
	maxChangeAge = 3 * 24 * time.Hour
	// minReports is the fewest requests for which a rollback is recommended without a preview.
	minReports = 3
)

// SharedChange is a change that most reported requests got.
type SharedChange struct {
	ID            string
	Got, Reported int // requests
}

// Change is a change with the requests that got it.
type Change struct {
	ID   string
	Ages []time.Duration // how long after the change each of those reported requests was made
}

// FindSharedChange returns the recent change that most of the reported requests got. Of two, it prefers the one with
// more requests, and then the later one. The ID is empty if there is none.
func FindSharedChange(changes []Change, reported int) (shared SharedChange) {
	for _, c := range changes {
		got := slicesx.Count(c.Ages, func(age time.Duration) bool { return age < maxChangeAge })
		if 2*got > reported && got >= shared.Got {
			shared = SharedChange{ID: c.ID, Got: got, Reported: reported}
		}
	}
	return shared
}

// Explain words the candidate that rolls the change back.
func (s SharedChange) Explain(rollback *Candidate) {
	rollback.Says = fmt.Sprintf("%d of %s got change %s, so roll it back unless it is intended", s.Got, words.Plural(int64(s.Reported), "reported request"), s.ID)
	rollback.NeedsPreview = s.Got < minReports
}
