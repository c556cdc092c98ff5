package setup

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"andon/internal/gateway/pricetable"
	"andon/internal/gateway/settings"
	"andon/internal/lib/yamlfile"
)

// readPrice converts a deployment's prices in the same way as those of a prices file. As in LiteLLM, litellm_params
// takes precedence over model_info.
func (c *conversion) readPrice(d *deployment) settings.Price {
	places := map[string]*yamlfile.Node{}
	fields := map[string]any{"litellm_provider": d.provider.prefix}
	for _, section := range []*yamlfile.Node{d.entry.Get("model_info"), d.params} {
		for _, n := range section.Children() {
			switch {
			case isEmpty(n):
			case pricetable.IsPriceKey(n.Key):
				places[n.Key] = n
				fields[n.Key] = c.readPriceValue(n)
			case n.Key == "mode":
				fields[n.Key] = n.Scalar
			case n.Key == "supports_audio_input":
				fields[n.Key] = strings.EqualFold(n.Scalar, "true")
			}
		}
	}
	region := pricetable.FindRegion(&settings.Upstream{BaseURL: d.address.text})
	price, problems := pricetable.Source{Model: d.model, Fields: fields, Region: region}.Convert()
	for _, problem := range problems {
		place := places[problem.Key]
		if place == nil {
			place = d.entry
		}
		if price.IsZero() {
			c.note(differs, place, "The model gets no price, because "+problem.Error())
		} else {
			c.note(differs, place, "The model's price is incomplete, because "+problem.Error())
		}
	}
	return price
}

// readPriceValue returns a setting as JSON would have it, except that numbers are texts.
func (c *conversion) readPriceValue(n *yamlfile.Node) any {
	v := c.resolve(n)
	switch {
	case n.Items != nil:
		var items []any
		for _, item := range n.Items {
			items = append(items, c.readPriceValue(item))
		}
		return items
	case n.Fields != nil:
		members := map[string]any{}
		for _, member := range n.Fields {
			members[member.Key] = c.readPriceValue(member)
		}
		return members
	case v.text != "":
		return v.text
	case v.variable != "":
		c.note(differs, n, "This setting is not converted, because the variable "+v.variable+" is not set")
	}
	return nil
}

// notePricesFile tells how to keep the prices that LiteLLM takes from its own table.
func (c *conversion) notePricesFile() {
	for _, m := range c.out.Models {
		if m.Price.IsZero() && c.origins[m.Name].provider.owns(c.origins[m.Name].address) {
			c.note(differs, nil, "Andon has no built-in prices. To use LiteLLM's for models without a price, "+
				"set gateway.prices_file to a copy of its model_prices_and_context_window.json")
		}
	}
}

// formatPrice writes a price, or a part of one, on one line. It leaves out what is not set.
func formatPrice(v reflect.Value) string {
	var parts []string
	switch value := v.Interface().(type) {
	case settings.Amount, int:
		return fmt.Sprint(value)
	case string:
		return scalar(value)
	case map[string]settings.Amount:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			parts = append(parts, scalar(name)+": "+value[name].String())
		}
	case []settings.PriceTier:
		for i := range value {
			parts = append(parts, formatPrice(v.Index(i)))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	default:
		for _, field := range yamlfile.ListFields(v, "yaml") {
			if !field.Value.IsZero() {
				parts = append(parts, field.Name+": "+formatPrice(field.Value))
			}
		}
	}
	return "{" + strings.Join(parts, ", ") + "}"
}
