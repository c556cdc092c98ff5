// Package pricetext describes a model's price, so that the CLI and the console show the same rates.
package pricetext

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/words"
	"andon/order"
)

// maxBriefRates limits the further rates that a list of models shows for each.
const maxBriefRates = 4

// Description is a price in words. Token rates are per million, and a pair of them is input / output.
type Description struct {
	Main  string   // such as "$2 / $10" or "$0.20 per request"
	Rates []string // all further rates, the most commonly used first
}

// Brief returns the first few further rates in one line.
func (d Description) Brief() string {
	return strings.Join(words.FewItems(d.Rates, maxBriefRates), ", ")
}

// Describe returns the description of a price. It is empty if p is nil.
func Describe(p *order.Price) Description {
	if p == nil {
		return Description{}
	}
	var options order.PriceOptions
	if p.Options != nil {
		options = *p.Options
	}
	var rates rateList
	if !p.OnlyPerRequest {
		rates = append(rates, formatPair(p))
	}
	rates.addFee(p.PerRequest, "request")
	rates.addFee(p.PerImage, "image")
	rates.addTokenRate("cached", p.CachedPerM)
	rates.addTiers(options.Tiers, isCommonTier)
	rates.addFee(p.PerGroundedPrompt, "request with search")
	if p.PerGroundedPrompt == nil {
		rates.addFee(p.PerSearch, "search")
	}
	rates.addTokenRate("cache write", p.CacheWritePerM)
	for _, name := range slices.Sorted(maps.Keys(options.Multipliers)) {
		rates = append(rates, name+" ×"+formatNumber(options.Multipliers[name]))
	}
	rates.addTokenRate("1-hour cache write", p.CacheWrite1hPerM)
	rates.addTokenRate("reasoning", p.ReasoningPerM)
	rates.addTokenRate("audio input", p.AudioInputPerM)
	rates.addTokenRate("audio output", p.AudioOutputPerM)
	rates.addTokenRate("cached audio", p.CachedAudioPerM)
	rates.addTokenRate("image input", p.ImageInputPerM)
	rates.addTokenRate("image output", p.ImageOutputPerM)
	rates.addTokenRate("cached image", p.CachedImagePerM)
	rates.addTokenRate("video input", p.VideoInputPerM)
	rates.addTokenRate("video output", p.VideoOutputPerM)
	rates.addFee(p.PerMapsSearch, "Maps search")
	rates.addFee(p.PerFileSearch, "file search")
	rates.addFee(p.PerContainer, "container")
	rates.addFee(p.PerToolCall, "tool call")
	rates.addTiers(options.Tiers, func(tier *order.PriceTier) bool { return !isCommonTier(tier) })
	if len(rates) == 0 {
		return Description{}
	}
	return Description{Main: rates[0], Rates: rates[1:]}
}

// isCommonTier reports whether a tier is for long prompts or for a premium service, but not for both.
func isCommonTier(tier *order.PriceTier) bool {
	return tier.Name == "" || tier.AboveTokens == 0 && order.IsPremiumTier(tier.Name)
}

type rateList []string

func (l *rateList) addTokenRate(name string, perM *float64) {
	if perM != nil {
		*l = append(*l, name+" "+formatDollars(*perM))
	}
}

func (l *rateList) addFee(fee *float64, unit string) {
	if fee != nil {
		*l = append(*l, formatDollars(*fee)+" per "+unit)
	}
}

func (l *rateList) addTiers(tiers []order.PriceTier, isWanted func(*order.PriceTier) bool) {
	for i := range tiers {
		tier := &tiers[i]
		if !isWanted(tier) {
			continue
		}
		threshold := ""
		if tier.AboveTokens > 0 {
			threshold = "above " + formatNumber(float64(tier.AboveTokens)/1000) + "k"
		}
		*l = append(*l, words.Join(" ", tier.Name, threshold, formatPair(&tier.Rates)))
	}
}

func formatPair(p *order.Price) string {
	return formatDollars(p.InputPerM) + " / " + formatDollars(p.OutputPerM)
}

func formatDollars(amount float64) string { return words.Dollars(formatNumber(amount)) }

func formatNumber(number float64) string { return strconv.FormatFloat(number, 'f', -1, 64) }
