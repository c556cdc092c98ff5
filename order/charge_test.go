package order

import (
	"math"
	"slices"
	"testing"
)

// Other modules compare these types and use them as keys.
var _, _ = map[Price]bool{}, map[Consumption]bool{}

func newTieredPrice() *Price {
	return &Price{InputPerM: 2, OutputPerM: 10, CachedPerM: new(0.2), Options: &PriceOptions{
		Tiers: []PriceTier{
			{AboveTokens: 200_000, Rates: Price{InputPerM: 4, OutputPerM: 15}},
			{AboveTokens: 500_000, Rates: Price{InputPerM: 6, OutputPerM: 20}},
			{Name: TierPriority, Rates: Price{InputPerM: 4, OutputPerM: 20}},
			{Name: TierFlex, Rates: Price{InputPerM: 1, OutputPerM: 5}},
			{Name: TierBatch, Rates: Price{InputPerM: 1, OutputPerM: 5}},
			{Name: TierBatch, AboveTokens: 200_000, Rates: Price{InputPerM: 2, OutputPerM: 7.5, CachedPerM: new(0.1)}},
		},
		Multipliers: map[string]float64{"turbo": 6, "us": 1.1},
	}}
}

func TestCharge(t *testing.T) {
	plain := &Price{InputPerM: 2, OutputPerM: 10}
	tiered := newTieredPrice()
	media := &Price{InputPerM: 2, OutputPerM: 10, CachedPerM: new(0.2), AudioInputPerM: new(32.0), AudioOutputPerM: new(64.0),
		CachedAudioPerM: new(0.4), ImageInputPerM: new(5.0), ImageOutputPerM: new(120.0), ReasoningPerM: new(20.0),
		CacheWritePerM: new(2.5), CacheWrite1hPerM: new(5.0), PerImage: new(0.1), PerSearch: new(0.01)}
	const k = 100_000
	use := func(input, output int64, b Breakdown) Consumption {
		return Consumption{Input: input, Output: output, Breakdown: b}
	}
	for _, c := range []struct {
		name     string
		price    *Price
		used     Consumption
		dollars  float64
		unpriced string // setting
	}{
		{"at the threshold", tiered, use(2*k, k, Breakdown{}), 0.4 + 1, ""},
		{"long prompt", tiered, use(3*k, k, Breakdown{}), 1.2 + 1.5, ""},
		{"second threshold", tiered, use(6*k, k, Breakdown{}), 3.6 + 2, ""},
		{"cached tokens count towards the threshold", tiered, Consumption{Input: 3 * k, Cached: 3 * k}, 0.12, ""},
		{"priority", tiered, use(k, k, Breakdown{Tier: TierPriority}), 0.4 + 2, ""},
		{"fast is priority", tiered, use(k, k, Breakdown{Tier: TierFast}), 0.4 + 2, ""},
		{"a surcharge carries over to long prompts", tiered, use(3*k, k, Breakdown{Tier: TierPriority}), 2.4 + 3, ""},
		{"a discount does not", tiered, use(3*k, k, Breakdown{Tier: TierFlex}), 1.2 + 1.5, ""},
		{"flex keeps the standard cache rate", tiered, Consumption{Input: k, Cached: k, Tier: TierFlex}, 0.02, ""},
		{"long batch", tiered, Consumption{Input: 3 * k, Cached: k, Tier: TierBatch}, 0.4 + 0.01, ""},
		{"multipliers stack", tiered, use(3*k, k, Breakdown{Tier: "turbo", Region: "us"}), 2.7 * 6.6, ""},
		{"unknown tier costs as much as the dearest", tiered, use(k, 0, Breakdown{Tier: "new"}), 1.2, "tiers"},
		{"priority without a rate", plain, use(k, 0, Breakdown{Tier: TierPriority}), 0.5, "tiers"},
		{"flex without a rate", plain, use(k, 0, Breakdown{Tier: TierFlex}), 0.2, ""},
		{"region without a rate", plain, use(k, 0, Breakdown{Region: "us"}), 0.22, "multipliers"},
		{"default of an hour's cache", plain, Consumption{Input: k, CacheWrite: k, CacheWrite1h: k}, 0.4, ""},
		{"both cache writes", media, Consumption{Input: 3 * k, CacheWrite: 2 * k, CacheWrite1h: k}, 0.2 + 0.25 + 0.5, ""},
		{"audio", media, use(2*k, 2*k, Breakdown{AudioInput: k, AudioOutput: k}), 0.2 + 3.2 + 1 + 6.4, ""},
		{"cached audio", media, Consumption{Input: 3 * k, Cached: 2 * k, AudioInput: 2 * k, CachedAudio: k}, 0.02 + 0.04 + 3.2, ""},
		{"parts larger than their total", media, use(k, k, Breakdown{AudioInput: 9 * k, AudioOutput: 9 * k, Reasoning: 9 * k}), 3.2 + 6.4, ""},
		{"reasoning", media, use(0, 2*k, Breakdown{Reasoning: k}), 1 + 2, ""},
		{"audio without a rate", plain, use(0, k, Breakdown{AudioOutput: k}), 8, "audio_output_per_m"},
		{"audio on its own route", plain, Consumption{Input: k, MediaRoute: true, AudioInput: k}, 0.2, ""},
		{"image input without a rate", plain, use(k, 0, Breakdown{ImageInput: k}), 0.2, ""},
		{"images count once", media, use(0, k, Breakdown{ImageOutput: k, Images: 3}), 12, ""},
		{"images of a tool", media, use(0, k, Breakdown{Images: 3}), 1 + 0.3, ""},
		{"images per request", &Price{OnlyPerRequest: true, PerRequest: new(0.2)}, Consumption{Tokenless: true, Images: 10}, 2, ""},
		{"searches", media, use(0, 0, Breakdown{Searches: 3}), 0.03, ""},
		{"grounded prompt", &Price{PerGroundedPrompt: new(0.035)}, use(0, 0, Breakdown{Searches: 3}), 0.035, ""},
		{"searches without a rate", plain, use(0, 0, Breakdown{Searches: 2}), 0.07, "per_search"},
		{"a free model stays free", &Price{}, use(k, k, Breakdown{Tier: "new", AudioOutput: k, Searches: 1}), 0, ""},
	} {
		dollars, priced := c.price.Charge(c.used)
		if !priced || math.Abs(dollars-c.dollars) > 1e-9 {
			t.Errorf("%s: costs $%v (priced: %v), want $%v", c.name, dollars, priced, c.dollars)
		}
		var settings []string
		for _, option := range c.price.FindUnpriced(c.used) {
			settings = append(settings, option.Setting)
		}
		if want := slices.DeleteFunc([]string{c.unpriced}, func(s string) bool { return s == "" }); !slices.Equal(settings, want) {
			t.Errorf("%s: lacks the settings %q, want %q", c.name, settings, want)
		}
	}
}

