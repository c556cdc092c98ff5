package catalog

import (
	"cmp"
	"reflect"

	"andon/internal/domain/spend"
	"andon/internal/gateway/pricetable"
	"andon/order"
)

// lookUpPrice combines a model's own price with the entry that the prices file has for its upstream and its name
// there. Without a complete own price, a fine-tune or an unknown model that the file lacks has no price.
// A deployment then inherits that of its model.
func (m *Model) lookUpPrice() {
	if !pricetable.ReplacesEntry(m.ownPrice) {
		m.EffectivePrice = pricetable.Combine(m.ownPrice, m.Catalog.Prices.Find(m.Upstream, m.UpstreamModel))
	}
	if m.EffectivePrice == nil && m.isResold() {
		m.EffectivePrice = pricetable.Combine(m.ownPrice, m.findInheritedPrice())
	}
}

// lookUpPriceOr is lookUpPrice for a copy of a model with another name or version. It keeps the original's price if the
// file lacks that name.
func (m *Model) lookUpPriceOr(original *Model) {
	m.lookUpPrice()
	if m.EffectivePrice == nil || m.EffectivePrice.FileEntry == "" {
		m.EffectivePrice = original.EffectivePrice
	}
}

// FindPrice implements spend.PriceFinder. The name is that of a second model, such as an advisor.
func (m *Model) FindPrice(name string) *order.Price {
	other := m.findSecond(name)
	if other == nil {
		return nil
	}
	return other.EffectivePrice
}

// findSecond returns the model that a response of m names, or nil. It prefers a model of m's own upstream.
func (m *Model) findSecond(name string) *Model {
	if m.Catalog == nil {
		return nil
	}
	for _, other := range m.Catalog.Hosted {
		if other.Upstream == m.Upstream && other.UpstreamModel == name {
			return other
		}
	}
	return m.Catalog.Resolve(name)
}

// findRecorded returns the configured model of a recorded request, or nil. The derivative counts if it is configured.
func (k *Catalog) findRecorded(name, derivative string) *Model {
	return cmp.Or(k.ByName[derivative], k.ByName[name])
}

// LacksPrice reports whether the model of a recorded request is configured without a price.
func (k *Catalog) LacksPrice(name, derivative string) bool {
	m := k.findRecorded(name, derivative)
	return m != nil && m.EffectivePrice == nil
}

// FindTariff returns the current prices for a recorded request.
func (k *Catalog) FindTariff(name, derivative, version string) spend.Tariff {
	m := k.findRecorded(name, derivative)
	if m == nil {
		return spend.Tariff{}
	}
	configured := m
	if version != "" && version != m.Version {
		m = cmp.Or(m.findVersion(version), m)
	}
	return spend.Tariff{Price: cmp.Or(m.EffectivePrice, configured.EffectivePrice), Models: m}
}

// findVersion returns a configured model at a listed version or a dated snapshot, or nil.
func (m *Model) findVersion(version string) *Model {
	if listed := m.AtPinned(version); listed != nil {
		return listed
	}
	if named := m.Catalog.Resolve(version); named != nil && named.CountsAs == m.CountsAs {
		return named
	}
	return nil
}

// listVersionPrices returns the prices of the listed versions that differ from the model's own, or nil.
func (m *Model) listVersionPrices() map[string]*order.Price {
	var prices map[string]*order.Price
	for _, listed := range m.Versions {
		price := m.Catalog.FindTariff(m.Name, "", listed.Version).Price
		if reflect.DeepEqual(price, m.EffectivePrice) {
			continue
		}
		if prices == nil {
			prices = map[string]*order.Price{}
		}
		prices[listed.Version] = price
	}
	return prices
}
