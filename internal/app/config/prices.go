package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// PricesFile is the path of the setting that names a table of prices.
const PricesFile = "gateway.prices_file"

// loadedPrices is the result of reading the prices file.
type loadedPrices struct {
	table *pricetable.Table
	err   error
}

// Prices returns the table in gateway.prices_file, or nil without that setting. It reads the file only once, so that
// the gateway gets the prices that were checked.
func (c *Config) Prices() (*pricetable.Table, error) {
	if c.Gateway.PricesFile == "" {
		return nil, nil
	}
	if c.prices == nil {
		c.prices = &loadedPrices{}
		c.prices.table, c.prices.err = pricetable.Read(c.Gateway.PricesFile, c.Gateway.Upstreams)
	}
	if err := c.prices.err; err != nil {
		return nil, c.Fault(PricesFile, err.Error())
	}
	return c.prices.table, nil
}

// FindPrice returns a model's price from its own setting and the prices file, or nil.
func (c *Config) FindPrice(m *settings.Model) *order.Price {
	table, _ := c.Prices() // A control plane runs without the file.
	return pricetable.Combine(m.Price.Parse(), table.Find(m.Upstream, cmp.Or(m.UpstreamModel, m.Name)))
}

// AdoptPrices takes over the prices file of a configuration that was reloaded.
func (c *Config) AdoptPrices(next *Config) {
	c.Gateway.PricesFile = next.Gateway.PricesFile
	next.Prices() // Copies of c then share the result, and none of them reads the file.
	c.prices = next.prices
}

// hasOtherPrices reports whether the contents of the prices file differ in the next configuration.
func (c *Config) hasOtherPrices(next *Config) bool {
	before, _ := c.Prices()
	after, _ := next.Prices()
	return !before.Equal(after)
}

func (k *checker) checkPricesFile() {
	if _, err := k.c.Prices(); err != nil {
		k.errs = append(k.errs, err)
	}
}

// warnOfMissingPrices gives one warning for all models and versions that get no price, and one for each own
// price that lacks the higher rates of its entry.
func (k *checker) warnOfMissingPrices() {
	table, _ := k.c.Prices()
	if table == nil {
		return
	}
	var unpriced, reasons []string
	var firstSetting string
	check := func(at, what, upstream, name string) {
		if table.Find(upstream, name) != nil {
			return
		}
		firstSetting = cmp.Or(firstSetting, at)
		unpriced = append(unpriced, what)
		reason := table.ExplainMissing(upstream, name)
		if (len(unpriced) == 1 || table.HasEntry(upstream, name)) && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	for i, m := range k.c.Gateway.Models {
		at := fmt.Sprintf("gateway.models[%d]", i)
		own := m.Price.Parse()
		k.warnOfLostSurcharges(at+".price", own, table.Find(m.Upstream, cmp.Or(m.UpstreamModel, m.Name)))
		if pricetable.Combine(own, nil) != nil { // It needs no entry.
			continue
		}
		check(at, m.Name, m.Upstream, cmp.Or(m.UpstreamModel, m.Name))
		for j, v := range m.Versions {
			if v.Version != m.Version {
				check(fmt.Sprintf("%s.versions[%d]", at, j), m.Name+" version "+v.Version, cmp.Or(v.Upstream, m.Upstream), cmp.Or(v.UpstreamModel, v.Version))
			}
		}
	}
	const advice = "Use a newer table, or set a price with input_per_m and output_per_m, or with per_request"
	switch {
	case len(unpriced) == 1:
		k.fail(firstSetting, fmt.Sprintf("spend limits will refuse %s, because it gets no price from %s: %s. %s", unpriced[0], PricesFile, reasons[0], advice))
	case len(unpriced) > 1:
		k.fail(PricesFile, fmt.Sprintf("spend limits will refuse %s, because they get no price from this file. For example, %s. %s",
			words.And(unpriced), strings.Join(reasons, "; "), advice))
	}
}

// warnOfUnknownPriceKeys gives one warning for all keys that Andon does not know in the entries that the gateway uses.
func (k *checker) warnOfUnknownPriceKeys() {
	table, _ := k.c.Prices()
	if table == nil {
		return
	}
	var used []string
	use := func(price *order.Price) {
		if price != nil {
			used = append(used, price.FileEntry)
		}
	}
	for _, m := range k.c.Gateway.Models {
		if pricetable.ReplacesEntry(m.Price.Parse()) {
			continue
		}
		use(table.Find(m.Upstream, cmp.Or(m.UpstreamModel, m.Name)))
		for _, v := range m.Versions {
			use(table.Find(cmp.Or(v.Upstream, m.Upstream), cmp.Or(v.UpstreamModel, v.Version)))
		}
	}
	keys, entries := table.ListUnknownKeys(used, k.c.Gateway.UnknownModels != "refuse")
	if len(keys) == 0 {
		return
	}
	const maxNames = 5
	quote := func(name string) string { return fmt.Sprintf("%.80q", name) }
	k.fail(PricesFile, fmt.Sprintf("the file has prices that Andon does not know for %s: %s. Spend limits do not count these prices, "+
		"and refuse any option that one of them names, such as web search. Upgrade Andon, or give the models their own price",
		words.AndFew(slicesx.Map(entries, quote), maxNames), words.AndFew(slicesx.Map(keys, quote), maxNames)))
}

// warnOfLostSurcharges warns if an own price replaces an entry that has higher rates for some requests.
func (k *checker) warnOfLostSurcharges(at string, own, entry *order.Price) {
	lost := pricetable.ListLostSurcharges(own, entry)
	if len(lost) > 0 {
		k.fail(at, fmt.Sprintf("this price replaces the entry %q of %s, and lacks its higher rates for %s. "+
			"Add them under tiers, or remove input_per_m, output_per_m and per_request to keep the entry's rates", entry.FileEntry, PricesFile, words.And(lost)))
	}
}
