package pricetable

import (
	"cmp"
	"regexp"

	"andon/internal/gateway/settings"
)

// toolFees are the fees of the tools that one provider runs. The table lists them for only some of the provider's
// models, or in entries of their own.
type toolFees struct {
	search, fileSearch, container, image settings.Amount
}

// sharedFees lists, by litellm_provider, the providers that charge for their tools in the same unit with every model.
// Google's unit depends on the model, Perplexity's models search without being asked, and resellers pass on each
// maker's fees.
//
// Its values are the fees that LiteLLM 1.115.1 keeps in its code instead of its table, and that it takes from the price
// lists of OpenAI and xAI. A fee in the table replaces them.
var sharedFees = map[string]toolFees{
	"openai":                     {fileSearch: "0.0025"},
	"xai":                        {search: "0.005"},
	"azure":                      {},
	"anthropic":                  {},
	"vertex_ai-anthropic_models": {},
}

// sizedImageModel matches the entries with the price of one image of OpenAI's image tool, such as
// high/1024-x-1536/gpt-image-1. The table has that price under input_cost_per_image.
var sizedImageModel = regexp.MustCompile(`[0-9]+-x-[0-9]+/gpt-image-`)

// collectToolFees returns the highest fee that the table has for each tool, by litellm_provider.
func collectToolFees(models map[string]map[string]any) map[string]toolFees {
	byProvider := map[string]toolFees{}
	for key, fields := range models {
		provider := readProvider(fields)
		if _, sharesFees := sharedFees[provider]; !sharesFees {
			continue
		}
		c := &converter{Fields: fields, ZeroIsUnknown: true}
		fees := byProvider[provider]
		c.readSearchPrice(searchKey)
		raiseAmount(&fees.search, c.price.PerSearch)
		raiseAmount(&fees.fileSearch, c.readAmount(fileSearchKey, fields[fileSearchKey], 1e-3))
		raiseAmount(&fees.container, c.readAmount(containerKey, fields[containerKey], 1))
		if sizedImageModel.MatchString(key) {
			raiseAmount(&fees.image, c.readAmount(key, fields["input_cost_per_image"], 1))
			raiseAmount(&fees.image, c.readAmount(key, fields["output_cost_per_image"], 1))
		}
		byProvider[provider] = fees
	}
	for provider, unlisted := range sharedFees {
		fees := byProvider[provider]
		fees.search = cmp.Or(fees.search, unlisted.search)
		fees.fileSearch = cmp.Or(fees.fileSearch, unlisted.fileSearch)
		byProvider[provider] = fees
	}
	return byProvider
}

// isConversational reports whether the model answers in conversations, in which callers choose tools and media.
func (c *converter) isConversational() bool {
	mode := c.readText("mode")
	return mode == "chat" || mode == "responses"
}

// addToolFees gives the model its provider's fee for each tool that has none in its own entry.
func (c *converter) addToolFees() {
	if !c.isConversational() || c.price.IsZero() {
		return
	}
	if c.price.PerGroundedPrompt == "" {
		c.price.PerSearch = cmp.Or(c.price.PerSearch, c.toolFees.search)
	}
	c.price.PerFileSearch = cmp.Or(c.price.PerFileSearch, c.toolFees.fileSearch)
	c.price.PerContainer = cmp.Or(c.price.PerContainer, c.toolFees.container)
	c.price.PerImage = cmp.Or(c.price.PerImage, c.toolFees.image)
}
