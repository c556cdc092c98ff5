// Package pricetable reads prices in LiteLLM's format: its public table, model_prices_and_context_window.json, and the
// prices of one deployment in its configuration.
//
// The table gains new keys every month, so an unknown key never takes away the price of an ordinary request. If the key
// names an option, such as web search or a service tier, that option loses its price and spend limits refuse it.
// [Table.ListUnknownKeys] returns every unknown key for a warning. A price of zero counts as unknown.
package pricetable

import (
	"bytes"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
	"andon/order"
)

// PublicURL is the address from which LiteLLM loads its newest table.
const PublicURL = "https://raw.githubusercontent.com/BerriAI/litellm/main/model_prices_and_context_window.json"

// MaxFileSize is the limit for a table, in bytes. It is more than five times the size of LiteLLM's.
const MaxFileSize = 32 << 20

// Table holds the prices of a file for the upstreams of one configuration. It never changes. A nil Table has no prices.
type Table struct {
	entries map[string]*entry
	sellers map[string]*seller // by the name of the upstream
	digest  [sha256.Size]byte
}

// entry is one model in the file. It has either a price or a problem.
type entry struct {
	key      string
	price    *order.Price
	regional map[string]*order.Price // for the regions that cost more
	problem  string

	deprecationDate string // such as 2027-03-31; empty if the entry has no valid one

	window int64 // the most input tokens; 0 if the entry has no valid number

	provider    string   // the entry's litellm_provider
	unknownKeys []string // which the price leaves out
}

// Read reads a table from a file. An error says what is wrong with the file.
func Read(file string, upstreams []settings.Upstream) (*Table, error) {
	data, err := bounded.ReadFile(file, MaxFileSize)
	if err != nil {
		return nil, fmt.Errorf("cannot read the prices: %w", err)
	}
	t, err := Parse(data, upstreams)
	if err != nil {
		return nil, fmt.Errorf("cannot read the prices in %s: %w. Use a complete copy of LiteLLM's model_prices_and_context_window.json", file, err)
	}
	return t, nil
}

// Parse is Read for the contents of a file.
func Parse(data []byte, upstreams []settings.Upstream) (*Table, error) {
	members, err := decodeObject(data)
	if err != nil {
		return nil, err
	}
	t := &Table{entries: map[string]*entry{}, sellers: map[string]*seller{}, digest: sha256.Sum256(data)}
	models := map[string]map[string]any{}
	for key, value := range members {
		var fields map[string]any
		if key != "sample_spec" && json.Unmarshal(value, &fields, allowDuplicates) == nil {
			models[key] = fields
		}
	}
	fees := collectToolFees(models)
	for key, fields := range models {
		e := readEntry(Source{Model: key, Fields: fields, ZeroIsUnknown: true, toolFees: fees[readProvider(fields)]})
		if e != nil {
			e.deprecationDate = readDeprecationDate(fields)
			e.window = readWindow(fields)
			t.entries[key] = e
		}
	}
	t.addAliases(models)
	if t.CountPrices() == 0 {
		return nil, errors.New("the file has no model with a usable price, such as input_cost_per_token and output_cost_per_token")
	}
	providers := t.listProviders()
	for i := range upstreams {
		t.sellers[upstreams[i].Name] = identifySeller(&upstreams[i], providers)
	}
	return t, nil
}

// allowDuplicates lets the last of two members with one name count, as it does in LiteLLM.
var allowDuplicates = jsontext.AllowDuplicateNames(true)

func decodeObject(data []byte) (map[string]jsontext.Value, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	switch start := bytes.TrimSpace(text); {
	case len(start) == 0:
		return nil, errors.New("the file is empty")
	case start[0] == '<':
		return nil, errors.New("the file is a web page and not JSON, so download the raw file instead")
	}
	var members map[string]jsontext.Value
	if json.Unmarshal(text, &members, allowDuplicates) == nil {
		return members, nil
	}
	if err := textfile.CheckJSON(text); err != nil {
		return nil, fmt.Errorf("the file is not valid JSON: %w", err)
	}
	return nil, errors.New("the file is not a JSON object with an entry for each model")
}

