package paged

import (
	"runtime"
	"strings"
	"testing"
)

func TestMap_RemembersRecentReadsWithinItsBound(t *testing.T) {
	var root struct{ Texts Map[uint64, string] }
	pager, stored, reads := Attach(&root), &Image{Rows: map[string][]byte{}}, 0
	pager.Read = func(key string) ([]byte, error) { reads++; return stored.Rows[key], nil }
	moveToRows := func() {
		root.Texts.table.save(newEncoder(), stored)
		pager.Evict(stored)
	}
	expect := func(key uint64, wantFound bool, wantReads int) {
		t.Helper()
		runtime.GC()
		reads = 0
		if found := root.Texts.Get(key) != nil; found != wantFound || reads != wantReads {
			t.Errorf("key %d: found is %t after %d reads, want %t after %d", key, found, reads, wantFound, wantReads)
		}
	}
	root.Texts.Set(2, new(strings.Repeat("a", recentBytes/2)))
	root.Texts.Set(3, new(strings.Repeat("b", recentBytes/2)))
	moveToRows()
	expect(2, true, 1)
	expect(2, true, 0)
	expect(3, true, 1)
	expect(2, true, 1)

	expect(1, false, 1)
	expect(1, false, 0)
	root.Texts.Set(1, new("added later"))
	moveToRows()
	expect(1, true, 1)
}
