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
	return term.DescribeVerdict(a.Verdict, v.HasNoMatchYet())
}

// printedDoubt is a doubt as the reader sees it. It may have no command.
type printedDoubt struct{ text, command string }

// groupDoubts returns the doubts about the corrections that have not ended, each after the IDs of its corrections. A doubt
// that several share, such as one about a gateway, is returned once. Those of failed corrections come first.
func (c *command) groupDoubts(corrections []api.Correction) (doubts []printedDoubt) {
	corrections = slices.Clone(corrections)
	slices.SortStableFunc(corrections, compareVerdicts)
	ids := map[printedDoubt][]string{}
	for i := range corrections {
		v := &corrections[i]
		if v.CurrentStatus.Ended() {
			continue
		}
		for _, d := range findAssessment(v).ListDoubts() {
			doubt := printedDoubt{c.Render(term.TextOf(term.Prose(term.Tidy(d.Text)))), c.Render(term.TextOf(d.Action))}
			if ids[doubt] == nil {
				doubts = append(doubts, doubt)
			}
			if !slices.Contains(ids[doubt], v.ID) {
				ids[doubt] = append(ids[doubt], v.ID)
			}
		}
	}
	for i, doubt := range doubts {
		doubts[i].text = strings.Join(words.FewItems(ids[doubt], maxIDsPerDoubt), ", ") + ": " + doubt.text
	}
	return doubts
}

func (c *command) printDoubts(w io.Writer, corrections []api.Correction) {
	for i, doubt := range c.groupDoubts(corrections) {
		if i == 0 {
			c.Fprintf(w, "\nDoubts:\n")
		}
		c.Fprintf(w, "  %s\n", doubt.text)
		if doubt.command != "" {
			c.Fprintf(w, "%s%s\n", commandIndent, doubt.command)
		}
	}
}
