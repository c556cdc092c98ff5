// Package likeness decides which prompts are alike: which fingerprints a search compares, which of
// their values come from an application's template, and which requests a filter for a prompt matches.
//
// Choose and Sample give the same result however the prompts are spread over gateways, if each
// gateway contributes its Candidates and its Pool. The package has no clock and does no I/O.
package likeness

import (
	"bytes"
	"cmp"
	"slices"

	"andon/internal/lib/mark"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// Split returns the marks that are stored in data.
func Split(data []byte) (marks []mark.Mark) {
	for ; len(data) >= mark.Places; data = data[mark.Places:] {
		marks = append(marks, mark.Mark(data))
	}
	return marks
}

// Join is the inverse of Split.
func Join(marks []mark.Mark) (data []byte) {
	for i := range marks {
		data = append(data, marks[i][:]...)
	}
	return data
}

func compareNewestFirst(a, b order.Prompt) int {
	return cmp.Or(cmp.Compare(b.At, a.At), bytes.Compare(a.Marks.Marks, b.Marks.Marks))
}

// Choose returns the prompts to compare: the latest different ones, and only flagged ones if there are any.
// Otherwise half of the marks are kept for prompts before a time (Unix ms), so that later requests of
// blocked callers do not displace them.
func Choose(prompts []order.Prompt, before int64) []order.Prompt {
	return choose(prompts, before, order.MaxLikeMarks)
}

// Candidates returns those of one gateway's prompts that Choose may need.
func Candidates(prompts []order.Prompt, before int64) []order.Prompt {
	return choose(prompts, before, 4*order.MaxLikeMarks)
}

func choose(prompts []order.Prompt, before int64, maxMarks int) (out []order.Prompt) {
	slices.SortFunc(prompts, compareNewestFirst)
	have := map[mark.Mark]bool{}
	take := func(upTo int, fits func(order.Prompt) bool) {
		for _, p := range prompts {
			if had := len(have); had < upTo && fits(p) {
				for _, m := range Split(p.Marks.Marks) {
					have[m] = true
				}
				if len(have) > had {
					out = append(out, p)
				}
			}
		}
	}
	if take(maxMarks, func(p order.Prompt) bool { return p.Flagged }); out == nil {
		take(maxMarks/2, func(p order.Prompt) bool { return p.At < before })
		take(maxMarks, func(order.Prompt) bool { return true })
	}
	return out
}

// MarksOf returns the marks of each prompt.
func MarksOf(prompts []order.Prompt) []order.Marks {
	return slicesx.Map(prompts, func(p order.Prompt) order.Marks { return p.Marks })
}

// Merge returns up to order.MaxLikeMarks different marks, grouped by their key.
func Merge(all []order.Marks) (out []order.Marks) {
	have := map[mark.Mark]bool{}
	for _, p := range all {
		at := slices.IndexFunc(out, func(x order.Marks) bool { return x.Key == p.Key })
		if at < 0 {
			at, out = len(out), append(out, order.Marks{Key: p.Key})
		}
		for _, m := range Split(p.Marks) {
			if !have[m] && len(have) < order.MaxLikeMarks {
				have[m], out[at].Marks = true, append(out[at].Marks, m[:]...)
			}
		}
	}
	return out
}
