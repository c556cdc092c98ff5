package counts

import (
	"bytes"
	"encoding/base64"
	"reflect"
	"slices"
	"testing"
)

// Accepted records are within their limits, and are encoded without loss.
func FuzzRecords(f *testing.F) {
	distinct := count(2, 1)
	distinct.Values = []Value{{Hash: 7, Until: 1000}}
	text, _ := Records{count(1, 5), distinct}.MarshalText()
	seed, _ := base64.StdEncoding.AppendDecode(nil, text)
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		var read, again Records
		if read.UnmarshalText(base64.StdEncoding.AppendEncode(nil, data)) != nil {
			return
		}
		for _, r := range read {
			if r.Window < MinWindow || r.Window > MaxWindow || r.Total() < 0 {
				t.Fatalf("accepted %+v", r)
			}
		}
		text, _ := read.MarshalText()
		if err := again.UnmarshalText(text); err != nil || !reflect.DeepEqual(again, read) {
			t.Fatalf("%+v became %+v: %v", read, again, err)
		}
	})
}

// What was read of a stored book survives the next restart, and an unreadable line is reported.
func FuzzDecodeBook(f *testing.F) {
	seed := NewBook()
	save(seed, "gw-1", start, count(1, 5), count(2, 3))
	f.Add(seed.TakeChanges(true).Encode())
	f.Add([]byte(`{"holder":"gw-1","status":{},"records":"AAAA"}` + "\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		b := DecodeBook(data, start)
		restarted := DecodeBook(b.TakeChanges(true).Encode(), start)
		if got, want := loadTotal(restarted, start), loadTotal(b, start); got != want {
			t.Fatalf("the total was %d, and is %d after a restart", want, got)
		}
		damaged := DecodeBook(bytes.Join([][]byte{[]byte("damage"), data}, []byte("\n")), start)
		if !slices.Contains(listCauses(damaged), CauseDamaged) {
			t.Fatal("the damage is not reported")
		}
	})
}
