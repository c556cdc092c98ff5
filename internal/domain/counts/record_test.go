package counts

import (
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func checkEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func TestRecord_ShiftDropsWhatHasExpired(t *testing.T) {
	t.Parallel()
	r := Record{
		Window: time.Minute,
		Parts:  []Part{{1, 100}, {2, 101}, {0, 200}, {3, 900_000}},
		Values: []Value{{7, 100}, {8, 101}},
	}
	want := Record{Window: time.Minute, Parts: []Part{{2, 1}, {3, 120_000}}, Values: []Value{{8, 1}}}
	checkEqual(t, "record", r.shift(100, -100), want)
}

func TestRecord_AddJoinsPartsAndValues(t *testing.T) {
	t.Parallel()
	const window = 63 * time.Second
	first := Record{Window: window, Parts: []Part{{1, 1000}, {2, 2000}}, Values: []Value{{7, 10}, {8, 30}}}
	second := Record{Window: window, Parts: []Part{{4, 1999}}, Values: []Value{{7, 20}}}
	want := Record{Window: window, Parts: []Part{{5, 1999}, {2, 2000}}, Values: []Value{{7, 20}, {8, 30}}}
	checkEqual(t, "sum", first.add(second), want)
}

func TestRecords_Batches(t *testing.T) {
	t.Parallel()
	weigh := func(weight int) Record { return Record{Values: make([]Value, weight-Record{}.weight())} }
	for name, tc := range map[string]struct {
		all  Records
		want []int
	}{
		"nothing":              {nil, []int{0}},
		"a full batch":         {Records{weigh(batchWeight - 10), weigh(10)}, []int{2}},
		"slightly more":        {Records{weigh(batchWeight - 10), weigh(11)}, []int{1, 1}},
		"one oversized record": {Records{weigh(batchWeight + 1)}, []int{1}},
	} {
		var sizes []int
		for _, batch := range tc.all.Batches() {
			sizes = append(sizes, len(batch))
		}
		checkEqual(t, name, sizes, tc.want)
	}
}

func TestRecords_UnmarshalText(t *testing.T) {
	t.Parallel()
	encode := func(r Record) []byte {
		text, _ := Records{r}.MarshalText()
		return text
	}
	largest := Record{Rule: strings.Repeat("c", 2*maxName), Window: MaxWindow, Parts: make([]Part, maxParts)}
	for _, r := range []Record{largest, {Window: MinWindow, Values: []Value{{7, 1}}}} {
		var got Records
		if err := got.UnmarshalText(encode(r)); err != nil {
			t.Error(err)
		}
		checkEqual(t, "decoded records", got, Records{r})
	}

	data, _ := base64.StdEncoding.AppendDecode(nil, encode(count(1, 5)))
	for name, text := range map[string][]byte{
		"not base64":       []byte("!!!!"),
		"window too short": encode(Record{Window: MinWindow - 1}),
		"window too long":  encode(Record{Window: MaxWindow + 1}),
		"too many parts":   encode(Record{Window: time.Hour, Parts: make([]Part, maxParts+1)}),
		"rule too long":    encode(Record{Window: time.Hour, Rule: largest.Rule + "c"}),
		"cut in a hash":    base64.StdEncoding.AppendEncode(nil, data[:5]),
		"cut in a number":  base64.StdEncoding.AppendEncode(nil, slices.Clip(data[:len(data)-1])),
	} {
		if err := new(Records).UnmarshalText(text); !errors.Is(err, errRecords) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
