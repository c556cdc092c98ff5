package pricetable

import (
	"regexp"
	"strconv"
	"strings"

	"andon/internal/gateway/settings"
)

// The keys of the two rates that every tier needs.
const (
	inputKey  = "input_cost_per_token"
	outputKey = "output_cost_per_token"
)

// The keys of the fees for tools.
const (
	searchKey     = "search_context_cost_per_query"
	fileSearchKey = "file_search_cost_per_1k_calls"
	containerKey  = "code_interpreter_cost_per_session"
)

// findRate returns the field for one of LiteLLM's token rates, or nil if the key is none.
func findRate(rates *settings.TokenRates, key string) *settings.Amount {
	switch key {
	case inputKey:
		return &rates.InputPerM
	case outputKey:
		return &rates.OutputPerM
	case "cache_read_input_token_cost", "input_cost_per_token_cache_hit":
		return &rates.CachedPerM
	case "cache_creation_input_token_cost":
		return &rates.CacheWritePerM
	case "cache_creation_input_token_cost_above_1hr", "cache_creation_input_token_cost_above_12hr":
		return &rates.CacheWrite1hPerM
	case "output_cost_per_reasoning_token":
		return &rates.ReasoningPerM
	case "input_cost_per_audio_token":
		return &rates.AudioInputPerM
	case "output_cost_per_audio_token":
		return &rates.AudioOutputPerM
	case "cache_read_input_audio_token_cost":
		return &rates.CachedAudioPerM
	case "input_cost_per_image_token":
		return &rates.ImageInputPerM
	case "output_cost_per_image_token":
		return &rates.ImageOutputPerM
	case "cache_read_input_image_token_cost":
		return &rates.CachedImagePerM
	case "input_cost_per_video_token":
		return &rates.VideoInputPerM
	case "output_cost_per_video_token":
		return &rates.VideoOutputPerM
	}
	return nil
}

// tierID names the requests to which some rates apply. The zero value stands for the standard rates.
type tierID struct {
	name        string // as LiteLLM spells it
	aboveTokens int
}

var thresholdSuffix = regexp.MustCompile(`^(.+)_above_([0-9]{1,6})([km]?)_tokens$`)

// splitRateKey splits a key of the form RATE, with an optional _above_200k_tokens and then an optional _TIER.
func splitRateKey(key string) (rate string, id tierID, ok bool) {
	if rate, id, ok = splitThreshold(key); ok {
		return rate, id, true
	}
	at := strings.LastIndexByte(key, '_')
	if at < 0 {
		return "", tierID{}, false
	}
	rate, id, ok = splitThreshold(key[:at])
	id.name = key[at+1:]
	return rate, id, ok && id.name != ""
}

func splitThreshold(key string) (rate string, id tierID, ok bool) {
	rate = key
	if strings.HasSuffix(key, "_tokens") {
		if match := thresholdSuffix.FindStringSubmatch(key); match != nil {
			rate = match[1]
			id.aboveTokens, _ = strconv.Atoi(match[2] + map[string]string{"k": "000", "m": "000000"}[match[3]])
		}
	}
	return rate, id, findRate(&settings.TokenRates{}, rate) != nil
}

// IsPriceKey reports whether a key of an entry seems to affect what a request costs.
func IsPriceKey(key string) bool {
	for word := range strings.SplitSeq(strings.ToLower(key), "_") {
		switch word {
		case "cost", "costs", "price", "prices", "pricing", "multiplier", "fee", "fees", "surcharge", "uplift", "billing":
			return true
		}
	}
	return key == "provider_specific_entry"
}

// findUpliftRegion returns the region whose surcharge a key holds.
func findUpliftRegion(key string) (region string, isUplift bool) {
	if key == "regional_endpoint_uplift_multiplier" {
		return regionalEndpoint, true
	}
	if key == "fedramp_uplift_multiplier" {
		return "gov", true // from gov.api.openai.com
	}
	region, isUplift = strings.CutPrefix(key, "regional_processing_uplift_multiplier_")
	return region, isUplift && region != ""
}

// neverRaisesCost reports whether a key holds a discount, or a price in a cloud's own currency.
func neverRaisesCost(key string) bool {
	switch key {
	case "off_peak_pricing", "explicit_cache_read_input_token_cost", "cache_creation_input_audio_token_cost",
		"input_dbu_cost_per_token", "output_dbu_cost_per_token":
		return true
	}
	return false
}

// chargesEveryRequest reports whether a key holds a charge that ordinary requests have, and that Andon cannot count.
func chargesEveryRequest(key string) bool {
	switch key {
	case "citation_cost_per_token", "input_cost_per_request", "input_cost_per_query", "cost_per_second":
		return true
	}
	return false
}

// imagePrice matches the price of a generated image, which may depend on a size that the caller chooses.
var imagePrice = regexp.MustCompile(`^output_cost_per_image(?:_[0-9.]+[Kk]?)?$`)

// restatedPrice matches the prices per character, second or image that the table lists beside token rates. They
// describe the same charge in another unit, except that embedding models charge for media separately.
var restatedPrice = regexp.MustCompile(`^(?:in|out)put_cost_per_(character|image|(?:audio_per_|video_per_)?second)(?:_above_[0-9]+k_tokens)?$`)

// defaultSearchUnits has the web_search_billing_unit of entries that name none, by their litellm_provider. All other
// entries charge for each query.
var defaultSearchUnits = map[string]string{"gemini": "per_prompt", "vertex_ai-language-models": "per_prompt"}

// embeddingName matches the names of models that produce no tokens. It applies only if an entry has no mode.
var embeddingName = regexp.MustCompile(`(?i)embed|rerank|(^|[/_-])(bge|e5|gte|minilm|mpnet|voyage)([/_:-]|$)`)
