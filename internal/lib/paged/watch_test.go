package paged

import "testing"

func TestWatch_EndsWhenAStepUsesAKey(t *testing.T) {
	var root struct {
		Counts, Others Map[string, int]
		Open           *int
	}
	root.Open = new(1)
	Set(&root.Counts, "open", root.Open)
	Set(&root.Counts, "done", new(2))
	pager := Attach(&root)
	step := uint64(1)
	if _, ok := pager.Watch(step, []string{"done"}); ok {
		t.Error("a value that is not saved yet can be watched")
	}
	stored, err := pager.Save(step)
	if err != nil {
		t.Fatal(err)
	}
	pager.Read = func(key string) ([]byte, error) { return stored.Rows[key], nil }
	pager.Evict(stored)
	if _, ok := pager.Watch(step, []string{"done", "open"}); ok {
		t.Error("a value that the root points to can be watched")
	}

	for key, change := range map[string]func(){
		"done": func() { *Get(&root.Counts, "done") = 3 },
		"new":  func() { Set(&root.Others, "new", new(4)) },
	} {
		watch, ok := pager.Watch(step, []string{key})
		Get(&root.Counts, key)
		if !ok || !watch.IsUnchanged() {
			t.Fatalf("key %q cannot be watched, or a read outside a step ends the watch", key)
		}
		step++
		pager.BeginStep(step)
		change()
		pager.EndStep()
		if watch.IsUnchanged() {
			t.Errorf("the watch has missed a change of key %q", key)
		}
	}
}
