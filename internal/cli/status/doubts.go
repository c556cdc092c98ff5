package status

import (
	"io"
	"math"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/stoprows"
)

// describeVerdict returns a correction's verdict for a table.
func describeVerdict(v *api.Correction) string {
	a := v.Assessment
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

// listEntries returns what package stoprows needs to know about the corrections that have not ended.
func listEntries(corrections []api.Correction) (entries []stoprows.Entry) {
	for i := range corrections {
		v := &corrections[i]
		if !v.CurrentStatus.Ended() {
			entry := stoprows.Entry{ID: v.ID, Assessment: v.Assessment, StopsModels: stoprows.StopsModels(&v.Correction)}
			entry.IsBudget = v.IsBudget() && !v.CurrentStatus.Scheduled()
			entries = append(entries, entry)
		}
	}
	return entries
}

// formatDoubt returns a doubt after the IDs of its corrections, and its command if it has one.
func (c *command) formatDoubt(shared *api.SharedDoubt) (text, command string) {
	ids := strings.Join(shared.Corrections, ", ")
	if shared.MoreCorrections > 0 {
		ids += ", and " + strconv.Itoa(shared.MoreCorrections) + " more"
	}
	return ids + ": " + c.Render(term.TextOf(term.Prose(term.Tidy(shared.Doubt.Text)))), c.Render(term.TextOf(shared.Doubt.Action))
}

// printDoubts prints the doubts about the corrections that have not ended, except those with some codes.
func (c *command) printDoubts(w io.Writer, corrections []api.Correction, except ...api.DoubtCode) {
	doubts, _ := stoprows.GroupDoubts(listEntries(corrections), math.MaxInt, except...)
	if len(doubts) == 0 {
		return
	}
	var all strings.Builder // A write for each line would take most of the time in a large installation.
	c.Fprintf(&all, "\nDoubts:\n")
	for i := range doubts {
		text, command := c.formatDoubt(&doubts[i])
		c.Fprintf(&all, "  %s\n", text)
		if command != "" {
			c.Fprintf(&all, "%s%s\n", commandIndent, command)
		}
	}
	_, _ = io.WriteString(w, all.String())
}
