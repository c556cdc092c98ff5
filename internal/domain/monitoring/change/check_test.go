package change

import (
	"errors"
	"testing"

	"andon/order"
)

// spellPrompt returns a prompt with one line for each letter.
func spellPrompt(letters string) *order.PromptLines {
	prompt := &order.PromptLines{}
	for _, letter := range letters {
		prompt.Lines = append(prompt.Lines, order.PromptLine{Hash: order.PromptHash(letter)})
	}
	return prompt
}

// Gateways of release 0.5 cannot try a rollback, and they report some shifts in the mix of prompts as changes.
func TestRollbackCheck_JudgesTheReportsOfOlderGateways(t *testing.T) {
	for _, c := range []struct {
		name, earlier, changed, added, removed, kept string
		want                                         error
	}{
		{"a replaced line", "abc", "axc", "x", "b", "ac", nil},
		{"the only line", "b", "x", "x", "b", "", nil},
		{"an added line beside a varying one", "abU", "abxV", "x", "", "ab", nil},
		{"titles have stopped", "", "abc", "abc", "", "", ErrEmptiesAll},
		{"titles with a common line have stopped", "atu", "abc", "bc", "", "a", ErrNeverSent},
		{"the same, after a restart", "", "abc", "bc", "", "a", ErrTextGone},
		{"only another prompt has the removed line", "tbu", "axc", "x", "b", "ac", ErrNeverSent},
	} {
		edit := order.PromptEdit{Added: spellPrompt(c.added).SortHashes(), Removed: spellPrompt(c.removed).SortHashes(), Kept: spellPrompt(c.kept).SortHashes()}
		check := RollbackCheck{
			Trace: NewTrace(1, DescribePrompt(order.PromptChange{Key: "k-1", Edit: edit})),
			Lines: KeyLines{Key: "k-1", Changed: spellPrompt(c.changed)},
		}
		if c.earlier != "" {
			check.Lines.Earlier = spellPrompt(c.earlier)
		}
		if got := check.Judge(false); !errors.Is(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestRollbackCheck_NoticesALineThatIsRestoredTwice(t *testing.T) {
	for result, want := range map[string]error{"abca": nil, "abcab": ErrAltersOthers} {
		check := RollbackCheck{
			Trace: Trace{Edit: order.PromptEdit{Removed: []order.PromptHash{'b'}, Kept: []order.PromptHash{'a', 'c'}}},
			Lines: KeyLines{Earlier: spellPrompt("abca"), Changed: spellPrompt("aca")},
		}
		check.Add(&order.TriedRollback{Results: []order.TriedPrompt{{Lines: spellPrompt(result).SortHashes()}}})
		if got := check.Judge(true); !errors.Is(got, want) {
			t.Errorf("%s: got %v, want %v", result, got, want)
		}
	}
}
