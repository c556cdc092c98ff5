package order

import (
	"cmp"
	"slices"
)

// UnpricedOption is something that a request can use, and for which a Price has no rate.
type UnpricedOption struct {
	Name    string `json:"name"`    // such as "web search"
	Setting string `json:"setting"` // the setting under a model's price that would cover it
}

// Usage without a rate is charged at the highest list price of OpenAI, Anthropic and Google for its kind.
const (
	assumedAudioInputPerM  = 40
	assumedAudioOutputPerM = 80
	assumedImageOutputPerM = 120
	assumedPerImage        = 0.25
	assumedPerToolCall     = 0.035
	assumedRegionFactor    = 1.1
	assumedTierFactor      = 2.5 // That of the priority tier, which an account can make its default.
)

// assumedRates has an entry for each kind for which rateCard.findRate can return noRate.
var assumedRates = [tokenKinds]struct {
	perM   float64
	option UnpricedOption
}{
	audioInput:  {assumedAudioInputPerM, UnpricedOption{"audio input", "audio_input_per_m"}},
	cachedAudio: {assumedAudioInputPerM, UnpricedOption{"audio input", "audio_input_per_m"}},
	audioOutput: {assumedAudioOutputPerM, UnpricedOption{"audio output", "audio_output_per_m"}},
	imageOutput: {assumedImageOutputPerM, UnpricedOption{"image output", "image_output_per_m"}},
	videoOutput: {assumedImageOutputPerM, UnpricedOption{"video output", "video_output_per_m"}},
}

// Charge returns the cost of a request in US dollars, and whether it can be priced. p may be nil.
// Spend limits, session clamps, signals and the request history all use it.
//
// A part of the usage that has no rate is charged at a high assumed rate. FindUnpriced names such parts.
func (p *Price) Charge(u Consumption) (dollars float64, priced bool) {
	b := bill{price: p}
	priced = b.addRequest(&u)
	return b.dollars, priced
}

// FindUnpriced returns the parts of the usage for which Charge has to assume a rate. p may be nil.
func (p *Price) FindUnpriced(u Consumption) []UnpricedOption {
	b := bill{price: p, listsUnpriced: true}
	b.addRequest(&u)
	return b.unpriced
}

// ListUnpricedOptions returns the common options of a request for which the price has no rate. p may be nil.
func (p *Price) ListUnpricedOptions() []UnpricedOption {
	const tokens = 10 // They leave room for each kind.
	options := Breakdown{Tier: TierFast, Region: "us", AudioInput: 1, AudioOutput: 1, ImageOutput: 1,
		Searches: 1, FileSearches: 1, Containers: 1}
	unpriced := p.FindUnpriced(Consumption{Input: tokens, Output: tokens, Breakdown: options})
	for i, option := range unpriced {
		if option.Setting == "tiers" {
			unpriced[i].Name = "priority or fast mode"
		}
	}
	return unpriced
}

// minPlausiblePerM is far below the price of any model, and far above the price of one of its tokens.
const minPlausiblePerM = 0.001

// LooksPerToken reports whether a token rate is so small that it is probably the price of one token, and not of a
// million. p may be nil.
func (p *Price) LooksPerToken() bool {
	if p == nil {
		return false
	}
	for kind, rate := range p.listRates() {
		limit := minPlausiblePerM
		if tokenKind(kind) == cachedText {
			limit /= 10
		}
		if isPositive(rate) && *rate < limit {
			return true
		}
	}
	return slices.ContainsFunc(p.listTiers(), func(tier PriceTier) bool { return tier.Rates.LooksPerToken() })
}

// bill adds up the cost of one request.
type bill struct {
	price         *Price
	dollars       float64
	listsUnpriced bool
	unpriced      []UnpricedOption
}

func (b *bill) noteUnpriced(option UnpricedOption) {
	if b.listsUnpriced && !slices.Contains(b.unpriced, option) {
		b.unpriced = append(b.unpriced, option)
	}
}

// addRequest adds all costs of a request, and reports whether it can be priced.
func (b *bill) addRequest(u *Consumption) bool {
	p := b.price
	switch {
	case p == nil:
		return false
	case p.IsFree():
		return true
	case u.Tokenless && u.Images > 0 && p.PerImage != nil:
		b.dollars = *p.PerImage * float64(u.Images)
		return true
	case u.Tokenless && p.PerRequest != nil:
		b.dollars = *p.PerRequest * float64(max(u.Images, 1))
		return true
	case u.Tokenless || p.OnlyPerRequest:
		return false
	}
	tokens := u.splitTokens()
	if b.addImages(u) {
		tokens[imageOutput] = 0
	}
	b.addTokens(u, &tokens)
	b.addTools(u)
	return true
}

