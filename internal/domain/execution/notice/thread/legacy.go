package thread

import (
	"slices"
	"strings"
	"time"

	"andon/internal/domain/execution/notice"
)

// Releases up to f3384aa4 stored only the text of a notice, so this file reads what they showed from the text.
// The literals are the wording of those releases and must not change. Does and what still have that wording.
// When they get another, this file needs a copy of the old one; legacy_test.go fails until it has.

var legacyMarks = strings.NewReplacer(" (new)", "", " (new: another restriction of this kind)", "", " (changed)", "")

// legacyShown is Show for a notice of an earlier release.
func legacyShown(n *notice.Notice, all []*Restriction) *notice.Shown {
	text := legacyMarks.Replace(n.Text)
	shown := &notice.Shown{Stages: strings.Contains(text, " in stages"), Reason: legacyValue(text, "Reason")}
	list, _, _ := strings.Cut(text, "\nChanges:\n")
	for line := range strings.SplitSeq(list, "\n") {
		if line, ok := strings.CutPrefix(line, "- "); ok {
			shown.Lines = append(shown.Lines, notice.Line{Text: line})
		}
	}
	for _, r := range all {
		models, _, _ := strings.Cut(what(r), ": ")
		for i := range shown.Lines {
			if line := &shown.Lines[i]; strings.HasPrefix(line.Text, models+": ") && strings.Contains(line.Text, Does(&r.Correction)) {
				line.Corrections = append(line.Corrections, r.ID)
			}
		}
	}
	until := legacyValue(text, "Until")
	end, err := time.Parse(notice.LegacyTimeLayout, until)
	shown.HasEnd, shown.Until = err == nil || until == "further notice", end
	if models, _, _ := strings.Cut(legacyValue(text, "Served instead")+" ", ". "); models != " " {
		shown.Instead = strings.Split(models, ", ")
	}
	return shown
}

// legacyValue returns the rest of the line that starts with a label; "" if there is no such line.
func legacyValue(text, label string) string {
	_, rest, _ := strings.Cut(text, "\n"+label+": ")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// legacyLists is lists for a notice of an earlier release.
func legacyLists(n *notice.Notice, all []*Restriction) bool {
	return slices.ContainsFunc(all, func(r *Restriction) bool { return strings.Contains(n.Text, Does(&r.Correction)) })
}
