package ledger

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestEntry_Limits(t *testing.T) {
	t.Parallel()
	inYear := func(year int) time.Time { return time.Date(year, 2, 1, 0, 0, 0, 0, time.UTC) }
	commitments := func(count int) map[string][]byte {
		all := map[string][]byte{}
		for n := range count {
			all[fmt.Sprintf("%064x", n)] = nil
		}
		return all
	}
	for name, c := range map[string]struct {
		change func(*Entry)
		want   error
	}{
		"the longest type":      {func(e *Entry) { e.Type = strings.Repeat("t", MaxType) }, nil},
		"the longest actor":     {func(e *Entry) { e.Actor = strings.Repeat("a", MaxActor) }, nil},
		"an invalid type":       {func(e *Entry) { e.Type = "\xff" }, ErrInvalid},
		"an invalid actor":      {func(e *Entry) { e.Actor = "\xff" }, ErrInvalid},
		"the year 0":            {func(e *Entry) { e.At = inYear(0) }, ErrInvalid},
		"the first year":        {func(e *Entry) { e.At = inYear(1) }, nil},
		"the last year":         {func(e *Entry) { e.At = inYear(9999) }, nil},
		"a later year":          {func(e *Entry) { e.At = inYear(10000) }, ErrInvalid},
		"the most values":       {func(e *Entry) { e.Personal = commitments(MaxPersonals) }, nil},
		"more values":           {func(e *Entry) { e.Personal = commitments(MaxPersonals + 1) }, ErrTooLarge},
		"an invalid commitment": {func(e *Entry) { e.Personal = map[string][]byte{"00": nil} }, ErrInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			e := made(1)
			c.change(&e)
			ExpectErrorIs(t, errorOf(e.Encode()), c.want)
		})
	}
}

func TestEntry_StoresOnlyLargeBodiesSeparately(t *testing.T) {
	t.Parallel()
	for size, wantApart := range map[int]bool{MaxLeaf: false, MaxLeaf + 1: true} {
		e := made(0)
		e.Body = []byte(`""`)
		empty, err := e.Encode()
		mustSucceed(t, err)
		e.Body = strconv.AppendQuote(nil, strings.Repeat("b", size-len(empty)))
		_, apart, err := e.Leaf()
		if err != nil || (apart != nil) != wantApart {
			t.Errorf("of an entry of %d bytes, %d are stored separately: %v", size, len(apart), err)
		}

		inline, err := e.Encode()
		mustSucceed(t, err)
		if err := new(scan).inspect(0, inline); (err != nil) != wantApart {
			t.Errorf("verification of a leaf of %d bytes: %v", size, err)
		}
	}
}

func TestTally_CountsOnlyErasuresOfEarlierValues(t *testing.T) {
	t.Parallel()
	name, _ := Commit(nil)
	naming := func(seq uint64) Entry { return Entry{Seq: seq, Personal: map[string][]byte{name: nil}} }
	list := `{"commitments":["` + name + `"]`
	erasing := Entry{Seq: 1, Type: TypeErased, Body: []byte(list + "}")}
	both := erasing
	both.Personal = naming(1).Personal
	for name, c := range map[string]struct {
		entries []Entry
		erased  int
	}{
		"an erasure":                 {[]Entry{naming(0), erasing}, 1},
		"an entry that is read anew": {[]Entry{naming(0), naming(0), erasing}, 1},
		"an unknown value":           {[]Entry{erasing}, 0},
		"a value of the same entry":  {[]Entry{both}, 0},
		"another type of entry":      {[]Entry{naming(0), {Seq: 1, Type: "test.made", Body: erasing.Body}}, 0},
		"a malformed erasure":        {[]Entry{naming(0), {Seq: 1, Type: TypeErased, Body: []byte(list + `,"reason":1}`)}}, 0},
	} {
		values := newTally()
		for _, e := range c.entries {
			mustSucceed(t, values.take(&e))
		}
		if len(values.erased) != c.erased {
			t.Errorf("%s: %d values count as erased", name, len(values.erased))
		}
	}

	values := newTally()
	mustSucceed(t, values.take(new(naming(0))))
	ExpectFault(t, values.take(new(naming(1))), FaultPersonal, 1)
}

func TestParse_RefusesMalformedHashes(t *testing.T) {
	t.Parallel()
	const start, end = `{"actor":"","at":"2026-11-23T14:00:00Z",`, `,"seq":0,"type":"t"}`
	for hash, valid := range map[string]bool{
		strings.Repeat("a", 64): true,
		strings.Repeat("a", 62): false,
		strings.Repeat("a", 66): false,
		strings.Repeat("A", 64): false,
		strings.Repeat("x", 64): false,
	} {
		for _, middle := range []string{`"body_sha256":"` + hash + `","body_size":1`, `"body":1,"personal":["` + hash + `"]`} {
			if _, _, err := parse([]byte(start + middle + end)); (err == nil) != valid {
				t.Errorf("%s: %v", middle, err)
			}
		}
	}
}

func TestFault_NamesTheEntryIfThereIsOne(t *testing.T) {
	t.Parallel()
	ExpectError(t, fault(FaultAltered, 0, "detail"), "entry 0 failed")
	ExpectError(t, fault(FaultAltered, -1, "detail"), "the audit log failed")
}
