package change

import (
	"errors"
	"fmt"
	"slices"

	"andon/internal/lib/slicesx"
	"andon/order"
)

// These errors say why a rollback fails its checks. Each is a clause that can follow "because".
var (
	ErrNeverSent    = errors.New("the rollback would produce a system prompt that Andon has not seen this caller send")
	ErrAltersOthers = errors.New("the rollback would also alter another system prompt of this caller")
	ErrTextGone     = errors.New("the earlier text is gone: no gateway has the earlier prompt in memory any more")
	ErrEmptiesAll   = errors.New("the rollback would leave the system prompt empty. A prompt that resembles no earlier one is a new use, not an edit")
)

// RollbackCheck decides from hashes whether a rollback is safe for one API key.
type RollbackCheck struct {
	Trace  Trace
	Lines  KeyLines // It must have hunks.
	Others []Trace  // the key's other changes

	tried order.TriedRollback
}

// Add merges what a gateway has found out by trying the rollback.
func (c *RollbackCheck) Add(tried *order.TriedRollback) {
	c.tried.Earlier = append(c.tried.Earlier, tried.Earlier...)
	c.tried.Results = append(c.tried.Results, tried.Results...)
	c.tried.Harmed += tried.Harmed
}

// Judge returns nil if the rollback yields a prompt that the key has sent, apart from its varying lines, and leaves the
// key's other prompts alone. isComplete says that all gateways have tried the rollback.
func (c *RollbackCheck) Judge(isComplete bool) error {
	expected := undoEdit(c.Lines.Changed.SortHashes(), c.Trace.Edit)
	results := slicesx.Map(c.tried.Results, readLines)
	if len(results) == 0 && !isComplete { // Only gateways that have not answered may have the prompt.
		results = append(results, expected)
	}
	earlier := slicesx.Map(c.tried.Earlier, readLines)
	if c.Lines.Earlier != nil {
		earlier = append(earlier, c.Lines.Earlier.SortHashes())
	}
	if c.Trace.IsCompared(c.Lines.Key) && len(c.Trace.Edit.Removed) == 0 { // The text may be gone, but is not needed.
		earlier = append(earlier, expected)
	}
	if len(expected) == 0 {
		return ErrEmptiesAll
	}
	ofChange := slicesx.Filter(results, func(result []order.PromptHash) bool { return c.isSamePrompt(result, expected) })
	originals := slicesx.Filter(earlier, func(prompt []order.PromptHash) bool { return c.isSamePrompt(prompt, expected) })
	if len(originals) == 0 && c.Lines.Earlier == nil {
		return ErrTextGone
	}
	if len(ofChange) == 0 || len(originals) == 0 || !c.hasPlausibleLength(ofChange, originals) {
		return ErrNeverSent
	}
	if id := c.findLaterEdit(expected); id != "" {
		return fmt.Errorf("%w. Change %s has edited the same prompt since, so roll that back first", ErrNeverSent, id)
	}
	isUnknown := func(result []order.PromptHash) bool {
		return !slices.ContainsFunc(earlier, func(prompt []order.PromptHash) bool {
			isEdited := c.Trace.Edit.Touches
			return c.isSamePrompt(result, prompt) && slicesx.Count(result, isEdited) == slicesx.Count(prompt, isEdited)
		})
	}
	if c.tried.Harmed > 0 || slices.ContainsFunc(results, isUnknown) {
		return ErrAltersOthers
	}
	return nil
}

// isSamePrompt reports whether two lists of sorted lines can be one prompt with different values in its varying lines.
func (c *RollbackCheck) isSamePrompt(a, b []order.PromptHash) bool {
	edit := c.Trace.Edit
	for _, line := range slices.Concat(edit.Added, edit.Removed) {
		if hasHash(a, line) != hasHash(b, line) {
			return false
		}
	}
	for _, line := range edit.Kept {
		isEditedElsewhere := func(other Trace) bool { return other.Edit.Touches(line) }
		if hasHash(a, line) != hasHash(b, line) && !slices.ContainsFunc(c.Others, isEditedElsewhere) {
			return false
		}
	}
	return edit.CountKept(a) > 0 || edit.SharesMostLines(a, b) || len(edit.Removed) > 0 && edit.Reverse().IsIn(a)
}

// hasPlausibleLength guards against a change that is only a shift between two prompts with a common line, as older
// gateways report it. Unless the number of lines varies, the result must be as long as an earlier prompt.
func (c *RollbackCheck) hasPlausibleLength(results, originals [][]order.PromptHash) bool {
	if c.Trace.IsCompared(c.Lines.Key) || len(c.Trace.Edit.Removed) > 0 {
		return true
	}
	isAsLong := func(prompt []order.PromptHash) bool { return len(prompt) == len(results[0]) }
	return slices.ContainsFunc(originals, isAsLong) || slicesx.Count(results, isAsLong) < len(results)
}

// findLaterEdit returns the ID of a later change that would remain in the key's current prompt, or "".
func (c *RollbackCheck) findLaterEdit(expected []order.PromptHash) string {
	var current order.TriedPrompt
	for _, result := range c.tried.Results {
		if result.Seen.After(current.Seen) && c.isSamePrompt(result.Lines, expected) {
			current = result
		}
	}
	for _, other := range slices.Backward(c.Others) {
		hasOther := func(p order.TriedPrompt) bool { return other.Edit.IsIn(p.Lines) }
		isLater := other.At.After(c.Trace.At) && other.Undoes == ""
		isOfPrompt := 2*other.Edit.CountKept(c.Lines.Changed.SortHashes()) > len(other.Edit.Kept)
		if isLater && isOfPrompt && hasOther(current) && !slices.ContainsFunc(c.tried.Earlier, hasOther) {
			return other.ID
		}
	}
	return ""
}

// undoEdit returns the sorted lines that a prompt had before an edit.
func undoEdit(lines []order.PromptHash, edit order.PromptEdit) []order.PromptHash {
	earlier := slices.DeleteFunc(slices.Clone(lines), edit.Touches)
	earlier = append(earlier, edit.Removed...)
	slices.Sort(earlier)
	return earlier
}

// readLines returns the sorted lines of a prompt.
func readLines(prompt order.TriedPrompt) []order.PromptHash { return prompt.Lines }

// hasHash reports whether sorted lines include one.
func hasHash(sorted []order.PromptHash, line order.PromptHash) bool {
	_, found := slices.BinarySearch(sorted, line)
	return found
}
