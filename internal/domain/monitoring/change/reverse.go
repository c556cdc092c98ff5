package change

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"andon/api"
	"andon/correction"
)

// ReverseHunks returns the instruction that turns the changed places of a prompt back. Its error is a clause that
// says why there is none.
//
// An instruction replaces exact text, from left to right, and never reads its own result. A replacement of a text by
// itself therefore protects that text, which is how a prompt that has gone back stays as it is.
func ReverseHunks(hunks []Hunk) (api.RollbackStep, error) { return reverseHunks(hunks, false) }

// ReverseHunksInContext is like ReverseHunks, but its instruction matches only between the unchanged neighbors of each
// place. It therefore spares another prompt that has the same line somewhere else.
func ReverseHunksInContext(hunks []Hunk) (api.RollbackStep, error) { return reverseHunks(hunks, true) }

// reverseHunks builds the instruction with or without the neighbors.
func reverseHunks(hunks []Hunk, inContext bool) (api.RollbackStep, error) {
	var step api.RollbackStep
	earlier := map[string]string{} // by the text that the changed prompt has instead
	for _, hunk := range hunks {
		step.Removes = append(step.Removes, splitLines(hunk.Added)...)
		step.Restores = append(step.Restores, splitLines(hunk.Removed)...)
		previous := strings.TrimSpace(hunk.Previous)
		next := strings.TrimSpace(hunk.Next)
		if hunk.Added == "" && inContext && previous != "" && next != "" { // Either line break may have stayed.
			earlier[hunk.Previous+next] = hunk.Previous + hunk.Removed + hunk.Next
			earlier[previous+hunk.Next] = hunk.Previous + hunk.Removed + hunk.Next
			step.Keeps = append(step.Keeps, previous, next)
			continue
		}
		if hunk.Added == "" {
			neighbor, err := reverseRemoval(hunk, earlier)
			if err != nil {
				return step, err
			}
			step.Keeps = append(step.Keeps, neighbor)
			continue
		}
		r := reverseAddition(hunk)
		if inContext {
			if slices.Contains(step.Keeps, previous) { // Replacements cannot overlap.
				previous = ""
			}
			r.Old = previous + r.Old + next
			r.New = previous + r.New + next
			step.Keeps = append(step.Keeps, splitLines(previous+"\n"+next)...)
		}
		if other, exists := earlier[r.Old]; exists && other != r.New {
			return step, errors.New("the same new line took the place of different lines")
		}
		earlier[r.Old] = r.New
	}
	replacements := listReplacements(earlier)
	if len(replacements) > correction.MaxReplacements {
		return step, fmt.Errorf("the edit needs %d replacements, and an instruction can have %d", len(replacements), correction.MaxReplacements)
	}
	for _, r := range replacements {
		if max(len(r.Old), len(r.New)) > correction.MaxInstructionBytes {
			return step, fmt.Errorf("a changed passage exceeds an instruction's limit of %d KiB", correction.MaxInstructionBytes>>10)
		}
	}
	step.Params.Instruct = &correction.Instruction{Replace: replacements, Unseen: "pass"}
	return step, nil
}

// reverseAddition replaces added lines together with the line breaks around them, so that the same words within
// another line do not match.
func reverseAddition(hunk Hunk) correction.Replacement {
	before := strings.TrimPrefix(hunk.Previous, strings.TrimRightFunc(hunk.Previous, unicode.IsSpace))
	after := strings.TrimSuffix(hunk.Next, strings.TrimLeftFunc(hunk.Next, unicode.IsSpace))
	r := correction.Replacement{Old: before + hunk.Added + after}
	switch {
	case hunk.Removed != "":
		r.New = before + hunk.Removed + after
	case before == "" || after == "":
	case strings.Count(before, "\n") > strings.Count(after, "\n"): // The break between two paragraphs stays.
		r.New = before
	default:
		r.New = after
	}
	return r
}

// reverseRemoval puts removed lines back beside an unchanged line, which it returns. It takes the longer neighbor,
// because that is less likely to occur twice.
func reverseRemoval(hunk Hunk, earlier map[string]string) (neighbor string, err error) {
	previous := strings.TrimSpace(hunk.Previous)
	next := strings.TrimSpace(hunk.Next)
	switch {
	case previous == "" && next == "":
		return "", errors.New("no unchanged line shows where the removed lines belong")
	case len(previous) >= len(next): // An earlier hunk may have put lines in front of the same neighbor.
		earlier[previous] = strings.TrimSuffix(earlier[previous], previous) + hunk.Previous + hunk.Removed
		return previous, nil
	}
	earlier[next] = hunk.Removed + hunk.Next
	return next, nil
}

// listReplacements adds a protection for each earlier text in which a replacement would match. Longer texts come
// first, because the first replacement wins if several start at the same place.
func listReplacements(earlier map[string]string) (all []correction.Replacement) {
	changed := slices.Sorted(maps.Keys(earlier))
	for _, old := range changed {
		text := earlier[old]
		all = append(all, correction.Replacement{Old: old, New: text})
		protection := correction.Replacement{Old: text, New: text}
		isAtRisk := slices.ContainsFunc(changed, func(other string) bool { return strings.Contains(text, other) })
		if isAtRisk && !slices.Contains(all, protection) {
			all = append(all, protection)
		}
	}
	slices.SortStableFunc(all, func(a, b correction.Replacement) int { return len(b.Old) - len(a.Old) })
	return all
}

func splitLines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
}
