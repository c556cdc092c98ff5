package fleet

import (
	"cmp"
	"slices"

	"andon/internal/control/state"
	"andon/internal/domain/spend"
	"andon/order"
)

// priceList has the models that gateways have reported, by name.
type priceList map[string]*order.ModelNames

// NewTariffFinder returns a function that finds the current prices of a recorded request, whose own gateway may have
// left. If gateways differ, the first by name that has a price counts. The caller holds no lock.
func (c *Service) NewTariffFinder() func(name, derivative, version string) spend.Tariff {
	prices := priceList{}
	c.View(func(*state.State) {
		for _, p := range c.registry.Ordered() {
			for i := range p.Names() {
				prices.addModel(&p.Names()[i])
			}
		}
	})
	for _, m := range c.Cfg.Models {
		prices.addModel(&order.ModelNames{Name: m.Name, Price: m.Price})
	}
	return prices.findTariff
}

// addModel adds a model, unless the list has a price for it already.
func (l priceList) addModel(m *order.ModelNames) {
	known := l[m.Name]
	if known == nil || known.Price == nil && m.Price != nil {
		l[m.Name] = new(*m)
	}
}

// findTariff returns the prices of a model at a version. The derivative counts if it is configured.
func (l priceList) findTariff(name, derivative, version string) spend.Tariff {
	m := cmp.Or(l[derivative], l[name])
	if m == nil {
		return spend.Tariff{}
	}
	return spend.Tariff{Price: findVersionPrice(m, version), Models: l}
}

// FindPrice implements spend.PriceFinder.
func (l priceList) FindPrice(name string) *order.Price {
	if m := l[name]; m != nil {
		return m.Price
	}
	for _, m := range l {
		version, isVersion := m.Versions[name]
		if isVersion || slices.Contains(m.Aliases, name) {
			return findVersionPrice(m, version)
		}
	}
	return nil
}

// findVersionPrice returns the price of a model at a version, or nil if it has none.
func findVersionPrice(m *order.ModelNames, version string) *order.Price {
	if price, differs := m.VersionPrices[version]; differs {
		return price
	}
	return m.Price
}
