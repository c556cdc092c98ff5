package gateway

import "andon/internal/gateway/pricetable"

// lookUpPrice combines a model's own price with the entry that the prices file has for its upstream and its name
// there. Without a complete own price, a version, a fine-tune or an unknown model that the file lacks has no price.
func (m *model) lookUpPrice() {
	if !pricetable.ReplacesEntry(m.ownPrice) {
		m.price = pricetable.Combine(m.ownPrice, m.catalog.prices.Find(m.Upstream, m.UpstreamModel))
	}
}

// lookUpPriceOfSynonym is lookUpPrice after a model got another name for the same version. It keeps the price if the
// file lacks that name.
func (m *model) lookUpPriceOfSynonym(original *model) {
	m.lookUpPrice()
	if m.price == nil || m.price.FileEntry == "" {
		m.price = original.price
	}
}
