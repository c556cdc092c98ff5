package identity_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"andon/internal/gateway/identity"
	"andon/order"
)

// keyIndex has the keys of a policy as a gateway does.
type keyIndex struct {
	listed order.APIKeys
	keys   identity.Keys
}

func (x *keyIndex) applyOrder(t testing.TB, o *order.Order) {
	var err error
	x.listed, err = x.listed.Apply(o)
	if err == nil {
		x.keys, err = identity.NewKeys(x.listed, x.keys, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// newKeyIndex returns an index of keys that all expire at different times.
func newKeyIndex(t testing.TB, count int) *keyIndex {
	var o order.Order
	for i := range count {
		o.PutKeys = append(o.PutKeys, newKey(fmt.Sprint("k-", i), noon.Add(time.Duration(i)*time.Second)))
	}
	x := new(keyIndex)
	x.applyOrder(t, &o)
	return x
}

// createAndRevoke applies two orders that change one key each.
func (x *keyIndex) createAndRevoke(t testing.TB, n int) {
	key := newKey(fmt.Sprint("new-", n), noon.Add(time.Duration(n)))
	x.applyOrder(t, &order.Order{PutKeys: []order.Key{key}})
	x.applyOrder(t, &order.Order{DropKeys: []string{key.ID}})
	x.keys.NextExpiry(noon)
}

func TestNewKeys_IncrementalEqualsFromScratch(t *testing.T) {
	t.Parallel()
	const ids = 60
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		var x keyIndex
		var state order.State
		for step := range 100 {
			o := order.Order{Revision: state.Revision + 1, Prev: state.Head}
			for _, n := range random.Perm(ids)[:random.IntN(6)] {
				key := newKey(fmt.Sprint(n), noon.Add(time.Duration(random.IntN(40))*time.Hour))
				key.Org = fmt.Sprint("org-", step)
				if random.IntN(30) == 0 { // The key gets the secret of another one.
					key.Hash = newKey(fmt.Sprint(random.IntN(ids)), noon).Hash
				}
				if random.IntN(2) == 0 && slices.ContainsFunc(state.Keys, func(k order.Key) bool { return k.ID == key.ID }) {
					o.DropKeys = append(o.DropKeys, key.ID)
				} else {
					o.PutKeys = append(o.PutKeys, key)
				}
			}
			x.applyOrder(t, &o)
			if err := state.Apply(&o, order.Hash{1}); err != nil || !reflect.DeepEqual(x.listed.List(), state.Keys) {
				t.Fatalf("seed %d, step %d: the keys are %v, want %v (error: %v)", seed, step, x.listed.List(), state.Keys, err)
			}
			want := indexKeys(t, state.Keys...)
			for n := range ids {
				secret := fmt.Sprint(n)
				after := noon.Add(time.Duration(n-1) * time.Hour)
				if !reflect.DeepEqual(x.keys.Find(secret), want.Find(secret)) || !x.keys.NextExpiry(after).Equal(want.NextExpiry(after)) {
					t.Fatalf("seed %d, step %d: the owner of %s or the expiry after %v differs", seed, step, secret, after)
				}
			}
		}
	}
}

func TestNewKeys_AChangeDoesNotCopyTheOtherKeys(t *testing.T) {
	countBytes := func(keys int) uint64 {
		x := newKeyIndex(t, keys)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for n := range 100 {
			x.createAndRevoke(t, n)
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	few := countBytes(1000)
	many := countBytes(30_000)
	if many > 2*few {
		t.Errorf("the changes allocate %d bytes with 30,000 keys, and %d with 1,000", many, few)
	}
}

func BenchmarkKeys(b *testing.B) {
	for _, count := range []int{1000, 100_000} {
		x := newKeyIndex(b, count)
		b.Run(fmt.Sprint("CreateAndRevoke/", count), func(b *testing.B) {
			for n := 0; b.Loop(); n++ {
				x.createAndRevoke(b, n)
			}
		})
		b.Run(fmt.Sprint("Find/", count), func(b *testing.B) {
			for b.Loop() {
				x.keys.Find("k-500")
			}
		})
		b.Run(fmt.Sprint("IndexAll/", count), func(b *testing.B) {
			for b.Loop() {
				if _, err := identity.NewKeys(x.listed, identity.Keys{}, nil); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