// addImages adds the generated images if they are charged by the piece, and reports whether they are.
func (b *bill) addImages(u *Consumption) bool {
	p := b.price
	if u.Images == 0 {
		return false
	}
	hasImageTokens := u.ImageOutput > 0 || u.MediaRoute && u.Output > 0
	if hasImageTokens && (p.ImageOutputPerM != nil || p.PerImage == nil) {
		return false
	}
	b.addFee(u.Images, p.PerImage, assumedPerImage, UnpricedOption{"image generation", "per_image"})
	return true
}

func (b *bill) addTokens(u *Consumption, tokens *[tokenKinds]int64) {
	tier, factor := b.resolveTier(u)
	factor *= b.findRegionFactor(u.Region)
	rates := b.price.selectRates(tier, u.measurePrompt())
	var millionths float64
	for kind := range tokenKinds {
		if tokens[kind] == 0 {
			continue
		}
		rate := rates.findRate(kind)
		if rate == noRate {
			rate = rates[kind.findText()]
			if !u.MediaRoute {
				rate = max(rate, assumedRates[kind].perM)
				b.noteUnpriced(assumedRates[kind].option)
			}
		}
		millionths += float64(tokens[kind]) * rate
	}
	b.dollars += millionths * factor / 1e6
}

// resolveTier returns the name of the tier whose rates apply, and the factor on these rates.
func (b *bill) resolveTier(u *Consumption) (tier string, factor float64) {
	if u.Tier == "" || u.Tier == TierStandard {
		return "", 1
	}
	factor, found := b.price.findTierFactor(u.Tier, u.measurePrompt())
	if found {
		return u.Tier, factor
	}
	if !IsPremiumTier(u.Tier) {
		return "", 1
	}
	if u.Tier == TierFast {
		factor, found = b.price.findTierFactor(TierPriority, u.measurePrompt())
		if found {
			return TierPriority, factor
		}
	}
	if b.listsUnpriced {
		b.noteUnpriced(UnpricedOption{"the service tier " + u.Tier, "tiers"})
	}
	return "", max(assumedTierFactor, b.price.findHighestSurcharge())
}

// findTierFactor returns the multiplier of a service tier, and whether the tier has a multiplier or rates.
func (p *Price) findTierFactor(tier string, input int64) (factor float64, found bool) {
	factor, found = p.findMultiplier(tier)
	if found {
		return factor, true
	}
	return 1, p.findTier(tier, input) != nil
}

// findHighestSurcharge returns the largest factor by which a tier or a multiplier raises the standard rates.
func (p *Price) findHighestSurcharge() float64 {
	highest := 1.0
	if p.Options == nil {
		return highest
	}
	for _, tier := range p.Options.Tiers {
		standard := p.selectRates("", tier.AboveTokens+1)
		rates := tier.Rates.readRates()
		highest = max(highest, rates.measureSurcharge(&standard, textInput), rates.measureSurcharge(&standard, textOutput))
	}
	for _, factor := range p.Options.Multipliers {
		highest = max(highest, factor)
	}
	return highest
}

func (b *bill) findRegionFactor(region string) float64 {
	if region == "" || region == RegionGlobal {
		return 1
	}
	factor, found := b.price.findMultiplier(region)
	if found {
		return factor
	}
	if b.listsUnpriced {
		b.noteUnpriced(UnpricedOption{"the region " + region, "multipliers"})
	}
	return assumedRegionFactor
}

func (b *bill) addTools(u *Consumption) {
	p := b.price
	searches := u.Searches
	if p.PerGroundedPrompt != nil {
		searches = min(searches, 1)
	}
	b.addFee(searches, cmp.Or(p.PerGroundedPrompt, p.PerSearch), assumedPerToolCall, UnpricedOption{"web search", "per_search"})
	b.addFee(u.MapsSearches, p.PerMapsSearch, assumedPerToolCall, UnpricedOption{"Maps search", "per_maps_search"})
	b.addFee(u.FileSearches, p.PerFileSearch, assumedPerToolCall, UnpricedOption{"file search", "per_file_search"})
	b.addFee(u.Containers, p.PerContainer, assumedPerToolCall, UnpricedOption{"code interpreter", "per_container"})
	b.addFee(u.ToolCalls, p.PerToolCall, assumedPerToolCall, UnpricedOption{"other tools that the provider runs", "per_tool_call"})
}

// addFee adds count times the fee. If the fee is nil, it uses the assumed one.
func (b *bill) addFee(count int64, fee *float64, assumed float64, option UnpricedOption) {
	if count <= 0 {
		return
	}
	if fee == nil {
		b.noteUnpriced(option)
		fee = &assumed
	}
	b.dollars += float64(count) * *fee
}
