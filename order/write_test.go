package order

import (
	"fmt"
	"testing"
)

func TestWrite_OrdersThatArriveMeanwhileGoIntoTheNextOne(t *testing.T) {
	t.Parallel()
	c := chain{t: t}
	for i := range 3 {
		c.put(fmt.Sprint("c-", i))
	}
	dir := t.TempDir()
	f := reopen(t, dir)
	offer := func(i int) {
		_, err := f.Offer(c.sent[i])
		ok(t, err)
	}
	offer(0)
	slow := f.BeginWrite()
	offer(1)
	offer(2)
	slow.Run()
	ok(t, f.FinishWrite(slow))
	if got := reopen(t, dir).State().Revision; got != 1 {
		t.Errorf("the first write has stored revision %d, want 1", got)
	}
	ok(t, f.Persist())
	if later := reopen(t, dir); later.State().Revision != 3 || later.Damage() != nil {
		t.Errorf("the second write has stored revision %d, with the damage %v", later.State().Revision, later.Damage())
	}
}
