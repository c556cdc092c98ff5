package spend

import (
	"cmp"

	"andon/internal/wire"
	"andon/order"
)

// tokensPerImage estimates an image whose tokens are not reported: a square one of high quality at OpenAI.
const tokensPerImage = 4160

// measure returns what the provider charges for. What the response leaves open is taken from the request.
func (t Tariff) measure(u *wire.Usage, estimatedInput int64) order.Consumption {
	used := order.Consumption{Input: cmp.Or(u.Input, estimatedInput), Output: u.Output, Cached: u.Cached, CacheWrite: u.CacheWrite, Breakdown: u.Breakdown}
	if t.isSearch() {
		return order.Consumption{Input: u.Input, Output: u.Output, Searches: t.Asked.Searches}
	}
	if t.Basis == Requests {
		t.measureMedia(&used, u.Input > 0)
	}
	if t.Asked == nil {
		return used
	}
	if used.Tier == "" && order.IsPremiumTier(t.Asked.Tier) { // Only the response can confirm a discount.
		used.Tier = t.Asked.Tier
	}
	used.Region = cmp.Or(used.Region, t.Asked.Region)
	if u.Input == 0 && estimatedInput > 0 && t.Basis == Tokens {
		t.assumeOptions(&used)
	}
	return used
}

// isSearch reports whether the request is only a web search, which costs the fee that its model has for one.
func (t Tariff) isSearch() bool {
	return t.Basis == Requests && t.Asked != nil && t.Asked.Searches > 0 && !t.Price.OnlyPerRequest
}

// measureMedia completes the usage of a route that may report no tokens.
func (t Tariff) measureMedia(used *order.Consumption, hasTokens bool) {
	price := t.Price
	used.MediaRoute = true
	used.Images = t.countImages()
	hasPiecePrice := price.PerRequest != nil || price.PerImage != nil && used.Images > 0
	used.Tokenless = hasPiecePrice && (!hasTokens || price.OnlyPerRequest)
	if used.Images == 0 {
		return
	}
	if !hasTokens {
		used.Output = wire.Product(used.Images, tokensPerImage)
	}
	used.ImageOutput = cmp.Or(used.ImageOutput, used.Output)
}

// countImages returns how many images the request asks for.
func (t Tariff) countImages() int64 {
	if t.Asked == nil {
		return 0
	}
	return t.Asked.Images
}

// assumeOptions makes an estimate use everything that the request asks for: each tool once, and its medium for
// all tokens.
func (t Tariff) assumeOptions(used *order.Consumption) {
	asked := t.Asked
	if asked.AudioInput > 0 {
		used.AudioInput = used.Input
	}
	switch {
	case asked.ImageOutput > 0 && t.Price.ImageOutputPerM == nil && t.Price.VideoOutputPerM != nil:
		used.VideoOutput = used.Output // Requests for images and for video have the same feature.
	case asked.ImageOutput > 0:
		used.Output = wire.Sum(used.Output, wire.Product(used.Images, tokensPerImage)) // the delivered images
		used.ImageOutput = used.Output
	case asked.AudioOutput > 0:
		used.AudioOutput = used.Output
	}
	AssumeToolCalls(&used.Breakdown, asked)
}

// AssumeToolCalls counts at least one call of each tool that a request asks for.
func AssumeToolCalls(used, asked *order.Breakdown) {
	used.Images = max(used.Images, asked.Images)
	used.Searches = max(used.Searches, asked.Searches)
	used.MapsSearches = max(used.MapsSearches, asked.MapsSearches)
	used.FileSearches = max(used.FileSearches, asked.FileSearches)
	used.Containers = max(used.Containers, asked.Containers)
}

// FindUnpricedOptions returns the options of the request that have no price. A spend limit refuses such a request.
func (t Tariff) FindUnpricedOptions() []order.UnpricedOption {
	if t.Asked == nil || t.Price == nil || t.Basis == Nothing {
		return nil
	}
	return t.Price.FindUnpriced(t.measure(&wire.Usage{Output: 1}, 1))
}

// FindAssumedRates returns the parts of the reported usage that Cost charges at an assumed rate.
func (t Tariff) FindAssumedRates(u *wire.Usage) []order.UnpricedOption {
	if t.Price == nil || t.Basis == Nothing || u.Input == 0 || t.Asked == nil && u.Steps == nil && isPlain(u.Breakdown) {
		return nil
	}
	assumed := t.Price.FindUnpriced(t.measure(u, 0))
	if u.Steps == nil {
		return assumed
	}
	for _, step := range *u.Steps {
		if t.findPrice(step.Model) == nil {
			return append(assumed, NameSecondModel(step.Model))
		}
	}
	return assumed
}

// NameSecondModel describes a second model that has no price.
func NameSecondModel(model string) order.UnpricedOption {
	return order.UnpricedOption{Name: "the second model " + model, Setting: "price"}
}

// isPlain reports whether a breakdown has only what most responses have, all of which has a default rate.
func isPlain(b order.Breakdown) bool {
	isStandard := !order.IsPremiumTier(b.Tier) && (b.Region == "" || b.Region == order.RegionGlobal)
	return isStandard && b == order.Breakdown{Tier: b.Tier, Region: b.Region, Reasoning: b.Reasoning, CacheWrite1h: b.CacheWrite1h}
}
