package wire

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/wire/scan"
	"andon/order"
)

// options holds the settings of a request that change its price.
type options struct {
	tier, region  string
	defaultSearch bool
	longCache     bool
}

// ReadTier reads the name of a service tier that the request asks for.
func (e *Envelope) ReadTier(s *scan.Scanner) {
	e.options.tier = ChooseTier(e.options.tier, order.NormalizeTier(readOptionName(s)))
}

func (e *Envelope) readRegion(s *scan.Scanner) {
	region := order.NormalizeRegion(readOptionName(s))
	if region != "" && region != order.RegionGlobal {
		e.options.region = region
	}
}

// readCacheOptions notes whether the request asks OpenAI to cache its prompt for 12 hours.
func (e *Envelope) readCacheOptions(s *scan.Scanner) {
	s.Field("ttl", func() {
		if s.Word() == "12h" {
			e.options.longCache = true
		}
	})
}

// readOptionName reads a string. Google also accepts a number in its place, which becomes an unknown name.
func readOptionName(s *scan.Scanner) string {
	if s.Kind() == 0 {
		return string(s.Bytes(s.Skip()))
	}
	return s.Word()
}

// ChooseTier returns the tier that decides the price if a request or a response names two.
func ChooseTier(a, b string) string {
	if b == "" || order.IsPremiumTier(a) || a != "" && b == order.TierStandard {
		return a
	}
	return b
}

// NoteDefaultSearch records that the search tool has the form in which Codex offers it in every request. Such a
// request does not count as asking for a search, because Codex could otherwise not be used with a model whose
// searches have no price. The searches that it makes are charged all the same.
func (e *Envelope) NoteDefaultSearch() { e.options.defaultSearch = true }

// optionFeatures are the features of the tools and media that can have their own price.
const optionFeatures = correction.WebSearch | correction.FileSearch | correction.CodeExecution |
	correction.AudioInput | correction.AudioOutput | correction.ImageOutput

// ListOptions returns the options with their own price that a generation request asks for, each with a count of 1.
// removal says which tools the gateway removes from the request, and may be nil. A request may use more than it
// shows, for example through a stored prompt.
func (e *Envelope) ListOptions(rt Route, removal *Change) order.Breakdown {
	asked := order.Breakdown{Tier: e.options.tier, Region: e.options.region}
	if asked.Tier == order.TierStandard {
		asked.Tier = ""
	}
	if e.options.longCache {
		asked.CacheWrite1h = 1
	}
	if e.Features&optionFeatures == 0 {
		return asked
	}
	e.listToolOptions(&asked, removal)
	if e.options.defaultSearch && rt.API == "openai.responses" {
		asked.Searches = 0
	}
	if !strings.HasPrefix(rt.API, "openai.") {
		asked.FileSearches = 0 // Google charges for the tokens that a file search finds.
	}
	if e.fixed&StoredPrompt == StoredPrompt {
		return asked // Its features are only what it might use.
	}
	if e.Features&correction.AudioInput != 0 && e.Features&Media != Media { // A part of an unknown type has all three.
		asked.AudioInput = 1
	}
	if e.fixed&correction.AudioOutput != 0 {
		asked.AudioOutput = 1
	}
	if e.fixed&correction.ImageOutput != 0 && e.fixed&UnknownTool != UnknownTool && asked.Images == 0 {
		asked.ImageOutput = 1
	}
	return asked
}

func (e *Envelope) listToolOptions(asked *order.Breakdown, removal *Change) {
	features, tools := e.Features, e.Tools
	if removal != nil {
		features, tools, _ = e.Without(removal) // After an error, nothing is removed.
	}
	for i := range e.parts {
		tool := &e.parts[i]
		if !tool.tool() || tool.bits&features&optionFeatures == 0 {
			continue
		}
		count := findFeeCount(asked, tool.typ)
		if count != nil && (removal == nil || slices.Contains(tools, tool.typ)) {
			*count = 1
		}
	}
}

// OffersAdvisor reports whether the request lets its model consult a second model, whose work costs extra.
func (e *Envelope) OffersAdvisor() bool {
	for i := range e.parts {
		if tool := &e.parts[i]; tool.tool() && strings.HasPrefix(tool.typ, "advisor") {
			return true
		}
	}
	return false
}

// findFeeCount returns the count in b for the calls of a tool that has a fee, or nil for any other tool. It
// recognizes a tool by the words in its type, such as web_search_20250305, google_search or x_search.
func findFeeCount(b *order.Breakdown, toolType string) *int64 {
	has := func(word string) bool { return strings.Contains(toolType, word) }
	switch {
	case has("tool_search"):
		return nil
	case has("file_search"), has("collections_search"), has("document_search"):
		return &b.FileSearches
	case has("google_maps"):
		return &b.MapsSearches
	case has("search"):
		return &b.Searches
	case has("code_interpreter"):
		return &b.Containers
	case has("image_generation"):
		return &b.Images
	}
	return nil
}

// SearchesUnreported reports whether a request has run a web search that its usage may not count. Chat completions
// search once if they ask for it, and always with a search model. A streamed interaction only shows a tool call.
func SearchesUnreported(rt Route, asked *order.Breakdown, model string, toolCalls int64) bool {
	if rt.API == "openai.chat" {
		return asked.Searches > 0 || strings.Contains(model, "-search-")
	}
	return asked.Searches > 0 && toolCalls > 0 && rt.API == "gemini.interactions"
}
