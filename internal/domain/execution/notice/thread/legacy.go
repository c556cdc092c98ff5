package thread

import (
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/execution/notice"
)

// Releases up to f3384aa4 stored only the text of a notice, so this file reads what they showed from the text.
// The literals are the wording of those releases and must not change.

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
		models, _, _ := strings.Cut(legacyWhat(r), ": ")
		for i := range shown.Lines {
			if line := &shown.Lines[i]; strings.HasPrefix(line.Text, models+": ") && strings.Contains(line.Text, legacyDoes(&r.Correction)) {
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
	return slices.ContainsFunc(all, func(r *Restriction) bool { return strings.Contains(n.Text, legacyDoes(&r.Correction)) })
}

// legacyPhrases pairs each reworded phrase of a notice with its wording up to release 5a451a37.
var legacyPhrases = []string{
	"These restrictions apply to your requests", "These restrictions apply to your calls",
	"restrictions on your requests", "restrictions on your calls",
	"We are investigating an incident.", "We are looking into an incident.",
	"Changes since our last message:", "Changes:",
	"What we changed:", "What has changed:",
	"Fallback model: ", "Served instead: ",
	"The fallback model serves affected requests instead, unless another restriction refuses them.", "Calls that another restriction refuses are not served.",
	"If you think this is a mistake, you can appeal: ", "If you think that this is wrong: ",
	"no longer apply as of ", "no longer apply, since ",
	"Any other restrictions still apply.", "Any other restriction stays in force.",
	"Start of the restrictions: ", "They had applied from: ",
	"Reason for the restrictions: ", "Their reason was: ",
	"The end time has changed. We previously said: until ", "The end has changed. It was: until ",
	"A fallback model is no longer available", "No other model is served instead any more",
	"The fallback model is now ", "Now served instead: ",
	", for requests that are still restricted", ", for the calls that are still restricted",
	"this restriction did not apply to your requests", "it did not apply to your calls",
	" (when the first restriction starts; the last starts at ", " (the first of these restrictions; the last from ",
}

// SaysTheSame reports whether a stored draft says what a fresh one about the same situation says. A draft of a release
// that wrote lists for every audience, or a paragraph for every stop, has other words, so only its facts count.
func SaysTheSame(stored, fresh *notice.Written, all []*Restriction) bool {
	switch {
	case stored.Situation != fresh.Situation:
		return false
	case fresh.Shown == nil || !fresh.Shown.Sentences:
		return MatchesStored(stored.Text, fresh.Text, all)
	case stored.Shown == nil:
		return true
	case !stored.Shown.Sentences, stored.Shown.Rest == "" && fresh.Shown.Rest != "":
		return slices.EqualFunc(stored.Shown.Lines, fresh.Shown.Lines, func(a, b notice.Line) bool { return MatchesStored(a.Text, b.Text, all) })
	}
	return stored.Text == fresh.Text
}

// MatchesStored reports whether a fresh text about the restrictions says the same as a stored text, which may
// be in the wording of an earlier release.
func MatchesStored(stored, fresh string, all []*Restriction) bool {
	if stored == fresh {
		return true
	}
	earlier := map[string]string{}
	for _, r := range all {
		ended := *r // Reasons and lists of changes describe a restriction without its stages.
		ended.Ended = true
		earlier[what(r)], earlier[what(&ended)] = legacyWhat(r), legacyWhat(&ended)
	}
	var pairs []string
	for _, text := range slices.Backward(slices.Sorted(maps.Keys(earlier))) { // A text comes before its prefixes.
		pairs = append(pairs, text, earlier[text])
	}
	reword := strings.NewReplacer(append(pairs, legacyPhrases...)...)
	return reword.Replace(stored) == reword.Replace(fresh) // Both, because the plan's template can contain a phrase.
}
