package order

import "slices"

// Price is what a model costs, in US dollars. Token rates are per million. Charge says what applies if a rate is nil.
type Price struct {
	InputPerM  float64 `json:"input_per_m"`
	OutputPerM float64 `json:"output_per_m"`

	CachedPerM     *float64 `json:"cached_per_m,omitzero"`      // of input that is read from the provider's cache; default: input_per_m
	CacheWritePerM *float64 `json:"cache_write_per_m,omitzero"` // of input that is written to it; default: input_per_m
	PerRequest     *float64 `json:"per_request,omitzero"`       // of one request on a route that reports no tokens
	OnlyPerRequest bool     `json:"only_per_request,omitzero"`  // the model has no token prices

	CacheWrite1hPerM *float64 `json:"cache_write_1h_per_m,omitzero"` // default: twice input_per_m
	ReasoningPerM    *float64 `json:"reasoning_per_m,omitzero"`      // default: output_per_m
	AudioInputPerM   *float64 `json:"audio_input_per_m,omitzero"`
	AudioOutputPerM  *float64 `json:"audio_output_per_m,omitzero"`
	CachedAudioPerM  *float64 `json:"cached_audio_per_m,omitzero"` // default: cached_per_m
	ImageInputPerM   *float64 `json:"image_input_per_m,omitzero"`  // default: input_per_m
	ImageOutputPerM  *float64 `json:"image_output_per_m,omitzero"`
	CachedImagePerM  *float64 `json:"cached_image_per_m,omitzero"` // default: cached_per_m
	VideoInputPerM   *float64 `json:"video_input_per_m,omitzero"`  // default: input_per_m
	VideoOutputPerM  *float64 `json:"video_output_per_m,omitzero"`

	PerImage          *float64 `json:"per_image,omitzero"` // of a generated image that is not charged by tokens
	PerSearch         *float64 `json:"per_search,omitzero"`
	PerGroundedPrompt *float64 `json:"per_grounded_prompt,omitzero"` // of all web searches of a request together; replaces PerSearch
	PerMapsSearch     *float64 `json:"per_maps_search,omitzero"`
	PerFileSearch     *float64 `json:"per_file_search,omitzero"`
	PerContainer      *float64 `json:"per_container,omitzero"`
	PerToolCall       *float64 `json:"per_tool_call,omitzero"` // of any other tool that the provider runs and counts

	FileEntry string `json:"file_entry,omitempty"` // the entry of gateway.prices_file that it comes from; missing: the model's own price

	// Options is a pointer so that Price stays a comparable type.
	Options *PriceOptions `json:"options,omitzero"`
}

// PriceOptions holds the prices that depend on the service tier, the size of the prompt or the region.
type PriceOptions struct {
	Tiers       []PriceTier        `json:"tiers,omitempty"`
	Multipliers map[string]float64 `json:"multipliers,omitempty"` // of all token rates, by service tier or region
}

// PriceTier holds the token rates of a service tier, of long prompts, or of long prompts in a service tier.
type PriceTier struct {
	Name        string `json:"name,omitempty"`        // as NormalizeTier returns it; "": the standard tier
	AboveTokens int64  `json:"above_tokens,omitzero"` // applies to the whole request if it has more input tokens

	// Only the token rates count. A rate that is nil is the standard one, raised by as much as this tier raises
	// the input or output rate.
	Rates Price `json:"rates"`
}

// tokenKind is a kind of token that can have its own rate.
type tokenKind int

// The kinds of input come before textOutput.
const (
	textInput tokenKind = iota
	cachedText
	cacheWrite
	cacheWrite1h
	audioInput
	cachedAudio
	imageInput
	cachedImage
	videoInput
	textOutput
	reasoning
	audioOutput
	imageOutput
	videoOutput
	tokenKinds
)

// listRates returns the token rates by kind. A rate that is not set is nil.
func (p *Price) listRates() [tokenKinds]*float64 {
	return [tokenKinds]*float64{
		textInput:    &p.InputPerM,
		cachedText:   p.CachedPerM,
		cacheWrite:   p.CacheWritePerM,
		cacheWrite1h: p.CacheWrite1hPerM,
		audioInput:   p.AudioInputPerM,
		cachedAudio:  p.CachedAudioPerM,
		imageInput:   p.ImageInputPerM,
		cachedImage:  p.CachedImagePerM,
		videoInput:   p.VideoInputPerM,
		textOutput:   &p.OutputPerM,
		reasoning:    p.ReasoningPerM,
		audioOutput:  p.AudioOutputPerM,
		imageOutput:  p.ImageOutputPerM,
		videoOutput:  p.VideoOutputPerM,
	}
}

func (p *Price) listTiers() []PriceTier {
	if p.Options == nil {
		return nil
	}
	return p.Options.Tiers
}

func (p *Price) findMultiplier(name string) (factor float64, found bool) {
	if p.Options == nil {
		return 0, false
	}
	factor, found = p.Options.Multipliers[name]
	return factor, found
}

func isPositive(amount *float64) bool { return amount != nil && *amount > 0 }

// HasTokenRates reports whether the price has options, or a token rate above 0.
func (p *Price) HasTokenRates() bool {
	rates := p.listRates()
	return p.Options != nil || slices.ContainsFunc(rates[:], isPositive)
}

// HighestPerM returns the price of the most expensive kind of token, in the most expensive tier and region. It
// only considers rates that are set.
func (p *Price) HighestPerM() float64 {
	standard := p.readRates()
	highest := standard.findHighest()
	if p.Options == nil {
		return highest
	}
	for _, named := range p.Options.Tiers {
		for _, long := range p.Options.Tiers {
			rates := p.selectRates(named.Name, max(named.AboveTokens, long.AboveTokens)+1)
			highest = max(highest, rates.findHighest())
		}
	}
	first, second := 1.0, 1.0 // A request has one service tier and one region.
	for _, factor := range p.Options.Multipliers {
		second = max(second, min(first, factor))
		first = max(first, factor)
	}
	return highest * first * second
}

// IsFree reports whether there are prices, and all of them are 0.
func (p *Price) IsFree() bool {
	if p == nil || p.InputPerM > 0 || p.OutputPerM > 0 {
		return false
	}
	fees := [...]*float64{p.PerRequest, p.PerImage, p.PerSearch, p.PerGroundedPrompt, p.PerMapsSearch, p.PerFileSearch, p.PerContainer, p.PerToolCall}
	return !slices.ContainsFunc(fees[:], isPositive) && p.HighestPerM() == 0
}

// Cost returns the cost of so many uncached tokens in US dollars.
func (p *Price) Cost(input, output int64) float64 {
	dollars, _ := p.Charge(Consumption{Input: input, Output: output})
	return dollars
}
