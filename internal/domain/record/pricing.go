package record

import (
	"cmp"
	"encoding/binary"

	"andon/correction"
	"andon/internal/domain/spend"
	"andon/internal/wire"
)

// Pricing is what the cost of a Row depends on besides its tokens. It has no prices, because those can change.
// Rows with the same Tariff and Terms can be priced together, if no size of ListPriceSteps lies between their inputs.
type Pricing struct {
	Tariff string // packed: the model and the basis; "": no model worked on the request
	Terms  string // packed: the options, and also the tokens if the cost is not proportional to them

	ReasoningOutput, CacheWrite1h uint32 // tokens that Terms leaves out
}

// findPricing returns the pricing of a call.
func (f found) findPricing(p *profile) (pricing Pricing) {
	if !f.x.billable(p) {
		return pricing
	}
	pricing.Tariff = packTariff(p)
	used, asked := f.s.readUsage(f.x)
	var terms []byte
	if spend.IsProportional(p.basis, &used) {
		pricing.ReasoningOutput = small(used.Reasoning)
		pricing.CacheWrite1h = small(used.CacheWrite1h)
		used = wire.Usage{Tier: used.Tier, Region: used.Region}
		terms = append(terms, termsProportional)
	} else {
		if used.Input == 0 {
			terms = binary.AppendUvarint(append(terms, termsEstimated), uint64(f.x.in))
		} else {
			terms = append(terms, termsExact)
		}
		for _, tokens := range [...]int64{used.Input, used.Output, used.Cached, used.CacheWrite} {
			terms = binary.AppendUvarint(terms, uint64(tokens))
		}
	}
	billing := NewBilling(&used, asked)
	pricing.Terms = string(append(terms, billing.bytes()...))
	return pricing
}

// The first byte of Pricing.Terms. A Billing comes last.
const (
	termsProportional = iota
	termsExact        // Four counts of tokens follow.
	termsEstimated    // The estimated input comes before those four.
)

// packTariff returns the parts of a profile that tariffOf reads.
func packTariff(p *profile) string {
	var cut bool
	var room [96]byte
	model, derivative, version := p.findPricedModel()
	packed := appendText(room[:0], model, &cut)
	packed = appendText(packed, derivative, &cut)
	packed = appendText(packed, version, &cut)
	return string(append(packed, byte(p.basis), flag(p.req.Features&correction.ImageOutput != 0)))
}

// findTariff returns the current prices for a result of packTariff.
func (s *RowSearch) findTariff(packed string) spend.Tariff {
	tariff, isKnown := s.tariffs[packed]
	if isKnown {
		return tariff
	}
	r := billingReader{[]byte(packed)}
	p := &profile{name: r.readText()}
	p.req.Derivative = r.readText()
	p.req.Version = r.readText()
	p.basis = spend.Basis(r.readCount())
	if r.readCount() != 0 {
		p.req.Features = correction.ImageOutput
	}
	if len(s.tariffs) >= maxReadProfiles {
		clear(s.tariffs)
	}
	tariff = s.w.recorder.tariffOf(p)
	s.tariffs[packed] = tariff
	return tariff
}

// ListPriceSteps returns the numbers of input tokens from which a Pricing.Tariff has other rates.
func (s *RowSearch) ListPriceSteps(tariff string) []int64 { return s.findTariff(tariff).ListSteps() }

// PriceGroup adds up rows that can be priced together.
type PriceGroup struct {
	Tariff, Terms string // as in Pricing
	Requests      int64
	LongestInput  int64

	Input, Output, Cached, CacheWrite, ReasoningOutput, CacheWrite1h int64
}

// Charge returns what a group has used and cost, which is the sum of the costs with which its requests are listed.
func (s *RowSearch) Charge(g *PriceGroup) spend.Charge {
	if g.Tariff == "" {
		return spend.Charge{}
	}
	tariff := s.findTariff(g.Tariff)
	terms := billingReader{[]byte(g.Terms)}
	if kind := terms.readCount(); kind != termsProportional {
		var estimatedInput int64
		if kind == termsEstimated {
			estimatedInput = terms.readCount()
		}
		used := wire.Usage{Input: terms.readCount(), Output: terms.readCount(), Cached: terms.readCount(), CacheWrite: terms.readCount()}
		tariff.Asked = cmp.Or(terms.readBilling(&used), tariff.Asked)
		return tariff.Charge(used, estimatedInput).Times(g.Requests)
	}
	used := wire.Usage{Input: g.Input, Output: g.Output, Cached: g.Cached, CacheWrite: g.CacheWrite}
	tariff.Asked = terms.readBilling(&used)
	used.Reasoning = g.ReasoningOutput
	used.CacheWrite1h = g.CacheWrite1h
	charge := spend.Charge{Input: g.Input, Output: g.Output, Cached: g.Cached, IsBilled: true}
	charge.Dollars, charge.IsPriced = tariff.CostOfSum(used, g.LongestInput)
	return charge
}
