package state

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"andon/internal/control/entry"
	"andon/internal/lib/slicesx"
	"andon/ledger"
	"andon/order"
)

// newKeyLog returns a ledger in which every third entry revokes the key before it, and the others create keys.
func newKeyLog(size uint64) *fakeLog {
	log := &fakeLog{name: "keys", entryAt: func(seq uint64) ledger.Entry {
		e := ledger.Entry{Seq: seq, At: time.Unix(1.8e9, 0).UTC(), Type: entry.TypeKey, Actor: "op-1"}
		var body any = entry.KeyBody{Key: order.Key{
			ID:         fmt.Sprint("k-", seq),
			Hash:       fmt.Sprint(seq),
			Org:        fmt.Sprint("Acme-", seq%11),
			User:       fmt.Sprint("User-", seq%13),
			Tier:       []string{"", "paid"}[seq%2],
			Attributes: []string{fmt.Sprint("app=a", seq%4), fmt.Sprint("device=d", seq%5)},
		}}
		if seq%3 == 2 {
			e.Type = entry.TypeRevoked
			body = entry.RevokedBody{ID: fmt.Sprint("k-", seq-1)}
		}
		e.Body, _ = json.Marshal(body) // The fold fails if this does.
		return e
	}}
	log.size.Store(size)
	return log
}

// Each round starts from the cache file, and then folds more entries.
func TestKeyIndex_AgreesWithAScanAcrossRestarts(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 1))
	log := newKeyLog(0)
	options := newOptions(t, 1000)
	for range 4 {
		s := openState(t, log, options)
		log.size.Add(50)
		check(t, s.CatchUp(t.Context(), log))
		for range 200 {
			var filter KeyFilter
			for range random.IntN(4) {
				field := KeyField(random.IntN(int(keyFieldCount)))
				values := field.listValues(&s.KeyList[random.IntN(len(s.KeyList))].Key)
				filter[field] = append(filter[field], values...)
				want := slicesx.Count(s.KeyList, func(k *KeyRecord) bool {
					return k.RevokedAt.IsZero() && slices.Contains(field.listValues(&k.Key), values[0])
				})
				if got := s.KeyIndex.CountUnrevoked(field, values[0]); got != want {
					t.Fatalf("%d unrevoked keys have %q, want %d", got, values[0], want)
				}
			}
			want := slicesx.Filter(s.KeyList, func(k *KeyRecord) bool { return filter.Matches(&k.Key) })
			if got := s.KeyIndex.List(filter); !slices.Equal(got, want) {
				t.Fatalf("%q selects %d keys, want %d", filter, len(got), len(want))
			}
		}
		check(t, s.Save())
		check(t, s.Close())
	}
}

func TestKeyIndex_SuggestsValues(t *testing.T) {
	t.Parallel()
	s := New()
	check(t, s.CatchUp(t.Context(), newKeyLog(100)))
	for want, got := range map[string]any{
		"Acme-3": s.KeyIndex.FindSpelling(KeyOrg, "ACME-3"),
		"paid":   s.KeyIndex.FindSpelling(KeyTier, "Paid"),
		"":       s.KeyIndex.FindSpelling(KeyOrg, "globex"),

		"[Acme-0 Acme-1 Acme-10 Acme-2 Acme-3 Acme-4]": s.KeyIndex.ListExamples(KeyOrg, "globex"),
		"[app=a0 app=a1 app=a2 app=a3]":                s.KeyIndex.ListExamples(KeyAttribute, "App=x"),
	} {
		if fmt.Sprint(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCaptureKeys_IgnoresLaterEntries(t *testing.T) {
	t.Parallel()
	s := New()
	check(t, s.CatchUp(t.Context(), newKeyLog(5)))
	listKeys := s.CaptureKeys()
	check(t, s.CatchUp(t.Context(), newKeyLog(8)))
	got := slicesx.Map(listKeys(), func(k order.Key) string { return k.ID })
	if want := []string{"k-0", "k-3", "k-4"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCache_SavesLessOftenWithManyKeys(t *testing.T) {
	t.Parallel()
	for keys, want := range map[int]int{1000: 42, 100_000: 2} {
		c := &cache{Interval: 1000, due: make(chan struct{}, 100)}
		for size := range uint64(42_000) {
			c.noteFolded(size+1, keys)
		}
		if len(c.due) != want {
			t.Errorf("%d keys: %d saves, want %d", keys, len(c.due), want)
		}
	}
}
