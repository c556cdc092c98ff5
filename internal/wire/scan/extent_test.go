package scan

import "testing"

// Extent agrees with Skip on each valid value, and stays within any other text.
func FuzzExtent(f *testing.F) {
	for _, seed := range []string{` {"a":["]\"",{}],"b\\":1} `, `"a\\\""`, `[[`, `"\`, `12`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s := New(data)
		defer s.Free()
		kind := s.Kind()
		got, ok := s.Extent()
		if got.Start > got.End || got.End > len(data) {
			t.Fatalf("%q has the extent %v", data, got)
		}
		if Valid(data) != nil {
			return
		}
		hasExtent := kind == '{' || kind == '[' || kind == '"'
		if want := s.Skip(); ok != hasExtent || ok && got != want {
			t.Fatalf("%q: got %v, %v; want %v", data, got, ok, want)
		}
	})
}
