package api

import (
	"slices"
	"strings"

	"andon/internal/lib/words"
	"andon/order"
)

// Gateways and control planes up to release f3384aa4 say some facts only in words. This file reads those words, so
// its texts must not change when messages are reworded.

// OtherOrg is part of the warning of earlier releases about a key that belongs to another org than the scope names.
const OtherOrg = "belongs to org"

// saysOtherOrg derives Verified.KeyOfOtherOrg for a control plane that does not send it.
func (v Verified) saysOtherOrg() bool { return strings.Contains(v.Warning, OtherOrg) }

// saysRefusedFirst derives Preview.RefusedFirst for a control plane that does not send it.
func (p *Preview) saysRefusedFirst() bool {
	return slices.ContainsFunc(p.Coverage.Notes, func(text string) bool {
		return strings.HasPrefix(text, "calls that were refused already")
	})
}

// DescribeNotes returns the notes for people. One of them keeps its first wording in the API, because older clients
// look for it.
func (c *Coverage) DescribeNotes() []string {
	notes := slices.Clone(c.Notes)
	if i := slices.Index(notes, order.NoteRefusedFirst); i >= 0 {
		notes[i] = words.Capital(refusedDoNotCount) + "."
	}
	return notes
}

// saysIncomplete derives Preview.Incomplete for a control plane that does not send it.
func (p *Preview) saysIncomplete() bool {
	return slices.ContainsFunc(p.Unknown, func(text string) bool {
		return strings.HasPrefix(text, "past requests of these sessions") || strings.HasPrefix(text, "past traffic")
	})
}

// NoteInWords rewords the note on an approval or a ratification for people, who would read "made by" as
// being about the correction. The note itself is part of the state, and stays as it is.
func NoteInWords(note string) string {
	return strings.NewReplacer("made by ", "account created by ", " before", " earlier").Replace(note)
}
