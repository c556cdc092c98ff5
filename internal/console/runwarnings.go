package console

import (
	"regexp"
	"slices"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// runWarningsShown is how many ordinary warnings stand above the steps of a run.
const runWarningsShown = 2

// runWarnings are the warnings of a run and its corrections. The folded ones are behind a disclosure.
type runWarnings struct{ Shown, Folded []string }

// stepPrefix matches the beginning of a warning about a step that is still to come.
var stepPrefix = regexp.MustCompile(`^Step ("(?:[^"\\]|\\.)*"): `)

// mergedWarning is one text, with everything in a run that it applies to.
type mergedWarning struct {
	code, text string
	steps      []string // quoted names
	appliesNow bool     // it is not only about steps to come
}

func (w mergedWarning) String() string {
	if len(w.steps) == 0 {
		return w.text
	}
	steps := "step " + w.steps[0]
	if len(w.steps) > 1 {
		steps = "steps " + words.And(w.steps)
	}
	if w.appliesNow {
		return sentence(w.text) + " This also applies to " + steps + "."
	}
	return capital(steps) + ": " + w.text
}

// mergeWarnings returns each text once, beginning with the warnings of the run's corrections.
func mergeWarnings(r *api.Run) []mergedWarning {
	var all []api.Warning
	for i := range r.Corrections {
		all = append(all, r.Corrections[i].Warnings...)
	}
	var merged []mergedWarning
	for _, w := range append(all, r.Warnings...) {
		text := stepPrefix.ReplaceAllString(w.Detail, "")
		at := slices.IndexFunc(merged, func(m mergedWarning) bool { return m.text == text })
		if at < 0 {
			at = len(merged)
			merged = append(merged, mergedWarning{code: w.Code, text: text})
		}
		match := stepPrefix.FindStringSubmatch(w.Detail)
		if match == nil {
			merged[at].appliesNow = true
		} else {
			merged[at].steps = slicesx.AppendUnique(merged[at].steps, match[1])
		}
	}
	return merged
}

// arrangeWarnings folds a run's warnings about contracts, and others beyond the first few. A step that Andon would
// refuse is never folded. seen has the texts that the page already has for other runs, and gets those of this run.
func arrangeWarnings(r *api.Run, seen map[string]bool) (out runWarnings) {
	for _, w := range mergeWarnings(r) {
		switch {
		case w.code == "refused_as_it_is":
			out.Shown = append(out.Shown, w.String())
		case seen[w.text]:
		case w.code == "terms" || len(out.Shown) >= runWarningsShown:
			out.Folded = append(out.Folded, w.String())
		default:
			out.Shown = append(out.Shown, w.String())
		}
		seen[w.text] = true
	}
	return out
}
