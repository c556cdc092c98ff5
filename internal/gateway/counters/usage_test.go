package counters

import (
	"reflect"
	"testing"
	"time"

	"andon/internal/domain/limit"
	"andon/order"
)

func TestUsage_CarriesReservationsInAFormThatOlderGatewaysIgnore(t *testing.T) {
	word := limit.Word{Gateway: "gw-1", Boot: "b", Round: 7, Parts: 1, Counts: []limit.Count{
		{Hash: limit.Hash{1}, N: 30, Window: time.Hour, Reserved: 20},
		{Hash: limit.Hash{2}, N: 5, Window: time.Hour},
	}}
	usage, err := order.OpenUsage(convertToUsage(&word).Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	if got := convertToWord(&usage); !reflect.DeepEqual(got, word) {
		t.Errorf("got %+v, want %+v", got, word)
	}
	var amounts []int64
	for _, b := range usage.Buckets {
		if b.N >= 0 { // Every release skips the others.
			amounts = append(amounts, b.N)
		}
	}
	if !reflect.DeepEqual(amounts, []int64{30, 5}) {
		t.Errorf("an older gateway reads the claims %v", amounts)
	}
}
