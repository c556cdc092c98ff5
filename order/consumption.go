package order

import (
	"cmp"
	"strings"
)

// Consumption is what a provider charges for in one request.
type Consumption struct {
	Input, Output      int64 // tokens
	Cached, CacheWrite int64 // the parts of Input that were read from the cache, and written to it
	Tokenless          bool  // the route reports no tokens

	// MediaRoute says that the route is made for audio, images or video. The operator then means these by the
	// input and output rates, so they need no rates of their own.
	MediaRoute bool

	// LongestPrompt selects the rates for long prompts if Input is the sum of several prompts. 0 means Input.
	LongestPrompt int64

	Breakdown
}

func (u *Consumption) measurePrompt() int64 { return cmp.Or(u.LongestPrompt, u.Input) }

// Breakdown holds the parts of a request's usage that can have their own price.
type Breakdown struct {
	Tier   string // the service tier, as NormalizeTier returns it; "": none is named
	Region string // where the model ran, as NormalizeRegion returns it; "": none is named

	AudioInput, ImageInput, VideoInput int64 // parts of the input, cached tokens included
	CachedAudio, CachedImage           int64 // parts of the cached input
	CacheWrite1h                       int64 // the part of the cache writes that is kept for an hour

	Reasoning, AudioOutput, ImageOutput, VideoOutput int64 // parts of the output

	Images       int64 // generated images
	Searches     int64 // web searches
	MapsSearches int64
	FileSearches int64
	Containers   int64 // in which the provider ran code
	ToolCalls    int64 // of other tools that the provider runs and counts
}

// Counts returns the addresses of all counts. Gateways store the counts in this order, so add new ones at the end.
func (b *Breakdown) Counts() [16]*int64 {
	return [...]*int64{&b.AudioInput, &b.ImageInput, &b.VideoInput, &b.CachedAudio, &b.CachedImage, &b.CacheWrite1h,
		&b.Reasoning, &b.AudioOutput, &b.ImageOutput, &b.VideoOutput,
		&b.Images, &b.Searches, &b.MapsSearches, &b.FileSearches, &b.Containers, &b.ToolCalls}
}

// Service tiers that Andon knows. A price can also have tiers with other names.
const (
	TierStandard = "standard"
	TierPriority = "priority"
	TierFast     = "fast" // Anthropic's fast mode, and OpenAI's other name for priority
	TierFlex     = "flex"
	TierBatch    = "batch"
)

// RegionGlobal stands for any region, which has no surcharge.
const RegionGlobal = "global"

// maxOptionName limits the bytes in the name of a service tier or a region.
const maxOptionName = 40

// NormalizeTier returns the name under which a provider's service tier is priced. Capacity that is paid in advance
// counts as the standard tier. The result does not share memory with name, and the standard tier needs no allocation.
func NormalizeTier(name string) string {
	if name == "ON_DEMAND" { // Vertex AI sends this in every response.
		return TierStandard
	}
	name = normalizeOption(name)
	name = strings.TrimPrefix(name, "service_tier_")
	name = strings.TrimPrefix(name, "on_demand_")
	switch name {
	case TierStandard, "auto", "default", "standard_only", "on_demand", "unspecified", "traffic_type_unspecified",
		"scale", "reserved", "provisioned_throughput":
		return TierStandard
	case TierBatch, "batches":
		return TierBatch
	}
	return strings.Clone(name)
}

// NormalizeRegion is NormalizeTier for a region.
func NormalizeRegion(name string) string {
	name = normalizeOption(name)
	if name == RegionGlobal || name == "not_available" {
		return RegionGlobal
	}
	return strings.Clone(name)
}

// IsPremiumTier reports whether a service tier may cost more than the standard one. Unknown tiers may.
func IsPremiumTier(tier string) bool {
	return tier != "" && tier != TierStandard && tier != TierFlex && tier != TierBatch
}

// normalizeOption makes a name from a request or a response safe to store and to show.
func normalizeOption(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'A' && r <= 'Z':
			return r - 'A' + 'a'
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9', r == '-', r == '.':
			return r
		}
		return '_'
	}, name[:min(len(name), maxOptionName)])
}

// splitTokens returns the number of tokens of each kind. No token counts twice, and parts that exceed their total
// are cut.
func (u *Consumption) splitTokens() (tokens [tokenKinds]int64) {
	take := func(from, to tokenKind, n int64) {
		tokens[to] = min(max(n, 0), tokens[from])
		tokens[from] -= tokens[to]
	}
	tokens[textInput] = u.Input
	take(textInput, cachedText, u.Cached)
	take(cachedText, cachedAudio, u.CachedAudio)
	take(cachedText, cachedImage, u.CachedImage)
	take(textInput, cacheWrite, u.CacheWrite)
	take(cacheWrite, cacheWrite1h, u.CacheWrite1h)
	take(textInput, audioInput, u.AudioInput-tokens[cachedAudio])
	take(textInput, imageInput, u.ImageInput-tokens[cachedImage])
	take(textInput, videoInput, u.VideoInput)

	tokens[textOutput] = u.Output
	take(textOutput, imageOutput, u.ImageOutput)
	take(textOutput, audioOutput, u.AudioOutput)
	take(textOutput, videoOutput, u.VideoOutput)
	take(textOutput, reasoning, u.Reasoning)
	return tokens
}