// readEntry returns nil for an entry that has no prices.
func readEntry(source Source) *entry {
	key, fields := source.Model, source.Fields
	price, problems := source.Convert()
	var unknownKeys []string
	for _, problem := range problems {
		switch {
		case problem.IsUnknown && !price.IsZero():
			unknownKeys = append(unknownKeys, problem.Key)
		case !problem.IsOption:
			return &entry{key: key, problem: problem.Error()}
		}
	}
	if price.IsZero() && fields[inputKey] != nil { // Another seller's price for that name would only be a guess.
		return &entry{key: key, problem: "its price is zero, which counts as unknown"}
	}
	if price.IsZero() {
		return nil
	}
	e := &entry{key: key, price: parsePrice(key, price), provider: readProvider(fields), unknownKeys: unknownKeys}
	for field := range fields {
		region, isUplift := findUpliftRegion(field)
		if !isUplift {
			continue
		}
		if e.regional == nil {
			e.regional = map[string]*order.Price{}
		}
		source.Region = region
		price, _ = source.Convert()
		e.regional[region] = parsePrice(key, price)
	}
	return e
}

func readProvider(fields map[string]any) string {
	provider, _ := fields["litellm_provider"].(string)
	return provider
}

// maxWindow keeps a mistake in the file from overflowing.
const maxWindow = 1 << 40

func readWindow(fields map[string]any) int64 {
	tokens, ok := parseNumber(fields["max_input_tokens"])
	if !ok || tokens < 1 || tokens > maxWindow {
		return 0
	}
	return int64(tokens)
}

func readDeprecationDate(fields map[string]any) string {
	date, _ := fields["deprecation_date"].(string)
	if _, err := time.Parse(time.DateOnly, date); err != nil {
		return ""
	}
	return date
}

// addAliases gives each name such as claude-opus-latest the entry that it stands for. An alias of an alias gets none.
func (t *Table) addAliases(models map[string]map[string]any) {
	aliases := map[string]*entry{}
	for key, fields := range models {
		target, isAlias := fields["alias_of"].(string)
		if isAlias && t.entries[key] == nil && t.entries[target] != nil {
			aliases[key] = t.entries[target]
		}
	}
	maps.Copy(t.entries, aliases)
}

// CountPrices returns the number of names that have a price.
func (t *Table) CountPrices() (count int) {
	for _, e := range t.entries {
		if e.price != nil {
			count++
		}
	}
	return count
}

// ListUnknownKeys returns the keys that Andon does not know in some entries and in their dated snapshots, and the
// entries that have such keys. With wholeProviders, it also covers all other entries of the same providers.
func (t *Table) ListUnknownKeys(used []string, wholeProviders bool) (keys, entries []string) {
	for _, e := range t.entries {
		isRelated := func(name string) bool {
			other := t.entries[name]
			return other == e || strings.HasPrefix(e.key, name+"-20") || wholeProviders && other != nil && other.provider == e.provider
		}
		if len(e.unknownKeys) > 0 && slices.ContainsFunc(used, isRelated) {
			keys = append(keys, e.unknownKeys...)
			entries = append(entries, e.key)
		}
	}
	slices.Sort(keys)
	slices.Sort(entries)
	return slices.Compact(keys), slices.Compact(entries)
}

func parsePrice(key string, written settings.Price) *order.Price {
	price := written.Parse()
	if price != nil {
		price.FileEntry = key
	}
	return price
}

// listProviders returns the prefixes that the table's keys have.
func (t *Table) listProviders() map[string]bool {
	providers := map[string]bool{}
	for key := range t.entries {
		if prefix, _, found := strings.Cut(key, "/"); found {
			providers[prefix] = true
		}
	}
	return providers
}

// Equal reports whether two tables were read from files with the same contents.
func (t *Table) Equal(other *Table) bool {
	if t == nil || other == nil {
		return t == other
	}
	return t.digest == other.digest
}
