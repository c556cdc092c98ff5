package change

import (
	"cmp"
	"slices"

	"andon/order"
)

// KeyLines has the changed lines of one API key, taken from that key's own prompts.
type KeyLines struct {
	Key   string
	Hunks []Hunk

	// The prompts that were compared. Earlier is nil if no gateway has it.
	Earlier, Changed *order.PromptLines

	Why       string // why there are no hunks, as a clause that can follow "because"
	NeedsFile bool   // a file with the earlier prompt would help

	NumbersDiffer bool // other lines differ only in numbers or dates, and are not in the hunks
}

// Hunk is one place at which a prompt has changed. Its texts are exact, and can have several lines.
type Hunk struct {
	Removed string
	Added   string

	// The unchanged lines around Added, or around Removed if nothing was added, with the white space in between. They
	// are empty if there is no such line, and have only the white space if the line differs between requests.
	Previous string
	Next     string
}

// run is a sequence of edited lines.
type run struct {
	place                order.PromptHash // the nearest line before it that both prompts have
	text, previous, next string
}

// CompareLines returns the hunks of an edit. A prompt is nil if no gateway has it.
func CompareLines(key string, edit order.PromptEdit, earlier, changed *order.PromptLines) KeyLines {
	result := KeyLines{Key: key, Earlier: earlier, Changed: changed}
	switch {
	case changed == nil:
		result.Why = "no gateway has the changed prompt in memory (that needs a request since the gateway started, and gateway.system_prompts set to texts)"
		return result
	case earlier == nil && len(edit.Removed) > 0:
		result.Why = ErrTextGone.Error()
		result.NeedsFile = true
		return result
	case earlier == nil:
		earlier = changed // Nothing was removed, so it has all that is needed.
	}
	for _, line := range slices.Concat(earlier.Lines, changed.Lines) {
		isEdited := slices.Contains(edit.Added, line.Hash) || slices.Contains(edit.Removed, line.Hash)
		if isEdited && line.Varies {
			result.Why = "a changed line has a number or a date that differs between requests"
			return result
		}
		if isEdited && line.Text == "" {
			result.Why = "the changed lines are too long"
			return result
		}
	}
	removed := findRuns(earlier.Lines, changed.Lines, edit.Removed)
	for _, added := range findRuns(changed.Lines, earlier.Lines, edit.Added) {
		hunk := Hunk{Added: added.text, Previous: added.previous, Next: added.next}
		if i := slices.IndexFunc(removed, func(r run) bool { return r.place == added.place }); i >= 0 {
			hunk.Removed = removed[i].text
			removed = slices.Delete(removed, i, i+1)
		}
		result.Hunks = append(result.Hunks, hunk)
	}
	for _, r := range removed {
		result.Hunks = append(result.Hunks, Hunk{Removed: r.text, Previous: r.previous, Next: r.next})
	}
	result.NumbersDiffer = slices.ContainsFunc(changed.Lines, func(line order.PromptLine) bool {
		return !line.Varies && hasLine(earlier.Lines, line.Hash) && !isConstant(line, earlier.Lines)
	})
	return result
}

// ChoosePrompt returns the one of two gateways' prompts that is more like the edited one, or else the newer. Either may be nil.
func ChoosePrompt(edit order.PromptEdit, a, b *order.PromptLines) *order.PromptLines {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	if cmp.Or(edit.CountKept(b.SortHashes())-edit.CountKept(a.SortHashes()), b.Seen.Compare(a.Seen)) > 0 {
		return b
	}
	return a
}

func findRuns(lines, other []order.PromptLine, edited []order.PromptHash) (runs []run) {
	var place order.PromptHash
	for i, line := range lines {
		follows := i > 0 && lines[i-1].Gap != ""
		followsEdited := follows && slices.Contains(edited, lines[i-1].Hash)
		switch {
		case !slices.Contains(edited, line.Hash):
			if followsEdited {
				runs[len(runs)-1].next = lines[i-1].Gap + readConstant(line, other)
			}
			if hasLine(other, line.Hash) {
				place = line.Hash
			}
		case followsEdited:
			runs[len(runs)-1].text += lines[i-1].Gap + line.Text
		case follows:
			runs = append(runs, run{place: place, text: line.Text, previous: readConstant(lines[i-1], other) + lines[i-1].Gap})
		default:
			runs = append(runs, run{place: place, text: line.Text})
		}
	}
	return runs
}

func hasLine(lines []order.PromptLine, hash order.PromptHash) bool {
	return slices.ContainsFunc(lines, func(line order.PromptLine) bool { return line.Hash == hash })
}

// isConstant reports whether a line is exactly the same in all requests, and in the other prompt.
func isConstant(line order.PromptLine, other []order.PromptLine) bool {
	return !line.Varies && slices.ContainsFunc(other, func(o order.PromptLine) bool { return o.Literal == line.Literal })
}

// readConstant returns the text of a constant line, and "" for any other.
func readConstant(line order.PromptLine, other []order.PromptLine) string {
	if !isConstant(line, other) {
		return ""
	}
	return line.Text
}

// CheckFile says why a file is not the earlier prompt of an API key, as a clause. It returns "" if it is.
func CheckFile(key order.ChangedKey, edit order.PromptEdit, file, changed []order.PromptLine) string {
	if slices.ContainsFunc(edit.Added, func(hash order.PromptHash) bool { return hasLine(file, hash) }) {
		return "the file has a line that the change added"
	}
	if slices.ContainsFunc(edit.Removed, func(hash order.PromptHash) bool { return !hasLine(file, hash) }) {
		return "the file lacks a line that the change removed"
	}
	var removed, masked order.PromptHash
	surplus := 0 // A varying line of the prompt may have any text in the file.
	for _, line := range file {
		if slices.Contains(edit.Removed, line.Hash) {
			removed += line.Literal
			masked += line.Hash
		} else if !hasLine(changed, line.Hash) {
			surplus++
		}
	}
	if removed != cmp.Or(key.Hashes.Removed, masked) { // Numbers that cannot be checked may be those of another customer.
		return "its numbers or dates do not match those of the removed lines"
	}
	for _, line := range changed {
		if slices.Contains(edit.Added, line.Hash) || hasLine(file, line.Hash) {
			continue
		}
		if slices.Contains(edit.Kept, line.Hash) {
			return "the file lacks a line that did not change"
		}
		surplus--
	}
	if surplus > 0 {
		return "the file has a line that the earlier prompt did not have"
	}
	return ""
}