func TestHighestPerM_CoversTiersAndMultipliers(t *testing.T) {
	const longPriorityOutput = 40
	if got := newTieredPrice().HighestPerM(); math.Abs(got-longPriorityOutput*6*1.1) > 1e-9 {
		t.Errorf("the highest rate is %v", got)
	}
}

func TestNormalizeTier(t *testing.T) {
	for name, want := range map[string]string{"": "", "auto": TierStandard, "ON_DEMAND": TierStandard, "ON_DEMAND_PRIORITY": TierPriority,
		"SERVICE_TIER_FLEX": TierFlex, "Priority": TierPriority, "<b>\n": "_b__"} {
		if got := NormalizeTier(name); got != want {
			t.Errorf("%q became %q, want %q", name, got, want)
		}
	}
}

func TestCharge_Defaults(t *testing.T) {
	t.Parallel()
	const million = 1_000_000
	plain := &Price{InputPerM: 2, OutputPerM: 10}
	cached := &Price{InputPerM: 2, CachedPerM: new(0.5), AudioInputPerM: new(30.0), ImageInputPerM: new(5.0)}
	uncached := &Price{InputPerM: 2, AudioInputPerM: new(30.0), ImageInputPerM: new(5.0)}
	perImage := &Price{OutputPerM: 10, PerImage: new(0.5)}
	perRequest := &Price{InputPerM: 2, PerRequest: new(0.25)}
	audio := Consumption{Input: million, Cached: million, CachedAudio: million}
	image := Consumption{Input: million, Cached: million, CachedImage: million}
	oneImage := Breakdown{Images: 1}
	descendingTiers := &Price{InputPerM: 1, Options: &PriceOptions{Tiers: []PriceTier{
		{AboveTokens: 20, Rates: Price{InputPerM: 3}},
		{AboveTokens: 10, Rates: Price{InputPerM: 2}},
	}}}
	freeInput := &Price{OutputPerM: 1, CachedPerM: new(0.5), Options: &PriceOptions{Tiers: []PriceTier{
		{AboveTokens: 10, Rates: Price{InputPerM: 2}},
	}}}
	for name, c := range map[string]struct {
		price   *Price
		used    Consumption
		dollars float64
		priced  bool
	}{
		"no price":                             {nil, Consumption{Input: 1}, 0, false},
		"a free model":                         {&Price{}, Consumption{Tokenless: true}, 0, true},
		"no tokens and no fee":                 {plain, Consumption{Tokenless: true}, 0, false},
		"an image without tokens or a fee":     {plain, Consumption{Tokenless: true, Breakdown: oneImage}, 0, false},
		"no tokens and no image":               {perImage, Consumption{Tokenless: true}, 0, false},
		"an image without tokens":              {perImage, Consumption{Tokenless: true, Breakdown: oneImage}, 0.5, true},
		"a fee for a request without tokens":   {perRequest, Consumption{Tokenless: true}, 0.25, true},
		"tokens replace the fee":               {perRequest, Consumption{Input: million}, 2, true},
		"tokens without token rates":           {&Price{OnlyPerRequest: true, PerRequest: new(0.25)}, Consumption{Input: 1}, 0, false},
		"an image route that reports tokens":   {plain, Consumption{MediaRoute: true, Output: million, Breakdown: oneImage}, 10, true},
		"an image route that reports none":     {plain, Consumption{MediaRoute: true, Breakdown: oneImage}, assumedPerImage, true},
		"an image beside text":                 {plain, Consumption{Output: million, Breakdown: oneImage}, 10 + assumedPerImage, true},
		"a fee replaces image tokens":          {perImage, Consumption{Output: million, Images: 1, ImageOutput: million}, 0.5, true},
		"image tokens without an image":        {perImage, Consumption{Output: million, ImageOutput: million}, assumedImageOutputPerM, true},
		"cached audio at the cache rate":       {cached, audio, 0.5, true},
		"cached audio without a cache rate":    {uncached, audio, 30, true},
		"cached images at the cache rate":      {cached, image, 0.5, true},
		"cached images without a cache rate":   {uncached, image, 5, true},
		"the highest threshold applies":        {descendingTiers, Consumption{Input: million}, 3, true},
		"no surcharge on a free standard rate": {freeInput, Consumption{Input: million, Cached: million}, 0.5, true},
		"the standard tier and any region":     {plain, Consumption{Input: million, Tier: TierStandard, Region: RegionGlobal}, 2, true},
		"a batch without a discount":           {plain, Consumption{Input: million, Tier: TierBatch}, 2, true},
		"fast mode without a rate":             {plain, Consumption{Input: million, Tier: TierFast}, 2 * assumedTierFactor, true},
	} {
		dollars, priced := c.price.Charge(c.used)
		if priced != c.priced || !(math.Abs(dollars-c.dollars) < 1e-9) {
			t.Errorf("%s: got %v, %t, want %v, %t", name, dollars, priced, c.dollars, c.priced)
		}
	}
}

