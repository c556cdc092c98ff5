package settings

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"andon/order"
)

// Price is what a model costs. The input and output prices are both given, or neither.
type Price struct {
	TokenRates `yaml:",inline"`
	// The price of one request on a route that reports no tokens, such as speech.
	PerRequest Amount `yaml:"per_request"`
	// The price of one generated image, if it is not charged by tokens. On image routes, the default is `per_request`.
	PerImage Amount `yaml:"per_image"`
	// The price of one web search.
	PerSearch Amount `yaml:"per_search"`
	// The price of a request that searches the web, however often. It replaces `per_search`.
	PerGroundedPrompt Amount `yaml:"per_grounded_prompt"`
	// The price of one search in Google Maps.
	PerMapsSearch Amount `yaml:"per_maps_search"`
	// The price of one file search.
	PerFileSearch Amount `yaml:"per_file_search"`
	// The price of a code interpreter's container, charged for each request that runs code.
	PerContainer Amount `yaml:"per_container"`
	// The price of one call of any other tool that the provider runs and counts.
	PerToolCall Amount `yaml:"per_tool_call"`
	// Other token prices for service tiers and long prompts. Each tier needs `input_per_m` and `output_per_m`. If it omits
	// a rate that is set here, that rate rises by the same factor as the tier's price for text.
	Tiers []PriceTier `yaml:"tiers"`
	// Factors on all token prices, by service tier or region, such as `{fast: 2, us: 1.1}`.
	Multipliers map[string]Amount `yaml:"multipliers"`
}

// PriceTier holds the token prices of a service tier, of long prompts, or of long prompts in a service tier.
type PriceTier struct {
	// The service tier, such as `priority`, `flex` or `batch`. Omit it for the standard tier.
	Name string `yaml:"name"`
	// These prices apply to the whole request if it has more input tokens than this.
	AboveTokens int `yaml:"above_tokens"`

	TokenRates `yaml:",inline"`
}

// TokenRates are the prices of each kind of token, in a [Price] or in one of its tiers.
type TokenRates struct {
	// The price in US dollars per million input tokens.
	InputPerM Amount `yaml:"input_per_m"`
	// The price in US dollars per million output tokens.
	OutputPerM Amount `yaml:"output_per_m"`
	// The price per million input tokens read from the provider's cache. The default is `input_per_m`.
	CachedPerM Amount `yaml:"cached_per_m"`
	// The price per million input tokens written to that cache. The default is `input_per_m`.
	CacheWritePerM Amount `yaml:"cache_write_per_m"`
	// The price per million input tokens cached for an hour or longer. The default is twice `input_per_m`.
	CacheWrite1hPerM Amount `yaml:"cache_write_1h_per_m"`
	// The price per million reasoning tokens. The default is `output_per_m`.
	ReasoningPerM Amount `yaml:"reasoning_per_m"`
	// The price per million audio input tokens.
	AudioInputPerM Amount `yaml:"audio_input_per_m"`
	// The price per million audio output tokens.
	AudioOutputPerM Amount `yaml:"audio_output_per_m"`
	// The price per million audio tokens read from the cache. The default is `cached_per_m`.
	CachedAudioPerM Amount `yaml:"cached_audio_per_m"`
	// The price per million image input tokens. The default is `input_per_m`.
	ImageInputPerM Amount `yaml:"image_input_per_m"`
	// The price per million image output tokens.
	ImageOutputPerM Amount `yaml:"image_output_per_m"`
	// The price per million image tokens read from the cache. The default is `cached_per_m`.
	CachedImagePerM Amount `yaml:"cached_image_per_m"`
	// The price per million video input tokens. The default is `input_per_m`.
	VideoInputPerM Amount `yaml:"video_input_per_m"`
	// The price per million video output tokens.
	VideoOutputPerM Amount `yaml:"video_output_per_m"`
}

// MaxPriceTiers limits the tiers and the multipliers of one price, which every heartbeat carries.
const MaxPriceTiers = 32

// IsZero reports whether no price is set.
func (p Price) IsZero() bool { return reflect.ValueOf(p).IsZero() }

// Equal reports whether two prices charge the same.
func (p Price) Equal(other Price) bool { return reflect.DeepEqual(p.Parse(), other.Parse()) }

