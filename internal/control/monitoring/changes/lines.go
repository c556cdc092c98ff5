package changes

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"unicode/utf8"

	"andon/api"
	"andon/internal/domain/monitoring/change"
	"andon/internal/domain/monitoring/recordgap"
	"andon/internal/lib/slicesx"
	"andon/order"
)

const parallelKeys = 16

// FetchLines returns the changed lines of each API key, from the gateways' memory. A file takes the place of the earlier
// prompt for the keys whose prompt it is, and it is an error if there is no such key. The caller checks the permission
// to read prompts, and holds no lock.
func (c *Service) FetchLines(ctx context.Context, t change.Trace, file string) ([]change.KeyLines, error) {
	if len(file) > order.MaxPromptFile || !utf8.ValidString(file) {
		return nil, api.BadField("file", fmt.Sprintf("The file must be UTF-8 text of at most %d KiB.", order.MaxPromptFile>>10))
	}
	lines := make([]change.KeyLines, len(t.Keys))
	mismatches := make([]string, len(t.Keys))
	failures := make([]error, len(t.Keys))
	visitInParallel(len(t.Keys), func(i int) {
		lines[i], mismatches[i], failures[i] = c.fetchKeyLines(ctx, t.Edit, t.Keys[i], file)
	})
	if err := cmp.Or(failures...); err != nil {
		return nil, err
	}
	reason := ""
	for i, mismatch := range mismatches {
		if mismatch != "" {
			reason = mismatch
		} else if len(lines[i].Hunks) > 0 {
			return lines, nil
		}
	}
	if reason != "" {
		return nil, api.BadField("file", "The file is not the earlier prompt of "+t.ID+", because "+reason+". Supply the system prompt as it was before the change.")
	}
	return lines, nil
}

// fetchKeyLines also says why the file is not the key's earlier prompt. The lines then come from memory.
func (c *Service) fetchKeyLines(ctx context.Context, edit order.PromptEdit, key order.ChangedKey, file string) (lines change.KeyLines, mismatch string, err error) {
	var earlier, changed *order.PromptLines
	ask := &order.PromptsAsk{Edits: []order.PromptEdit{edit}, LinesOf: &key.Key, File: file}
	gaps, err := c.fleet.AskAboutPrompts(ctx, ask, func(_ string, answer *order.Prompts) {
		earlier = change.ChoosePrompt(edit, earlier, answer.Earlier)
		changed = change.ChoosePrompt(edit, changed, answer.Changed)
	})
	if err != nil {
		return lines, "", err
	}
	if file == "" && earlier != nil && changed != nil && 2*edit.CountKept(earlier.SortHashes()) < edit.CountKept(changed.SortHashes()) {
		earlier = nil // It is another prompt of the key.
	}
	if file != "" && earlier != nil && changed != nil {
		mismatch = change.CheckFile(key, edit, earlier.Lines, changed.Lines)
	}
	if mismatch != "" {
		lines, _, err = c.fetchKeyLines(ctx, edit, key, "")
		return lines, mismatch, err
	}
	lines = change.CompareLines(key.Key, edit, earlier, changed)
	gaps = slicesx.Filter(gaps, func(gap api.MissingRecord) bool { return gap.Kind.IsTemporary() }) // Only these may have it.
	if len(gaps) > 0 && (changed == nil || lines.NeedsFile) {
		lines.Why += ", as far as Andon can tell (" + recordgap.Summarize(gaps) + ")"
	}
	return lines, "", nil
}

// visitInParallel calls visit for each index below count, parallelKeys at a time.
func visitInParallel(count int, visit func(i int)) {
	var workers sync.WaitGroup
	for first := range parallelKeys {
		workers.Go(func() {
			for i := first; i < count; i += parallelKeys {
				visit(i)
			}
		})
	}
	workers.Wait()
}
