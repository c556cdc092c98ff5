package pricetable

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/vertex"
	"andon/internal/wire/wires"
	"andon/order"
)

// seller says where in the table the models of one upstream are.
type seller struct {
	prefixes []string // with their slash, the best first
	region   string   // see Source.Region
	isVertex bool
}

// anySeller stands for a server with all three APIs, or for an upstream that only Envoy or LiteLLM knows.
var anySeller = &seller{prefixes: []string{"openai/", "anthropic/", "gemini/"}}

// irregularProviders has the words in host names that do not spell their provider's prefix.
var irregularProviders = map[string][]string{
	"azure":              {"azure", "azure_ai"},
	"microsoft":          {"azure", "azure_ai"},
	"generativelanguage": {"gemini"},
	"aiplatform":         {"vertex_ai"},
	"mantle":             {"bedrock_mantle", "bedrock"},
	"vercel":             {"vercel_ai_gateway"},
	"volces":             {"volcengine"},
	"nvidia":             {"nvidia_nim"},
}

// identifySeller finds an upstream's provider by its host, or else by its name, or else by its API.
func identifySeller(u *settings.Upstream, providers map[string]bool) *seller {
	var names []string
	switch u.Wire {
	case wires.Bedrock:
		names = []string{"bedrock"}
	case wires.Vertex:
		names = []string{"vertex_ai"}
	default:
		names = findProviders(parseHost(u.BaseURL), providers)
		if names == nil {
			names = append(findProviders(strings.ToLower(u.Name), providers), u.Wire)
		}
	}
	s := &seller{region: FindRegion(u), isVertex: names[0] == "vertex_ai"}
	for _, name := range names {
		if name == "all" {
			s.prefixes = append(s.prefixes, anySeller.prefixes...)
			continue
		}
		if region := u.AWSRegion(); region != "" {
			s.prefixes = append(s.prefixes, name+"/"+region+"/")
		}
		s.prefixes = slicesx.AppendUnique(s.prefixes, name+"/")
	}
	return s
}

// findProviders returns the table's prefixes that a host or a name spells, such as together_ai for api.together.xyz.
func findProviders(text string, providers map[string]bool) (found []string) {
	words := strings.FieldsFunc(text, func(r rune) bool { return r == '.' || r == '-' })
	for _, word := range words {
		if names := irregularProviders[word]; names != nil {
			return slices.Clone(names)
		}
	}
	for _, word := range words {
		for _, name := range []string{word, word + "_ai", word + "ai"} {
			if providers[name] {
				found = append(found, name)
			}
		}
	}
	return found
}

func parseHost(baseURL string) string {
	u, err := url.Parse(baseURL)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Hostname())
}

// regionalEndpoint is the region of all locations of Vertex AI but the global one, which have one price.
const regionalEndpoint = "regional"

var regionalOpenAI = regexp.MustCompile(`^([a-z]+)\.api\.openai\.com$`)

// FindRegion returns the region for which an upstream may charge more, or "".
func FindRegion(u *settings.Upstream) string {
	host := parseHost(u.BaseURL)
	if match := regionalOpenAI.FindStringSubmatch(host); match != nil {
		return match[1]
	}
	isGlobal := u.Location == "global" || u.Location == "" && host == "aiplatform.googleapis.com" && u.Wire != wires.Vertex
	if !isGlobal && (u.Wire == wires.Vertex || strings.Contains(host, "aiplatform.")) {
		return regionalEndpoint
	}
	return ""
}

// Find returns the price of the model that an upstream knows by a name, or nil. It does not allocate for names of
// ordinary length, because requests for a snapshot or a pinned version call it.
func (t *Table) Find(upstream, name string) *order.Price {
	if t == nil {
		return nil
	}
	s := cmp.Or(t.sellers[upstream], anySeller)
	e := t.findEntry(s, name)
	if e == nil {
		return nil
	}
	if price, costsMore := e.regional[s.region]; costsMore {
		return price
	}
	return e.price
}

// FindDeprecationDate returns the day on which an upstream plans to withdraw a model, such as 2027-03-31, or "".
func (t *Table) FindDeprecationDate(upstream, name string) string {
	if t == nil {
		return ""
	}
	e := t.findEntry(cmp.Or(t.sellers[upstream], anySeller), name)
	if e == nil {
		return ""
	}
	return e.deprecationDate
}

// HasEntry reports whether the file lists a model, even with a price that cannot be used.
func (t *Table) HasEntry(upstream, name string) bool {
	return t.findEntry(cmp.Or(t.sellers[upstream], anySeller), name) != nil
}

// ExplainMissing says why Find returns no price.
func (t *Table) ExplainMissing(upstream, name string) string {
	s := cmp.Or(t.sellers[upstream], anySeller)
	if e := t.findEntry(s, name); e != nil {
		return fmt.Sprintf("the entry %q cannot be used: %s", e.key, e.problem)
	}
	return fmt.Sprintf("the file has no price for %q or %q", s.prefixes[0]+name, name)
}

func (t *Table) findEntry(s *seller, name string) *entry {
	if e := t.findByPrefixes(s, name); e != nil {
		return e
	}
	if plain := s.simplifyName(name); plain != name {
		return t.findByPrefixes(s, plain)
	}
	return nil
}

func (t *Table) findByPrefixes(s *seller, name string) *entry {
	var buffer [256]byte
	for _, prefix := range s.prefixes {
		key := append(append(buffer[:0], prefix...), name...)
		if e := t.entries[string(key)]; e != nil {
			return e
		}
	}
	return t.entries[name]
}

// simplifyName removes the parts of a name that the table leaves out: a resource's path, or the owner of a fine-tune.
func (s *seller) simplifyName(name string) string {
	if tuned, isTuned := strings.CutPrefix(name, "ft:"); isTuned {
		base, _, _ := strings.Cut(tuned, ":")
		return name[:len("ft:")+len(base)]
	}
	if s.isVertex && !vertex.IsEndpoint(name) {
		return vertex.Unqualified(name)
	}
	return strings.TrimPrefix(wires.WithoutARN(name), "models/")
}

// FindWindow returns the context window of a model in tokens, or 0.
func (t *Table) FindWindow(upstream, name string) int64 {
	if t == nil {
		return 0
	}
	e := t.findEntry(cmp.Or(t.sellers[upstream], anySeller), name)
	if e == nil {
		return 0
	}
	return e.window
}
