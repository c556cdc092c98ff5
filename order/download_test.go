package order

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"andon/internal/lib/durable"
)

// putKeys returns an order that creates so many API keys.
func putKeys(count int) (o Order) {
	for i := range count {
		o.PutKeys = append(o.PutKeys, Key{ID: fmt.Sprint("k-", i), Hash: fmt.Sprintf("%064x", i), Org: "acme"})
	}
	return o
}

func TestDownload_KeepsTheOrdersThatOvertookIt(t *testing.T) {
	dir := t.TempDir()
	c := chain{t: t}
	f := reopen(t, dir)
	offer(t, f, c.next(putKeys(50)), Applied)
	offer(t, f, c.put("c-1"), Applied)
	compiled := f.State().Corrections[0]
	descent := Descent{Held: c.state.Position(), Descends: true}
	d := f.BeginDownload()
	defer d.Close()
	offer(t, f, c.put("c-2"), Applied)
	descent.State = c.state.Position()
	d.Prepare(sign(t, c.state, control))
	offer(t, f, c.next(Order{DropKeys: []string{"k-7"}}), Applied)
	offer(t, f, c.put("c-3"), Applied)
	persist(t, f)
	indexed := f.KeysInForce()

	if err := f.FinishDownload(d, &descent); err != nil {
		t.Fatal(err)
	}
	same(t, f, c.state)
	f.KeysInForce().VisitChanges(indexed, func(before, after *Key) { t.Errorf("%v was replaced by %v", before, after) })
	if f.State().Corrections[0] != compiled {
		t.Error("an unchanged correction was replaced")
	}
	persist(t, f)
	f = reopen(t, dir)
	same(t, f, c.state)
	if held, err := f.Held(); err != nil || len(held.Orders) != 2 {
		t.Errorf("the disk has %d orders after the state, want 2 (error: %v)", len(held.Orders), err)
	}
}

func TestDownload_RefusesOlderStatesAndOtherHistories(t *testing.T) {
	for _, history := range [][]string{{"c-1"}, {"c-1", "other"}} {
		dir := t.TempDir()
		c := chain{t: t}
		f := reopen(t, dir)
		offer(t, f, c.put("c-1"), Applied)
		offer(t, f, c.put("c-2"), Applied)
		d := f.BeginDownload()
		offer(t, f, c.put("c-3"), Applied)
		other := chain{t: t}
		for _, id := range history {
			other.put(id)
		}
		d.Prepare(sign(t, other.state, control))
		if err := f.FinishDownload(d, nil); !errors.Is(err, ErrRollback) {
			t.Errorf("%v: got %v", history, err)
		}
		d.Close()
		same(t, f, c.state)
		if left, _ := filepath.Glob(filepath.Join(dir, "*"+durable.Suffix)); len(left) > 0 {
			t.Errorf("%v: temporary files are left: %v", history, left)
		}
	}
}

func TestDownload_RefusesAKeyThatWasRetiredMeanwhile(t *testing.T) {
	c := chain{t: t}
	f := reopen(t, t.TempDir())
	offer(t, f, c.put("c-1"), Applied)
	rotation := succeed(t, 1, control, seeded(11), c.state)
	d := f.BeginDownload()
	defer d.Close()
	c.next(Order{Drop: []string{"c-1"}})
	d.Prepare(sign(t, c.state, control))
	if _, err := f.Follow(list(rotation)); err != nil {
		t.Fatal(err)
	}
	if err := f.FinishDownload(d, nil); !errors.Is(err, ErrUntrusted) || len(f.State().Corrections) != 1 {
		t.Errorf("the retired key has lifted the stop (error: %v)", err)
	}
}

func TestNeedsState_LaterForALargePolicy(t *testing.T) {
	const limit = tailLimit + 20
	c := chain{t: t}
	f := reopen(t, t.TempDir())
	offer(t, f, c.next(putKeys(limit*itemsPerTailOrder)), Applied)
	for orders := 2; orders <= limit+1; orders++ {
		offer(t, f, c.next(putKeys(1)), Applied)
		if f.NeedsState() != (orders > limit) {
			t.Fatalf("after %d orders, NeedsState is %t", orders, f.NeedsState())
		}
	}
}

func BenchmarkDownload(b *testing.B) {
	for _, count := range []int{1000, 100_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			c := chain{t: b}
			c.next(putKeys(count))
			signed := sign(b, c.state, control)
			for b.Loop() {
				if err := reopen(b, b.TempDir()).Resync(signed); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
