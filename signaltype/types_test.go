package signaltype

import (
	"math"
	"testing"
)

func TestNearest(t *testing.T) {
	for name, want := range map[string]string{"filter.match": FilterMatched, "Provider.Refused": ProviderRefused, "billing.spkie": "billing.spike", "weather": ""} {
		if got := Nearest(name, "billing.spike"); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

func TestEachTypeIsDescribedOnce(t *testing.T) {
	for _, k := range All() {
		if found, _ := Find(k.Name); found.Says != k.Says || k.Says == "" || k.Sender == "" || k.From == "" {
			t.Errorf("%+v", k)
		}
	}
}

func TestAmountsDoNotOverflow(t *testing.T) {
	for x, want := range map[float64]int64{0.1: 100_000, 0.0000004: 0, -1: 0, 1e13: math.MaxInt64, math.Inf(1): math.MaxInt64} {
		if got := Millionths(x); got != want {
			t.Errorf("Millionths(%v) = %d, want %d", x, got, want)
		}
	}
	if Millionths(math.NaN()) != 0 || Sum(math.MaxInt64-1, 5) != math.MaxInt64 || Sum(2, 3) != 5 {
		t.Error("NaN or a sum is wrong")
	}
}
