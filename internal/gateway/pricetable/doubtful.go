package pricetable

import (
	"slices"
	"strings"

	"andon/internal/gateway/settings"
	"andon/order"
)

// removeDoubtfulOptions removes the price of each option that an unknown or invalid key names. That option may cost
// more than Andon would count, whereas an ordinary request does not use it.
func (c *converter) removeDoubtfulOptions() {
	for i := range c.problems {
		problem := &c.problems[i]
		if !problem.IsOption && c.removeNamedOption(problem.Key) {
			problem.IsOption = true
		}
	}
}

// removeNamedOption removes the price of the option that a key names, and reports whether the key names one.
func (c *converter) removeNamedOption(key string) bool {
	words := strings.Split(strings.ToLower(key), "_")
	has := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(words, name) })
	}
	p := &c.price
	switch {
	case has("file") && has("search"):
		p.PerFileSearch = ""
	case has("maps"):
		p.PerMapsSearch = ""
	case has("search", "grounding"):
		p.PerSearch = ""
		p.PerGroundedPrompt = ""
	case has("interpreter", "container"):
		p.PerContainer = ""
	case has("audio") && c.isConversational():
		c.removeRates("input_cost_per_audio_token", "output_cost_per_audio_token", "cache_read_input_audio_token_cost")
	case has("image", "video") && has("output", "generation") && c.isConversational():
		c.removeRates("output_cost_per_image_token", "output_cost_per_video_token")
		p.PerImage = ""
	default:
		return c.removeNamedTier(key, words)
	}
	return true
}

// removeRates removes token rates from the standard tier and from all others.
func (c *converter) removeRates(keys ...string) {
	for _, key := range keys {
		*findRate(&c.price.TokenRates, key) = ""
		for i := range c.price.Tiers {
			*findRate(&c.price.Tiers[i].TokenRates, key) = ""
		}
	}
}

// removeNamedTier removes the service tiers and regions whose names are among a key's words, and reports whether
// there are any.
func (c *converter) removeNamedTier(key string, words []string) bool {
	usualKey := key[:max(0, strings.LastIndexByte(key, '_'))]
	if slices.ContainsFunc(c.problems, func(other Problem) bool { return other.Key == usualKey }) {
		return false // The standard tier has the same charge, so the tier is not what causes it.
	}
	if slices.Contains(words, order.TierFast) { // Without its own price, fast mode would get that of priority.
		words = append(words, order.TierPriority)
	}
	p := &c.price
	before := len(p.Tiers) + len(p.Multipliers)
	for _, word := range words {
		name := order.NormalizeTier(word)
		p.Tiers = slices.DeleteFunc(p.Tiers, func(tier settings.PriceTier) bool { return name != "" && tier.Name == name })
		delete(p.Multipliers, name)
	}
	return len(p.Tiers)+len(p.Multipliers) < before
}
