package sysprompt

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/instruct"
	"andon/order"
)

// maxTriedLines limits the hashes in each list of an order.TriedRollback.
const maxTriedLines = 16_384

// tryRollbackLocked applies a rollback to the remembered prompts of an API key. It returns nil without their texts.
func (d *Detector) tryRollbackLocked(edit order.PromptEdit, trial *order.RollbackTrial) *order.TriedRollback {
	if !d.keepsTexts {
		return nil
	}
	var all []*variant
	for source, vs := range d.sources {
		if source.Key == trial.Key {
			all = append(all, vs.list...)
		}
	}
	tried := &order.TriedRollback{}
	for _, v := range all {
		seen := v.seen().Last
		if edit.Reverse().IsIn(v.sorted) || len(edit.Removed) == 0 && !edit.IsIn(v.sorted) {
			tried.Earlier = append(tried.Earlier, order.TriedPrompt{Lines: v.sorted, Seen: seen})
		}
		if isRetired(v, edit, trial.Began) {
			continue
		}
		body := buildRequest(v.lines)
		before := d.applyReplacementsLocked(body, trial.Active)
		after := d.applyReplacementsLocked(body, slices.Concat(trial.Active, trial.Replace))
		switch {
		case slices.Equal(before, after):
		case edit.IsIn(v.sorted) && slices.Equal(listUnedited(before, edit), listUnedited(after, edit)):
			result := order.PromptLines{Lines: after}
			tried.Results = append(tried.Results, order.TriedPrompt{Lines: result.SortHashes(), Seen: seen})
		default:
			tried.Harmed++
		}
	}
	tried.Earlier = keepLatest(tried.Earlier)
	tried.Results = keepLatest(tried.Results)
	return tried
}

// isRetired reports whether a prompt was out of use when a change began: it is an older version of the edited prompt,
// or nobody had sent it for a day.
func isRetired(v *variant, edit order.PromptEdit, began time.Time) bool {
	isVersion := 2*edit.CountKept(v.sorted) > len(edit.Kept)
	idle := began.Sub(v.seen().Last)
	return idle > promptOld || isVersion && idle > time.Hour
}

// buildRequest returns a request whose system prompt has these lines, in their original parts.
func buildRequest(lines []order.PromptLine) []byte {
	parts := []map[string]string{}
	var text strings.Builder
	for i, line := range lines {
		text.WriteString(line.Text + line.Gap)
		if line.Gap == "" || i == len(lines)-1 {
			parts = append(parts, map[string]string{"text": text.String()})
			text.Reset()
		}
	}
	body, _ := json.Marshal(map[string]any{"system": parts}) // Strings can always be encoded.
	return body
}

// applyReplacementsLocked returns the lines that a provider would get, by the code that edits real requests. There are
// none if the request would be refused.
func (d *Detector) applyReplacementsLocked(body []byte, replace []correction.Replacement) []order.PromptLine {
	edited, ok := instruct.Apply(anthropic.Messages, body, &correction.Instruction{Replace: replace})
	var request map[string]any
	if !ok || json.Unmarshal(edited, &request) != nil {
		return nil
	}
	return d.hasher.appendLines(nil, request["system"])
}

// listUnedited returns the texts of the lines that an edit does not touch.
func listUnedited(lines []order.PromptLine, edit order.PromptEdit) (texts []string) {
	for _, line := range lines {
		if !edit.Touches(line.Hash) {
			texts = append(texts, line.Text)
		}
	}
	return texts
}

// keepLatest returns the latest different prompts, as far as they fit into an answer.
func keepLatest(prompts []order.TriedPrompt) (kept []order.TriedPrompt) {
	slices.SortFunc(prompts, func(a, b order.TriedPrompt) int { return b.Seen.Compare(a.Seen) })
	room := maxTriedLines
	for _, prompt := range prompts {
		size := len(prompt.Lines) + 4 // Its time takes the room of some hashes.
		isSame := func(other order.TriedPrompt) bool { return slices.Equal(other.Lines, prompt.Lines) }
		if size <= room && !slices.ContainsFunc(kept, isSame) {
			kept = append(kept, prompt)
			room -= size
		}
	}
	return kept
}
