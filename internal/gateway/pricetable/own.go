package pricetable

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"andon/internal/lib/slicesx"
	"andon/order"
)

// ReplacesEntry reports whether a model's own price is complete, because it has input and output rates or a price
// per request. Any other own price adds to the model's entry. own may be nil.
func ReplacesEntry(own *order.Price) bool {
	return own != nil && (!own.OnlyPerRequest || own.PerRequest != nil)
}

// Combine returns the price of a model that has an own price and an entry in the table. Each of the three may be nil.
// It allocates only if the own price adds to the entry.
func Combine(own, entry *order.Price) *order.Price {
	switch {
	case own == nil:
		return entry
	case ReplacesEntry(own):
		return own
	case entry != nil:
		return addRates(own, entry)
	case own.PerImage != nil: // It is enough for image routes.
		return own
	}
	return nil
}

// addRates returns a copy of the entry in which each rate of the own price wins.
func addRates(own, entry *order.Price) *order.Price {
	p := *entry
	p.CachedPerM = cmp.Or(own.CachedPerM, p.CachedPerM)
	p.CacheWritePerM = cmp.Or(own.CacheWritePerM, p.CacheWritePerM)
	p.CacheWrite1hPerM = cmp.Or(own.CacheWrite1hPerM, p.CacheWrite1hPerM)
	p.ReasoningPerM = cmp.Or(own.ReasoningPerM, p.ReasoningPerM)
	p.AudioInputPerM = cmp.Or(own.AudioInputPerM, p.AudioInputPerM)
	p.AudioOutputPerM = cmp.Or(own.AudioOutputPerM, p.AudioOutputPerM)
	p.CachedAudioPerM = cmp.Or(own.CachedAudioPerM, p.CachedAudioPerM)
	p.ImageInputPerM = cmp.Or(own.ImageInputPerM, p.ImageInputPerM)
	p.ImageOutputPerM = cmp.Or(own.ImageOutputPerM, p.ImageOutputPerM)
	p.CachedImagePerM = cmp.Or(own.CachedImagePerM, p.CachedImagePerM)
	p.VideoInputPerM = cmp.Or(own.VideoInputPerM, p.VideoInputPerM)
	p.VideoOutputPerM = cmp.Or(own.VideoOutputPerM, p.VideoOutputPerM)
	p.PerImage = cmp.Or(own.PerImage, p.PerImage)
	p.PerMapsSearch = cmp.Or(own.PerMapsSearch, p.PerMapsSearch)
	p.PerFileSearch = cmp.Or(own.PerFileSearch, p.PerFileSearch)
	p.PerContainer = cmp.Or(own.PerContainer, p.PerContainer)
	p.PerToolCall = cmp.Or(own.PerToolCall, p.PerToolCall)
	if hasSearchFee(own) { // The entry's fee per prompt would hide an own fee per search.
		p.PerSearch = own.PerSearch
		p.PerGroundedPrompt = own.PerGroundedPrompt
	}
	p.Options = cmp.Or(own.Options, entry.Options)
	if own.Options != nil && entry.Options != nil {
		p.Options = addOptions(own.Options, entry.Options)
	}
	return &p
}

// addOptions takes all prices of a service tier from one side, because a multiplier also applies to the tier's rates.
func addOptions(own, entry *order.PriceOptions) *order.PriceOptions {
	options := &order.PriceOptions{Tiers: slices.Clone(own.Tiers), Multipliers: maps.Clone(own.Multipliers)}
	for _, tier := range entry.Tiers {
		if !hasTier(own, tier.Name) {
			options.Tiers = append(options.Tiers, tier)
		}
	}
	for name, factor := range entry.Multipliers {
		if hasTier(own, name) {
			continue
		}
		if options.Multipliers == nil {
			options.Multipliers = map[string]float64{}
		}
		options.Multipliers[name] = factor
	}
	return options
}

// hasTier reports whether there are rates or a multiplier for a name. The name "" stands for long prompts.
func hasTier(options *order.PriceOptions, name string) bool {
	if options == nil {
		return false
	}
	_, hasMultiplier := options.Multipliers[name]
	return hasMultiplier || slices.ContainsFunc(options.Tiers, func(tier order.PriceTier) bool { return tier.Name == name })
}

// ListLostSurcharges names the higher rates for long prompts and service tiers that an entry has, and that the own
// price which replaces it lacks. Both may be nil.
func ListLostSurcharges(own, entry *order.Price) (lost []string) {
	if !ReplacesEntry(own) || own.IsFree() || entry == nil || entry.Options == nil {
		return nil
	}
	for _, tier := range entry.Options.Tiers {
		isHigher := tier.Rates.InputPerM > max(own.InputPerM, entry.InputPerM) || tier.Rates.OutputPerM > max(own.OutputPerM, entry.OutputPerM)
		switch {
		case !isHigher || hasTier(own.Options, tier.Name):
		case tier.Name == "":
			lost = append(lost, fmt.Sprintf("prompts above %d tokens", tier.AboveTokens))
		case order.IsPremiumTier(tier.Name):
			lost = slicesx.AppendUnique(lost, "the service tier "+tier.Name)
		}
	}
	for _, name := range []string{order.TierPriority, order.TierFast} {
		if entry.Options.Multipliers[name] > 1 && !hasTier(own.Options, name) {
			lost = slicesx.AppendUnique(lost, "the service tier "+name)
		}
	}
	return lost
}
