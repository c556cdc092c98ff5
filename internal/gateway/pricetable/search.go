package pricetable

import (
	"strings"

	"andon/order"
)

func hasSearchFee(p *order.Price) bool { return p.PerSearch != nil || p.PerGroundedPrompt != nil }

// SearchesUnasked reports whether a model searches the web for chat requests that do not ask for it. Perplexity's
// models do, whatever their name, if their entry has a search fee. Its Sonar models also do at a reseller whose entry
// lacks the fee, and with an own price that has one. The name alone is not enough, since any model can have it.
func SearchesUnasked(price *order.Price, model string) bool {
	if price == nil {
		return false
	}
	if strings.Contains(price.FileEntry, "perplexity/") {
		return hasSearchFee(price) || strings.Contains(price.FileEntry, "sonar")
	}
	return hasSearchFee(price) && strings.Contains(model, "sonar")
}
