package paged

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"unsafe"
	"weak"
)

func TestMap_RemembersRecentReadsWithinItsBound(t *testing.T) {
	const recentBytes = 1 << 20
	var root struct{ Texts Map[uint64, string] }
	pager, stored, reads := Attach(&root), &Image{Rows: map[string][]byte{}}, 0
	pager.Read = func(key string) ([]byte, error) { reads++; return stored.Rows[key], nil }
	pager.RecentBytes = recentBytes
	moveToRows := func() {
		root.Texts.table.save(newEncoder(), stored)
		pager.Evict(stored)
	}
	expect := func(key uint64, wantFound bool, wantReads int) {
		t.Helper()
		runtime.GC()
		reads = 0
		if found := Get(&root.Texts, key) != nil; found != wantFound || reads != wantReads {
			t.Errorf("key %d: found is %t after %d reads, want %t after %d", key, found, reads, wantFound, wantReads)
		}
	}
	Set(&root.Texts, 2, new(strings.Repeat("a", recentBytes/2)))
	Set(&root.Texts, 3, new(strings.Repeat("b", recentBytes/2)))
	moveToRows()
	expect(2, true, 1)
	expect(2, true, 0)
	expect(3, true, 1)
	expect(2, true, 1)

	expect(1, false, 1)
	expect(1, false, 0)
	Set(&root.Texts, 1, new("added later"))
	moveToRows()
	expect(1, true, 1)
}

// The rows of these values are tiny, because their strings are empty.
func TestPager_BoundsTheMemoryOfAllMapsTogether(t *testing.T) {
	type record [100]string
	var root struct {
		Maps struct{ A, B, C, D Map[uint64, record] }
	}
	all := []*Map[uint64, record]{&root.Maps.A, &root.Maps.B, &root.Maps.C, &root.Maps.D}
	const each, room = 100, 50
	pager := Attach(&root)
	pager.RecentBytes = room * int(unsafe.Sizeof(record{}))
	for _, m := range all {
		for key := range uint64(each) {
			Set(m, key, &record{})
		}
	}
	stored, err := pager.Save(1)
	if err != nil {
		t.Fatal(err)
	}
	pager.Read = func(key string) ([]byte, error) { return stored.Rows[key], nil }
	pager.Evict(stored)
	runtime.GC()

	var read []weak.Pointer[record]
	for _, m := range all {
		for key := range uint64(each) {
			read = append(read, weak.Make(Get(m, key)))
		}
	}
	runtime.GC()
	kept := len(slices.DeleteFunc(read, func(p weak.Pointer[record]) bool { return p.Value() == nil }))
	if kept > room || kept < room/2 {
		t.Errorf("%d values stay in memory, but there is room for %d", kept, room)
	}
	pager.Evict(stored)
	if left := len(root.Maps.A.table.lent); left > 0 {
		t.Errorf("the first Map still lists %d values that were freed", left)
	}
}

func TestMap_RemembersMissingKeysWithinItsBound(t *testing.T) {
	const room, lastKey = 10, 1000
	var root struct{ Texts Map[uint64, string] }
	pager := Attach(&root)
	pager.Read = func(string) ([]byte, error) { return nil, nil }
	pager.RecentBytes = room * bytesPerMissingKey
	Set(&root.Texts, lastKey, new("text"))
	stored := &Image{Rows: map[string][]byte{}}
	root.Texts.table.save(newEncoder(), stored)
	pager.Evict(stored)

	most := 0
	for key := range uint64(lastKey) {
		Get(&root.Texts, key)
		most = max(most, len(root.Texts.table.missing))
	}
	if most != room {
		t.Errorf("up to %d missing keys were remembered, want %d", most, room)
	}
}
