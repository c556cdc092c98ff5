// Package storetest has the conformance suite for implementations of store.Store, and a store that fails on request.
package storetest

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"andon/internal/lib/store"
)

// Run tests a store. open returns an empty one.
func Run(t *testing.T, open func(t *testing.T) store.Store) {
	s := open(t)
	for name, test := range map[string]func(*testing.T, store.Store){
		"Missing": testMissing, "Write": testWrite, "Ranges": testRanges, "List": testList, "Names": testNames, "Atomic": testAtomic,
	} {
		t.Run(name, func(t *testing.T) { test(t, store.Sub(s, name)) })
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func testMissing(t *testing.T, s store.Store) {
	check(t, errors.Join(s.Write("removed", []byte("x")), s.Remove("removed"), s.Remove("no/file")))
	for _, name := range []string{"removed", "no/file"} {
		_, whole := s.Read(name)
		_, part := s.ReadRange(name, 0, 1)
		if !errors.Is(whole, store.ErrNotFound) || !errors.Is(part, store.ErrNotFound) {
			t.Errorf("%s: got %v and %v, want ErrNotFound", name, whole, part)
		}
	}
	if files, err := s.List(""); len(files) > 0 || err != nil {
		t.Errorf("List = %v, %v", files, err)
	}
}

func testWrite(t *testing.T, s store.Store) {
	for _, want := range []string{"a long text", "\x00\xff", ""} {
		_, err := s.Append("a/b", []byte("replaced"))
		check(t, errors.Join(err, s.Write("a/b", []byte(want))))
		if got, err := s.Read("a/b"); string(got) != want || err != nil {
			t.Errorf("Read = %q, %v, want %q", got, err, want)
		}
	}
	check(t, s.Write("c", []byte("x")))
	got, err := s.ReadMany([]string{"c", "missing", "a/b"})
	if _, hasEmpty := got["a/b"]; err != nil || len(got) != 2 || !hasEmpty || string(got["c"]) != "x" {
		t.Errorf("ReadMany = %q, %v", got, err)
	}
}

func testRanges(t *testing.T, s store.Store) {
	const size = 3 << 20
	data := make([]byte, size)
	rand.Read(data)
	var from int64
	for _, to := range []int64{0, 5, 5, size - 9, size} {
		if got, err := s.Append("log", data[from:to]); got != to || err != nil {
			t.Fatalf("Append = %d, %v, want %d", got, err, to)
		}
		from = to
	}
	for _, r := range [][2]int64{{0, size}, {0, 0}, {3, 4}, {1<<20 - 1, 1 << 20}, {size - 10, 99}, {size, 1}, {size + 1, 1}} {
		got, err := s.ReadRange("log", r[0], r[1])
		if err != nil || !bytes.Equal(got, data[min(r[0], size):min(r[0]+r[1], size)]) {
			t.Errorf("ReadRange%v returns wrong content (%d bytes), %v", r, len(got), err)
		}
	}
}

func testList(t *testing.T, s store.Store) {
	for _, name := range []string{"a/b/c", "a_", "a.b", "B"} {
		check(t, s.Write(name, []byte(name)))
	}
	for prefix, want := range map[string]string{"": "B:1 a.b:3 a/b/c:5 a_:2", "a/": "a/b/c:5", "a_": "a_:2", "%": "", "x/": ""} {
		files, err := s.List(prefix)
		check(t, err)
		var got []string
		for _, f := range files {
			if got = append(got, fmt.Sprint(f.Name, ":", f.Size)); f.Modified.IsZero() {
				t.Errorf("%s has no time", f.Name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("List(%q) = %v, want %s", prefix, got, want)
		}
	}
}

func testNames(t *testing.T, s store.Store) {
	for _, name := range []string{"", ".", "../x", "/x", "a//b", `a\b`, "a\x00"} {
		if _, err := s.Append(name, nil); err == nil || s.Write(name, nil) == nil {
			t.Errorf("the name %q is accepted", name)
		}
	}
}

func testAtomic(t *testing.T, s store.Store) {
	var writers sync.WaitGroup
	for i := range byte(4) {
		writers.Go(func() {
			for range 3 {
				failed := s.Write("file", bytes.Repeat([]byte{i}, 300_000))
				got, err := s.Read("file")
				if failed != nil || len(got) != 300_000 || bytes.Count(got, got[:1]) != len(got) {
					t.Errorf("a reader sees an incomplete file of %d bytes: %v, %v", len(got), failed, err)
				}
			}
		})
	}
	writers.Wait()
}
