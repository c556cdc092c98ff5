package correction

import (
	"math/big"
	"testing"
)

// FuzzSpendAmount checks that an accepted spend limit allows exactly the dollars that the operator wrote.
func FuzzSpendAmount(f *testing.F) {
	for _, amount := range []string{"50", "0.25", "0.000001", "999999999.999999", "0", "1e3", "-1", "0.0000001", "1."} {
		f.Add(amount)
	}
	f.Fuzz(func(t *testing.T, amount string) {
		p := Params{Metric: MetricSpend, Amount: amount}
		if p.checkMaximum() != nil {
			return
		}
		if want, ok := new(big.Rat).SetString(amount); !ok || want.Sign() <= 0 || want.Cmp(big.NewRat(p.Maximum(), 1e6)) != 0 {
			t.Fatalf("%q allows %d millionths of a dollar", amount, p.Maximum())
		}
	})
}
