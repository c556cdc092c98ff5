package draft

import (
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// describeGaps says which parts of a correction gateways could not enforce. The result is empty or begins with a
// space.
func (f *Facts) describeGaps(id string) string {
	var gaps []string
	for i := range f.Timeline {
		if e := &f.Timeline[i]; slices.Contains(e.Corrections, id) {
			gaps = slicesx.AppendUnique(gaps, e.Gaps...)
		}
	}
	if len(gaps) == 0 {
		return ""
	}
	return " The correction was not fully enforced. Andon reported at the time: " + strings.Join(gaps, " ")
}

// describeDoubts says why a correction is not known to have worked. The result is empty or begins with a space.
func (f *Facts) describeDoubts(id string) string {
	i := slices.IndexFunc(f.Corrections, func(c Correction) bool { return c.ID == id })
	if i < 0 || len(f.Corrections[i].Doubts) == 0 {
		return ""
	}
	return " The correction is not verified, because " + words.And(f.Corrections[i].Doubts) + "."
}
