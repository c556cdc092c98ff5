package order

import "slices"

// rateCard holds the token rates that apply to one request, by kind.
type rateCard [tokenKinds]float64

// noRate marks a rate that is not set.
const noRate = -1

func (p *Price) readRates() (rates rateCard) {
	for kind, rate := range p.listRates() {
		rates[kind] = noRate
		if rate != nil {
			rates[kind] = *rate
		}
	}
	return rates
}

// selectRates returns the rates for a service tier and a number of input tokens, before multipliers.
func (p *Price) selectRates(tier string, input int64) rateCard {
	standard := p.readRates()
	if p.Options == nil {
		return standard
	}
	sized := standard
	long := p.findTier("", input)
	if long != nil {
		sized = long.completeRates(&standard)
	}
	named := p.findTier(tier, input)
	switch {
	case named == nil || named == long:
		return sized
	case long == nil || named.AboveTokens >= long.AboveTokens:
		return named.completeRates(&sized)
	}
	// The service tier only has rates for shorter prompts. Its surcharge carries over, and a discount does not.
	short := p.selectRates("", named.AboveTokens+1)
	shortInTier := named.completeRates(&short)
	for kind := range tokenKinds {
		if sized[kind] != noRate {
			sized[kind] *= shortInTier.measureSurcharge(&short, kind)
		}
	}
	return sized
}

// findTier returns the tier of that name with the highest threshold that the input exceeds, or nil.
func (p *Price) findTier(name string, input int64) (found *PriceTier) {
	tiers := p.listTiers()
	for i := range tiers {
		tier := &tiers[i]
		applies := tier.Name == name && (tier.AboveTokens == 0 || input > tier.AboveTokens)
		if applies && (found == nil || tier.AboveTokens > found.AboveTokens) {
			found = tier
		}
	}
	return found
}

// completeRates returns the tier's rates, and derives those that it lacks from the standard rates.
func (t *PriceTier) completeRates(standard *rateCard) rateCard {
	rates := t.Rates.readRates()
	for kind := range tokenKinds {
		if rates[kind] == noRate && standard[kind] != noRate {
			rates[kind] = standard[kind] * rates.measureSurcharge(standard, kind)
		}
	}
	return rates
}

// measureSurcharge returns the factor, at least 1, by which these rates raise the standard rate for text on the
// same side as kind: input or output.
func (r *rateCard) measureSurcharge(standard *rateCard, kind tokenKind) float64 {
	text := kind.findText()
	if standard[text] <= 0 {
		return 1
	}
	return max(1, r[text]/standard[text])
}

// findText returns textInput for a kind of input, and textOutput for a kind of output.
func (k tokenKind) findText() tokenKind {
	if k < textOutput {
		return textInput
	}
	return textOutput
}

func (r *rateCard) findHighest() float64 { return slices.Max(r[:]) }

// findRate returns the rate of a kind, or its default. It returns noRate for the kinds that cost many times more
// than text, and so have no default.
func (r *rateCard) findRate(kind tokenKind) float64 {
	if r[kind] != noRate {
		return r[kind]
	}
	switch kind {
	case audioInput, audioOutput, imageOutput, videoOutput:
		return noRate
	case cacheWrite1h: // Anthropic charges this for every model.
		return max(2*r[textInput], r[cacheWrite])
	case cachedAudio:
		if r[cachedText] == noRate {
			return r.findRate(audioInput)
		}
		return r[cachedText]
	case cachedImage:
		if r[cachedText] == noRate {
			return r.findRate(imageInput)
		}
		return r[cachedText]
	}
	return r[kind.findText()]
}
