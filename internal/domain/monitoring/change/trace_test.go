package change

import (
	"testing"
	"time"

	"andon/order"
)

func TestTraces_MergeKeysAndSeparateRepetitions(t *testing.T) {
	t.Parallel()
	edit := order.PromptEdit{Added: []order.PromptHash{2}, Removed: []order.PromptHash{3}}
	var b Book
	for i, report := range []order.PromptChange{
		{Key: "k-2", Model: "large", Edit: edit, Added: 1, Removed: 1},
		{Key: "k-1", Model: "small", Edit: edit},
		{Key: "k-1", Model: "small", Edit: edit.Reverse()},
		{Key: "k-2", Model: "large", Edit: edit.Reverse()},
		{Key: "k-1", Model: "small", Edit: edit},
		{Key: "k-3", Model: "other"}, // from an older gateway
	} {
		report.At = noon.Add(time.Duration(i) * time.Minute)
		b.addTrace(uint64(i), DescribePrompt(report))
	}
	first := b.Find("ch-1")
	if first.ID != "ch-0" || first.Says != "System prompt of API keys k-1, k-2 on large, small: 1 line added, 1 removed" {
		t.Errorf("first: %+v", first)
	}
	if back := b.FindLatest("large"); back.ID != "ch-2" || back.Undoes != "ch-0" {
		t.Errorf("back: %+v", back)
	}
	if again := b.FindLatest("small"); again.ID != "ch-4" || again.Undoes != "" || first.Until.IsZero() || !again.Since.Equal(first.Until) {
		t.Errorf("again: %+v", again)
	}
	if first.ExplainNoRollback() != "" || b.Find("ch-5").ExplainNoRollback() == "" {
		t.Error("a rollback must be possible exactly if the lines are known")
	}
}
