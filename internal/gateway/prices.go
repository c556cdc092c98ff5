package gateway

// lookUpPrice gives a model the price that the prices file has for its upstream and its name there, unless the model
// has a price of its own. A version, a fine-tune or an unknown model that the file lacks has no price.
func (m *model) lookUpPrice() {
	if m.price == nil || m.price.FileEntry != "" {
		m.price = m.catalog.prices.Find(m.Upstream, m.UpstreamModel)
	}
}

// lookUpPriceOfSynonym is lookUpPrice after a model got another name for the same version. It keeps the price if the
// file lacks that name.
func (m *model) lookUpPriceOfSynonym(original *model) {
	m.lookUpPrice()
	if m.price == nil {
		m.price = original.price
	}
}
