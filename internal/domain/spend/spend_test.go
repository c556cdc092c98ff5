package spend_test

import (
	"testing"

	"andon/internal/domain/spend"
	"andon/internal/wire"
	"andon/order"
)

func newLongPrice() *order.Price {
	return &order.Price{InputPerM: 2, OutputPerM: 10, Options: &order.PriceOptions{Tiers: []order.PriceTier{
		{AboveTokens: 200_000, Rates: order.Price{InputPerM: 4, OutputPerM: 20}},
		{Name: order.TierBatch, Rates: order.Price{InputPerM: 1, OutputPerM: 5}},
	}}}
}

func TestTariff_ASumOfShortPromptsIsNoLongPrompt(t *testing.T) {
	tariff := spend.Tariff{Price: newLongPrice()}
	if got := tariff.CountBatch(1_000_000, 0, 1000); got != 1_000_000 {
		t.Errorf("a batch of short prompts costs %d", got)
	}
	if got := tariff.CountBatch(1_000_000, 0, 300_000); got != 4_000_000 {
		t.Errorf("a batch with a long prompt costs %d", got)
	}
	compacted := wire.Usage{Input: 300_000, Steps: &[]wire.Step{{Input: 180_000}, {Input: 120_000}}}
	if got := tariff.Count(compacted, 0); got != 600_000 {
		t.Errorf("two short steps cost %d", got)
	}
}

func TestTariff_AffordableOutputUsesTheRatesOfTheRequest(t *testing.T) {
	price := newLongPrice()
	price.AudioOutputPerM = new(80.0)
	for _, c := range []struct {
		asked               *order.Breakdown
		amount, input, want int64
	}{
		{nil, 1200, 100, 100},
		{nil, 1_202_000, 300_000, 100},
		{&order.Breakdown{AudioOutput: 1}, 8200, 100, 100},
	} {
		if got := (spend.Tariff{Price: price, Asked: c.asked}).AffordableOutput(c.amount, c.input); got != c.want {
			t.Errorf("%+v buys %d tokens", c, got)
		}
	}
}
