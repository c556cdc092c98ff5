package lastprompt

import (
	"strconv"
	"testing"

	"andon/internal/lib/detect"
)

func TestTable_ReturnsOnlyTheLastPromptOfAKey(t *testing.T) {
	table := New()
	const sessions = 3 * buckets * bucketSize
	stored := map[Key]*detect.Dialog{}
	for i := range sessions {
		key := Key{Org: "acme", Session: strconv.Itoa(i)}
		stored[key] = new(detect.Dialog)
		table.Store(key, new(detect.Dialog))
		table.Store(key, stored[key])
		if table.Find(key) != stored[key] || table.Find(Key{Org: "globex", Session: key.Session}) != nil {
			t.Fatalf("session %d has another prompt, or shares its own", i)
		}
	}
	kept := 0
	for key, dialog := range stored {
		switch table.Find(key) {
		case dialog:
			kept++
		case nil:
		default:
			t.Fatalf("session %s has another prompt", key.Session)
		}
	}
	if kept < bucketSize || kept > buckets*bucketSize {
		t.Errorf("the table has kept %d prompts", kept)
	}
}