// Parse returns the prices as numbers, or nil if there are none.
func (p Price) Parse() *order.Price {
	price := p.parseRates()
	_, hasTokenPrices := p.InputPerM.Dollars()
	price.OnlyPerRequest = !hasTokenPrices
	price.PerRequest = p.PerRequest.optional()
	price.PerImage = p.PerImage.optional()
	price.PerSearch = p.PerSearch.optional()
	price.PerGroundedPrompt = p.PerGroundedPrompt.optional()
	price.PerMapsSearch = p.PerMapsSearch.optional()
	price.PerFileSearch = p.PerFileSearch.optional()
	price.PerContainer = p.PerContainer.optional()
	price.PerToolCall = p.PerToolCall.optional()
	price.Options = p.parseOptions()
	if price == (order.Price{OnlyPerRequest: true}) {
		return nil
	}
	return &price
}

func (r TokenRates) parseRates() order.Price {
	input, _ := r.InputPerM.Dollars()
	output, _ := r.OutputPerM.Dollars()
	return order.Price{
		InputPerM:        input,
		OutputPerM:       output,
		CachedPerM:       r.CachedPerM.optional(),
		CacheWritePerM:   r.CacheWritePerM.optional(),
		CacheWrite1hPerM: r.CacheWrite1hPerM.optional(),
		ReasoningPerM:    r.ReasoningPerM.optional(),
		AudioInputPerM:   r.AudioInputPerM.optional(),
		AudioOutputPerM:  r.AudioOutputPerM.optional(),
		CachedAudioPerM:  r.CachedAudioPerM.optional(),
		ImageInputPerM:   r.ImageInputPerM.optional(),
		ImageOutputPerM:  r.ImageOutputPerM.optional(),
		CachedImagePerM:  r.CachedImagePerM.optional(),
		VideoInputPerM:   r.VideoInputPerM.optional(),
		VideoOutputPerM:  r.VideoOutputPerM.optional(),
	}
}

func (p Price) parseOptions() *order.PriceOptions {
	if len(p.Tiers) == 0 && len(p.Multipliers) == 0 {
		return nil
	}
	options := &order.PriceOptions{}
	for _, tier := range p.Tiers {
		options.Tiers = append(options.Tiers, tier.parse())
	}
	if len(p.Multipliers) > 0 {
		options.Multipliers = map[string]float64{}
	}
	for name, factor := range p.Multipliers {
		options.Multipliers[order.NormalizeTier(name)], _ = factor.Dollars()
	}
	return options
}

func (t PriceTier) parse() order.PriceTier {
	tier := order.PriceTier{AboveTokens: int64(t.AboveTokens), Rates: t.parseRates()}
	if name := order.NormalizeTier(t.Name); name != order.TierStandard {
		tier.Name = name
	}
	return tier
}

func (k *checker) checkPrice(at string, p *Price) {
	const needsBoth = "needs both input_per_m and output_per_m, in US dollars per million tokens"
	price := p.Parse()
	hasInput := p.InputPerM != ""
	addsToEntry := k.PricesFile != "" && p.PerRequest == ""
	if hasInput != (p.OutputPerM != "") || !hasInput && !addsToEntry && price != nil && price.HasTokenRates() {
		k.fail(at, needsBoth)
	}
	if len(p.Tiers) > MaxPriceTiers || len(p.Multipliers) > MaxPriceTiers {
		k.fail(at, fmt.Sprintf("a price can have at most %d tiers and %[1]d multipliers. Remove those that you do not use", MaxPriceTiers))
		return
	}
	for i, written := range p.Tiers {
		field := fmt.Sprintf("%s.tiers[%d]", at, i)
		tier := price.Options.Tiers[i]
		isSame := func(other order.PriceTier) bool {
			return other.Name == tier.Name && other.AboveTokens == tier.AboveTokens
		}
		switch {
		case written.InputPerM == "" || written.OutputPerM == "":
			k.fail(field, needsBoth)
		case tier.Name == "" && tier.AboveTokens == 0:
			k.fail(field, "needs the name of a service tier other than the standard one, or above_tokens for long prompts")
		case slices.ContainsFunc(price.Options.Tiers[:i], isSame):
			k.fail(field, "an earlier tier has the same name and above_tokens. Remove one of them")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Multipliers)) {
		if factor, _ := p.Multipliers[name].Dollars(); factor == 0 {
			k.fail(at+".multipliers."+name, "a multiplier must be greater than 0, such as 1.1 for a surcharge of 10%")
		}
	}
}
