package order

import (
	"reflect"
	"testing"

	"github.com/go-json-experiment/json"
)

func encodeBusyHour(tb testing.TB) (*RecordedUsage, []byte) {
	sum := UsageSum{Name: "acme", Outcomes: []int64{100, 0, 0, 3, 0, 1, 0}, Input: 90_000, Output: 30_000, Cost: 0.7, Priced: 100, Unpriced: 2}
	for i := range sum.Priced {
		sum.Latency.Add(200 * (i + 1))
	}
	usage := &RecordedUsage{Total: sum, Truncated: true}
	for sum.Slot = range 61 {
		usage.Rows = append(usage.Rows, sum)
	}
	data, err := json.Marshal(Requests{Usage: usage})
	if err != nil {
		tb.Fatal(err)
	}
	return usage, data
}

func TestRecordedUsage_Encoding(t *testing.T) {
	want, data := encodeBusyHour(t)
	var got Requests
	if err := json.Unmarshal(data, &got); err != nil || !reflect.DeepEqual(got.Usage, want) {
		t.Errorf("%+v: %v", got.Usage, err)
	}
	for _, text := range []string{`{}`, `{"names":[""],"sums":"AAAA"}`, `{"names":[""],"sums":"AAAAAAAA/////w8="}`} {
		if json.Unmarshal([]byte(text), new(RecordedUsage)) == nil {
			t.Errorf("accepted %s", text)
		}
	}
}

func BenchmarkRecordedUsage_Decode(b *testing.B) {
	_, data := encodeBusyHour(b)
	for b.Loop() {
		if err := json.Unmarshal(data, new(Requests)); err != nil {
			b.Fatal(err)
		}
	}
}