func TestFindUnpriced_NamesEachOptionOnce(t *testing.T) {
	t.Parallel()
	used := Consumption{Input: 10, Cached: 2, AudioInput: 5, CachedAudio: 2}
	got := (&Price{InputPerM: 2}).FindUnpriced(used)
	expectEqual(t, "options", got, []UnpricedOption{{"audio input", "audio_input_per_m"}})
}

func TestListUnpricedOptions(t *testing.T) {
	t.Parallel()
	var names []string
	for _, option := range (&Price{InputPerM: 2}).ListUnpricedOptions() {
		names = append(names, option.Name)
	}
	expectEqual(t, "options", names, []string{
		"priority or fast mode", "the region us", "audio input", "audio output", "image output",
		"web search", "file search", "code interpreter",
	})
}

func TestPrice_LooksPerToken(t *testing.T) {
	t.Parallel()
	tiny := &PriceOptions{Tiers: []PriceTier{{Rates: Price{InputPerM: 2e-6}}}}
	for name, c := range map[string]struct {
		price *Price
		want  bool
	}{
		"no price":                {nil, false},
		"free":                    {&Price{}, false},
		"the lowest usual rate":   {&Price{InputPerM: minPlausiblePerM}, false},
		"half of that":            {&Price{OutputPerM: minPlausiblePerM / 2}, true},
		"half of that, if cached": {&Price{CachedPerM: new(minPlausiblePerM / 2)}, false},
		"a tiny cache rate":       {&Price{CachedPerM: new(2e-7)}, true},
		"a tiny rate in a tier":   {&Price{InputPerM: 2, Options: tiny}, true},
	} {
		expectEqual(t, name, c.price.LooksPerToken(), c.want)
	}
}

func TestPrice_IsFreeAndHasTokenRates(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		price          Price
		free, hasRates bool
	}{
		"all zero":      {Price{PerRequest: new(0.0)}, true, false},
		"input":         {Price{InputPerM: 1}, false, true},
		"output":        {Price{OutputPerM: 1}, false, true},
		"only audio":    {Price{AudioInputPerM: new(1.0)}, false, true},
		"only a fee":    {Price{PerSearch: new(1.0)}, false, false},
		"empty options": {Price{Options: &PriceOptions{}}, true, true},
	} {
		expectEqual(t, name+": free", c.price.IsFree(), c.free)
		expectEqual(t, name+": has token rates", c.price.HasTokenRates(), c.hasRates)
	}
}

func TestIsPremiumTier(t *testing.T) {
	t.Parallel()
	for tier, want := range map[string]bool{
		"": false, TierStandard: false, TierFlex: false, TierBatch: false, TierPriority: true, TierFast: true, "new": true,
	} {
		expectEqual(t, tier, IsPremiumTier(tier), want)
	}
}

func TestNormalizeRegion(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"Global":        RegionGlobal,
		"not_available": RegionGlobal,
		"AZ-az.09":      "az-az.09",
		"@[`{/:":        "______",
	} {
		expectEqual(t, name, NormalizeRegion(name), want)
	}
}
