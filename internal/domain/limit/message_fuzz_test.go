package limit

import (
	"bytes"
	"testing"
)

// FuzzDecodeMessage checks that another gateway cannot send a negative count, and that an accepted message can be passed on.
func FuzzDecodeMessage(f *testing.F) {
	for _, e := range []entry{{N: 5, Reserved: 2, Window: 1e9, Limit: 10, Values: []uint64{1}}, {N: -1}, {Need: maxAmount + 1}} {
		data, err := (&Message{Kind: "report", From: Process{Name: "gw-1", Boot: "b"}, Size: 2, Entries: []entry{e}, Notes: []note{{"b", []byte("d")}}}).Encode()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := DecodeMessage(data)
		if err != nil {
			return
		}
		for _, e := range m.Entries {
			if min(e.N, e.Reserved, e.Need, e.Extra, e.N+e.Need+e.Extra) < 0 {
				t.Fatalf("accepted %+v", e)
			}
		}
		first, err := m.Encode()
		again, errAgain := DecodeMessage(first)
		if second, _ := again.Encode(); err != nil || errAgain != nil || !bytes.Equal(first, second) {
			t.Fatalf("%s became %s: %v, %v", first, second, err, errAgain)
		}
	})
}
