package loops

import (
	"hash/maphash"
	"testing"
)

func TestHashCall(t *testing.T) {
	seed := maphash.MakeSeed()
	for _, test := range []struct {
		a, b   string
		isSame bool
	}{
		{`{"a":1,"b":{"x":1,"y":2}}`, `{ "b": {"y": 2, "x": 1}, "a": 1 }`, true},
		{`{"command":"make","description":"Build"}`, `{"command":"make","description":"Build again"}`, true},
		{`{"query":"SELECT 1","call_id":"1"}`, `{"query":"SELECT 1","call_id":"2"}`, true},
		{`{"path":"a","explanation":"first"}`, `{"path":"a","explanation":"second"}`, true},
		{`not JSON`, `not JSON`, true},
		{`{"command":"make"}`, `{"command":"make test"}`, false},
		{`{"a":1,"b":2}`, `{"a":2,"b":1}`, false},
		{`{"project":"shop","description":"One bug"}`, `{"project":"shop","description":"Another bug"}`, false},
		{`{"call_id":"1"}`, `{"call_id":"2"}`, false},
		{`{"explanation":"one"}`, `{"explanation":"two"}`, false},
		{`{"command":"make","x":"cut`, `{"command":"make","x":"short`, false},
	} {
		if isSame := HashCall(seed, "tool", []byte(test.a)) == HashCall(seed, "tool", []byte(test.b)); isSame != test.isSame {
			t.Errorf("%s and %s: got %v, want %v", test.a, test.b, isSame, test.isSame)
		}
	}
	if HashCall(seed, "read", nil) == HashCall(seed, "write", nil) {
		t.Error("calls of two tools have the same hash")
	}
	if HashCall(seed, "read", nil) == HashCall(maphash.MakeSeed(), "read", nil) {
		t.Error("the hash does not depend on its key")
	}
}

func FuzzHashCall(f *testing.F) {
	f.Add([]byte(`{"command":"make","b":[{"y":1}]}`))
	seed := maphash.MakeSeed()
	f.Fuzz(func(t *testing.T, arguments []byte) {
		before := string(arguments)
		HashCall(seed, "tool", arguments)
		if string(arguments) != before {
			t.Errorf("the arguments %q have become %q", before, arguments)
		}
	})
}
