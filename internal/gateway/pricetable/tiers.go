package pricetable

import (
	"cmp"
	"maps"
	"slices"

	"andon/internal/gateway/settings"
	"andon/order"
)

// addTiers puts the token rates into the price. The standard rates are complete.
func (c *converter) addTiers() {
	ids := slices.SortedFunc(maps.Keys(c.tiers), func(a, b tierID) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.aboveTokens, b.aboveTokens))
	})
	if len(ids) > settings.MaxPriceTiers || len(c.price.Multipliers) > settings.MaxPriceTiers {
		c.fail(inputKey, "has too many tiers")
		c.price = settings.Price{}
		return
	}
	hearsAtTextRate := c.Fields["supports_audio_input"] == true && c.tiers[tierID{}].AudioInputPerM == ""
	for _, id := range ids { // In this order, the tiers from which one derives its rates come before it.
		rates := c.tiers[id]
		rates.InputPerM = cmp.Or(rates.InputPerM, c.deriveRate(id, inputKey))
		rates.OutputPerM = cmp.Or(rates.OutputPerM, c.deriveRate(id, outputKey))
		if rates.InputPerM == "" || rates.OutputPerM == "" {
			c.problems = append(c.problems, Problem{Key: inputKey + "_" + id.name, Why: "and the tier's output rate are not both given", IsOption: true})
			delete(c.tiers, id)
			continue
		}
		if hearsAtTextRate {
			rates.AudioInputPerM = cmp.Or(rates.AudioInputPerM, rates.InputPerM)
		}
		if id == (tierID{}) {
			c.setStandardRates(*rates)
			continue
		}
		tier := settings.PriceTier{AboveTokens: id.aboveTokens, TokenRates: *rates}
		if id.name != "" {
			tier.Name = order.NormalizeTier(id.name)
		}
		c.price.Tiers = append(c.price.Tiers, tier)
	}
}

// deriveRate returns the input or output rate of a tier that only changes other rates, or "" if it is unknown.
func (c *converter) deriveRate(id tierID, rate string) settings.Amount {
	shorter, found := c.findShorterTier(id)
	if !found && (id.name == order.TierFlex || id.name == "batches") { // These never cost more than the standard tier.
		standard, _ := c.findShorterTier(tierID{aboveTokens: id.aboveTokens + 1})
		return *findRate(c.tiers[standard], rate)
	}
	if !found {
		return ""
	}
	amount := *findRate(c.tiers[shorter], rate)
	if id.name == "" {
		return amount
	}
	// The service tier's rate rises as much as the standard one does.
	short, _ := c.findShorterTier(tierID{aboveTokens: shorter.aboveTokens + 1})
	long, _ := c.findShorterTier(tierID{aboveTokens: id.aboveTokens + 1})
	before, after := toDollars(*findRate(c.tiers[short], rate)), toDollars(*findRate(c.tiers[long], rate))
	if before == 0 {
		return amount
	}
	return formatAmount(min(toDollars(amount)*after/before, maxAmount))
}

// findShorterTier returns the tier of the same name with the next lower threshold.
func (c *converter) findShorterTier(id tierID) (shorter tierID, found bool) {
	for other := range c.tiers {
		if other.name == id.name && other.aboveTokens < id.aboveTokens && other.aboveTokens >= shorter.aboveTokens {
			shorter = other
			found = true
		}
	}
	return shorter, found
}

func (c *converter) setStandardRates(rates settings.TokenRates) {
	if rates.ReasoningPerM == rates.OutputPerM {
		rates.ReasoningPerM = "" // Reasoning then follows the output rate of each tier.
	}
	c.price.TokenRates = rates
}
