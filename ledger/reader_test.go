package ledger_test

import (
	"testing"

	"andon/ledger"
)

func TestReader_FollowsAStore(t *testing.T) {
	t.Parallel()
	store := newFlakyStore(t)
	r := must(ledger.OpenReader(t.Context(), store))(t)
	signer, _ := keys(t, "example.com/reader")
	l := must(ledger.OpenStore(store, signer))(t)
	for _, added := range []int{3, 0, 2} {
		fill(t, l, added)
		store.failEachCall(t, func() error { return r.Refresh(t.Context()) })
		if r.Size() != l.Size() {
			t.Fatalf("the reader has %d entries, and the log %d", r.Size(), l.Size())
		}
	}
	expectError(t, errorOf(r.Append(t.Context(), r.Size(), entry(9))), "read-only")
	store.failEachCall(t, func() error { return errorOf(ledger.OpenReader(t.Context(), store)) })
}

func TestReader_StaysWhereItIsIfTheStoreChangesItsHistory(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	fillOther := func(size int) ledger.Store {
		store := newFlakyStore(t)
		fill(t, must(ledger.OpenStore(store, l.s))(t), size)
		return store
	}
	const rolledBack = "was rolled back"
	for name, c := range map[string]struct {
		store ledger.Store
		want  string
	}{
		"an empty store":         {newFlakyStore(t), rolledBack},
		"fewer entries":          {fillOther(variedSize - 1), rolledBack + ": it had 7 entries"},
		"other entries":          {fillOther(variedSize), rolledBack + ": the database has a different version"},
		"other and more entries": {fillOther(variedSize + 1), rolledBack + ": the database has a different version"},
		"an unreadable head":     {&damagedStore{Store: l.store, head: func([]byte, uint64) ([]byte, uint64) { return []byte("x"), 0 }}, "cannot parse"},
		"an incomplete transfer": {&damagedStore{Store: l.store, head: func(signed []byte, _ uint64) ([]byte, uint64) { return signed, 2 }}, "signature covers 7"},
	} {
		t.Run(name, func(t *testing.T) {
			replaceable := &flakyStore{Store: l.store}
			r := must(ledger.OpenReader(t.Context(), replaceable))(t)
			replaceable.Store = c.store
			expectError(t, r.Refresh(t.Context()), c.want)
			if checkpoint(t, r, l.v) != checkpoint(t, l.log, l.v) {
				t.Error("the reader has moved")
			}
		})
	}
}

func TestReader_Extends(t *testing.T) {
	t.Parallel()
	l := makeVaried(t)
	r := must(ledger.OpenReader(t.Context(), l.store))(t)
	ok(t, r.Extends(t.Context(), l.cosigned))
	expectErrorIs(t, r.Extends(t.Context(), makeVaried(t).cosigned), ledger.ErrRolledBack)
	expectError(t, r.Extends(t.Context(), []byte("x")), "cannot parse")
}
