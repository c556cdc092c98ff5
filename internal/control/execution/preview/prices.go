package preview

import (
	"cmp"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/lib/words"
	"andon/order"
)

// maxNamedModels limits the models that one warning about prices names.
const maxNamedModels = 10

// maxExamples limits the models and the options in the warning about options, which most spend limits get.
const maxExamples = 3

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
func countsSpend(cor *correction.Correction, pt *registry.Point, model, base string) bool {
	scope := cor.Scope.Models
	isInScope := len(scope) == 0 || slices.Contains(scope, model) || base != "" && slices.Contains(scope, base)
	return isInScope && pt.CountsSpend(model)
}

// priceWarnings names the models that a cap on spending reaches, and whose price is missing or implausible.
func priceWarnings(cor *correction.Correction, live []*registry.Point) (out []api.Warning) {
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
			out = append(out, warn("no_price", field, "Gateway %s will refuse every matching request to %s, because a spending cap needs the model's price. Set the price in gateway.models, or set gateway.prices_file to a price table that lists the model.",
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

// optionWarnings names the options of requests that a cap on spending refuses.
// Most models lack some rate, so a missing one is no reason to doubt the correction.
func optionWarnings(cor *correction.Correction, live []*registry.Point) (out []api.Warning) {
	field := findSpendField(cor)
	if field == "" {
		return nil
	}
	var missing missingRates
	for _, pt := range live {
		for _, m := range pt.Names() {
			if m.Price != nil && !m.Price.IsFree() && countsSpend(cor, pt, m.Name, m.Base) {
				missing.add(m.Name, listUsableUnpricedOptions(m.Price))
			}
		}
	}
	if len(missing.options) > 0 {
		out = append(out, warn("no_option_price", field, "Requests to %s will be refused if they use an option that has no price, such as %s. The refusal names the rate to add to the model's price.",
			words.Few(missing.models, maxExamples), words.Either(missing.pickExamples())))
	}
	return out
}

// listUsableUnpricedOptions leaves out the models whose price shows that they write no text, and so take no such
// options: those for embeddings have no output rate, and those for images have only that of images.
func listUsableUnpricedOptions(price *order.Price) []order.UnpricedOption {
	onlyDraws := price.ImageOutputPerM != nil && *price.ImageOutputPerM == price.OutputPerM
	if price.OutputPerM == 0 || onlyDraws {
		return nil
	}
	return price.ListUnpricedOptions()
}

// missingRates collects the models that lack a price for some option.
type missingRates struct {
	models  []string
	options []string       // in the order in which they were found
	counts  map[string]int // of models, by option
}

func (r *missingRates) add(model string, options []order.UnpricedOption) {
	if len(options) == 0 || slices.Contains(r.models, model) {
		return
	}
	if r.counts == nil {
		r.counts = map[string]int{}
	}
	r.models = append(r.models, model)
	for _, option := range slices.Backward(options) { // Tools come last there, and make the best examples.
		if r.counts[option.Name] == 0 {
			r.options = append(r.options, option.Name)
		}
		r.counts[option.Name]++
	}
}

// pickExamples returns the options that most models lack.
func (r *missingRates) pickExamples() []string {
	slices.SortStableFunc(r.options, func(a, b string) int { return cmp.Compare(r.counts[b], r.counts[a]) })
	return r.options[:min(len(r.options), maxExamples)]
}
