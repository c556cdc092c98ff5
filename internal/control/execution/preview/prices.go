package preview

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/fleet"
	"andon/internal/lib/words"
	"andon/order"
)

// maxNamedModels limits the models that one warning about prices names.
const maxNamedModels = 10

// findSpendField returns the field in which a correction caps spending, or "" if it does not.
func findSpendField(cor *correction.Correction) string {
	if cor.IsSpendLimit() {
		return "params.amount"
	}
	if _, capsSessions := cor.Params.Clamp["session_spend"]; capsSessions {
		return "params.clamp.session_spend"
	}
	return ""
}

// countsSpend reports whether a cap on spending counts a gateway's requests to a model. base may be empty.
func countsSpend(cor *correction.Correction, pt *fleet.Point, model, base string) bool {
	scope := cor.Scope.Models
	isInScope := len(scope) == 0 || slices.Contains(scope, model) || base != "" && slices.Contains(scope, base)
	return isInScope && pt.CountsSpend(model)
}

// priceWarnings names the models that a cap on spending reaches, and whose price is missing or implausible.
func priceWarnings(cor *correction.Correction, live []*fleet.Point) (out []api.Warning) {
	field := findSpendField(cor)
	if field == "" {
		return nil
	}
	for _, pt := range live {
		var unpriced, perToken []string
		for _, model := range pt.Unpriced {
			if countsSpend(cor, pt, model, "") {
				unpriced = append(unpriced, model)
			}
		}
		for _, m := range pt.Names() {
			if m.Price.LooksPerToken() && countsSpend(cor, pt, m.Name, m.Base) {
				perToken = append(perToken, m.Name)
			}
		}
		if unpriced != nil {
			out = append(out, warn("no_price", field, "Gateway %s will refuse every matching request to %s, because a spending cap needs the model's price. Set the price in gateway.models.",
				pt.Gateway, listModels(unpriced)))
		}
		if perToken != nil {
			out = append(out, warn("price_per_token", field, "On gateway %s, the price of %s is so low that it looks like the price of one token, so this cap may allow a million times its amount. "+
				"Set prices in US dollars per million tokens in gateway.models.", pt.Gateway, listModels(perToken)))
		}
	}
	return out
}

func listModels(models []string) string {
	return strings.Join(words.FewItems(models, maxNamedModels), ", ")
}

// optionWarnings names the options of requests that a cap on spending refuses, and the gateways that are too old
// to price options. Most models lack some rate, so a missing one is no reason to doubt the correction.
func optionWarnings(cor *correction.Correction, live []*fleet.Point) (out []api.Warning) {
	field := findSpendField(cor)
	if field == "" {
		return nil
	}
	var missing missingRates
	var older []string
	for _, pt := range live {
		for _, m := range pt.Names() {
			switch {
			case m.Price == nil || m.Price.IsFree() || !countsSpend(cor, pt, m.Name, m.Base):
			case slices.Contains(pt.Features, order.FeaturePriceOptions):
				missing.add(m.Name, m.Price.ListUnpricedOptions())
			case !slices.Contains(older, pt.Gateway):
				older = append(older, pt.Gateway)
			}
		}
	}
	if len(missing.options) > 0 {
		out = append(out, warn("no_option_price", field, "Requests will be refused if they use an option that has no price: %s. To allow an option, add its rate to the model's price in gateway.models.",
			missing.describe()))
	}
	if older != nil {
		out = append(out, warn("no_option_price", field, "An earlier release runs on %s. It counts service tiers, audio and second models at the plain token prices, and does not count searches. Upgrade to count what the provider bills.",
			words.Few(older, maxNamedModels)))
	}
	return out
}

// missingRates collects the models that lack a price for each option.
type missingRates struct {
	options []string            // in the order in which they were found
	models  map[string][]string // by option
}

func (r *missingRates) add(model string, options []order.UnpricedOption) {
	if r.models == nil {
		r.models = map[string][]string{}
	}
	for _, option := range options {
		models := r.models[option.Name]
		if models == nil {
			r.options = append(r.options, option.Name)
		}
		if !slices.Contains(models, model) {
			r.models[option.Name] = append(models, model)
		}
	}
}

// describe lists the options with their models. Options that the same models lack are listed together.
func (r *missingRates) describe() string {
	var lists []string
	optionsOf := map[string][]string{}
	for _, option := range r.options {
		models := listModels(slices.Sorted(slices.Values(r.models[option])))
		if optionsOf[models] == nil {
			lists = append(lists, models)
		}
		optionsOf[models] = append(optionsOf[models], option)
	}
	var parts []string
	for _, models := range lists {
		parts = append(parts, words.And(optionsOf[models])+" ("+models+")")
	}
	return strings.Join(parts, "; ")
}
