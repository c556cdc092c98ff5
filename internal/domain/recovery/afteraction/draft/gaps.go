package draft

import (
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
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
