package sysprompt

import (
	"slices"

	"andon/order"
)

// maxAnswerText limits the bytes of text that one answer has of a prompt.
const maxAnswerText = 128 << 10

// maxClassified limits the prompts that Classify returns, so that they fit into an answer.
const maxClassified = 20_000

// Answer says who has sent prompts with and without some edits, returns the edited lines of one API key, or tries a rollback.
func (d *Detector) Answer(ask *order.PromptsAsk) *order.Prompts {
	if d == nil {
		return nil
	}
	if ask.Classify != nil {
		return &order.Prompts{HasEdit: d.Classify(ask.Classify)}
	}
	d.comparing.Lock()
	defer d.comparing.Unlock()
	if ask.Try != nil && len(ask.Edits) > 0 {
		return &order.Prompts{Tried: d.tryRollbackLocked(ask.Edits[0], ask.Try)}
	}
	if ask.LinesOf != nil && len(ask.Edits) > 0 {
		return d.readLinesLocked(*ask.LinesOf, ask.Edits[0], ask.File)
	}
	answer := &order.Prompts{}
	for i, edit := range ask.Edits[:min(len(ask.Edits), order.MaxPromptEdits)] {
		for source, vs := range d.sources {
			use := vs.describeUse(edit)
			if use.Earlier.Last.IsZero() && use.Changed.Last.IsZero() || len(answer.Uses) == order.MaxPromptUses {
				continue
			}
			use.Edit = i
			use.Key = source.Key
			use.Model = source.Model
			answer.Uses = append(answer.Uses, use)
		}
	}
	return answer
}

func (vs *variants) describeUse(edit order.PromptEdit) (use order.PromptUse) {
	earlier := vs.findWithEdit(edit.Reverse())
	use.Earlier, use.Hashes.Earlier = summarizeVariants(earlier)
	use.Changed, use.Hashes.Changed = summarizeVariants(vs.findWithEdit(edit))
	if len(earlier) == 0 {
		return use
	}
	for _, line := range earlier[0].lines {
		if slices.Contains(edit.Removed, line.Hash) {
			use.Hashes.Removed += line.Literal
		}
	}
	return use
}

// summarizeVariants returns no hashes if there are many, because the prompt then has varying parts.
func summarizeVariants(list []*variant) (seen order.SeenPeriod, hashes []order.PromptHash) {
	for _, v := range list {
		seen.Include(v.seen())
		if len(list) <= order.MaxPromptHashes/2 {
			hashes = append(hashes, v.hash)
		}
	}
	return seen, hashes
}

func (d *Detector) readLinesLocked(key string, edit order.PromptEdit, file string) *order.Prompts {
	if !d.keepsTexts {
		return &order.Prompts{}
	}
	answer := &order.Prompts{Changed: d.findLinesLocked(key, edit)}
	if file == "" {
		answer.Earlier = d.findLinesLocked(key, edit.Reverse())
	} else {
		answer.Earlier = &order.PromptLines{Lines: withholdUnedited(d.hasher.appendLines(nil, file), edit.Removed)}
	}
	return answer
}

// findLinesLocked returns the best example among an API key's prompts that have an edit, or nil.
func (d *Detector) findLinesLocked(key string, edit order.PromptEdit) *order.PromptLines {
	var found []*variant
	for source, vs := range d.sources {
		if source.Key != key {
			continue
		}
		list := vs.findWithEdit(edit)
		if len(list) > 0 && (found == nil || list[0].isBetterExample(edit, found[0])) {
			found = list
		}
	}
	if found == nil {
		return nil
	}
	lines := slices.Clone(found[0].lines)
	for _, other := range found[1:] {
		if edit.CountKept(other.sorted) < edit.CountKept(found[0].sorted) { // It is another prompt.
			continue
		}
		literals := map[order.PromptHash]bool{}
		for _, line := range other.lines {
			literals[line.Literal] = true
		}
		for i := range lines {
			lines[i].Varies = lines[i].Varies || !literals[lines[i].Literal]
		}
	}
	return &order.PromptLines{Lines: withholdUnedited(lines, edit.Added), Seen: found[0].seen().Last}
}

// withholdUnedited removes all text that a rollback does not need, so that it does not leave the gateway.
func withholdUnedited(lines []order.PromptLine, edited []order.PromptHash) []order.PromptLine {
	size := 0
	for i := range lines {
		line := &lines[i]
		around := lines[max(0, i-1):min(len(lines), i+2)]
		isNeeded := slices.ContainsFunc(around, func(l order.PromptLine) bool { return slices.Contains(edited, l.Hash) })
		if line.Varies { // Only its line break is needed.
			line.Text = ""
		}
		if isNeeded {
			size += len(line.Text) + len(line.Gap)
		}
		if !isNeeded || size > maxAnswerText {
			line.Text = ""
			line.Gap = ""
		}
	}
	return lines
}

// Classify says for each remembered prompt of a change's API keys whether it has the edit.
func (d *Detector) Classify(f *order.ChangeFilter) map[order.PromptHash]bool {
	hasEdit := f.ClassifyPrompts()
	if d == nil || f.Edit.IsEmpty() {
		return hasEdit
	}
	keys := map[string]bool{}
	for _, key := range f.Keys {
		keys[key.Key] = true
	}
	d.comparing.Lock()
	defer d.comparing.Unlock()
	for source, vs := range d.sources {
		if !keys[source.Key] {
			continue
		}
		changed := vs.findWithEdit(f.Edit)
		for _, v := range vs.list {
			switch {
			case len(hasEdit) >= maxClassified:
				return hasEdit
			case slices.Contains(changed, v):
				hasEdit[v.hash] = true
			case hasEdit[v.hash]: // The change or another source knows better.
			case !f.Edit.IsIn(v.sorted) || v.first.Before(f.Began):
				hasEdit[v.hash] = false
			}
		}
	}
	return hasEdit
}
