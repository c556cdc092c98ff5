package status

import (
	"io"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// maxIDsPerDoubt limits the corrections that are named beside a doubt which they share.
const maxIDsPerDoubt = 8

// findAssessment returns a correction's assessment. It is nil for an ended correction whose verdict is no longer known.
func findAssessment(v *api.Correction) *api.Assessment {
	if v.Assessment != nil || v.CurrentStatus.Ended() {
		return v.Assessment
	}
	return readLegacyAssessment(v)
}

// describeVerdict returns a correction's verdict for a table.
func describeVerdict(v *api.Correction) string {
	a := findAssessment(v)
	switch {
	case a == nil && !v.CurrentStatus.Ended():
		return "-"
	case a == nil, v.CurrentStatus.Ended() && a.Verdict == api.VerdictPending:
		return "unknown"
	case v.CurrentStatus.Ended():
		return string(a.Verdict) + " (final)"
	}
	return string(a.Verdict)
}

// printDoubts lists the doubts about the corrections that have not ended. A doubt that several share, such as one about
// a gateway, is printed once.
func (c *command) printDoubts(w io.Writer, corrections []api.Correction) {
	var texts []string
	ids := map[string][]string{}
	for i := range corrections {
		v := &corrections[i]
		if v.CurrentStatus.Ended() {
			continue
		}
		for _, doubt := range findAssessment(v).ListDoubts() {
			text := c.Render(term.DescribeDoubt(doubt))
			if ids[text] == nil {
				texts = append(texts, text)
			}
			if !slices.Contains(ids[text], v.ID) {
				ids[text] = append(ids[text], v.ID)
			}
		}
	}
	if len(texts) == 0 {
		return
	}
	c.Fprintf(w, "\nDoubts:\n")
	for _, text := range texts {
		c.Fprintf(w, "  %s: %s\n", strings.Join(words.FewItems(ids[text], maxIDsPerDoubt), ", "), text)
	}
}
