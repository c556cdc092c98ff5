package plan

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/words"
)

// Values of routes, and of models without a fallback.
const (
	RouteGateway = "gateway" // a gateway of yours is in between
	RoutePartner = "partner" // a partner serves the model and carries out corrections that you ask for
	RouteDirect  = "direct"  // neither is in between

	// NoFallback, as Model.Fallback, means that the model has none, for a reason.
	NoFallback = "none"
)

// Kinds lists the kinds of correction.
var Kinds = []string{string(correction.Stop), string(correction.Access), string(correction.Use), string(correction.Capability), string(correction.Rate)}

var (
	routes          = []string{RouteGateway, RoutePartner, RouteDirect}
	derivativeKinds = []string{"fine-tune", "alias", "distillation", "adapter"}
)

const day = correction.Duration(24 * 3600e9)

func (c *checker) models() {
	c.count("models", len(c.p.Models), MaxEntries)
	seen := map[string]string{} // all names by which a model is called
	once := func(path, name string) {
		c.value(path, name, correction.MaxValueBytes, true)
		if other := seen[name]; other != "" && name != "" {
			c.wrong(path, words.QuoteInput(name)+" is already the name of "+other+"; give each model and derivative a unique name")
			return
		}
		seen[name] = strings.TrimSuffix(path, ".name")
	}
	for i := range c.p.Models {
		once(at("models", i, "name"), c.p.Models[i].Name)
	}
	for i := range c.p.Models {
		m, path := &c.p.Models[i], func(field string) string { return at("models", i, field) }
		c.text(path("description"), m.Description, false)
		c.values(path("versions"), m.Versions, correction.MaxValueBytes, false)
		c.refs(path("surfaces"), "surfaces", m.Surfaces, true)
		c.ref(path("owner"), "teams", m.Owner, true)
		c.modelFallback(m, path)
		if c.count(path("derivatives"), len(m.Derivatives), maxRefs) {
			c.derivatives(m, path("derivatives"), once)
		}
	}
	c.fallbackCycles()
}

func (c *checker) modelFallback(m *Model, path func(string) string) {
	c.text(path("no_fallback"), m.NoFallback, m.Fallback == NoFallback)
	switch {
	case m.Fallback == NoFallback:
		return
	case m.NoFallback != "":
		c.wrong(path("no_fallback"), `this field applies only to models with "fallback: none"; set that, or remove no_fallback`)
	}
	if m.Fallback == "" || !c.ref(path("fallback"), "fallbacks", m.Fallback, false) {
		return
	}
	f := c.p.Fallback(m.Fallback)
	if f.Model == m.Name {
		c.wrong(path("fallback"), words.QuoteInput(m.Fallback)+" uses this same model, and a model cannot be its own fallback; choose another fallback")
	} else if !slices.Contains(f.For, m.Name) {
		c.wrong(path("fallback"), fmt.Sprintf("fallback %s does not list this model; add the model to fallbacks[%s].for", words.QuoteInput(m.Fallback), m.Fallback))
	}
}

// derivatives checks the fine-tunes and aliases of a model, and that none is derived from
// itself.
func (c *checker) derivatives(m *Model, path string, once func(path, name string)) {
	of := map[string]string{}
	for _, d := range m.Derivatives {
		of[d.Name] = d.Of
	}
	for i, d := range m.Derivatives {
		once(at(path, i, "name"), d.Name)
		c.word(at(path, i, "kind"), d.Kind, true, derivativeKinds...)
		if d.Of == "" || d.Of == m.Name {
			continue
		}
		if _, known := of[d.Of]; !known {
			names := []string{m.Name}
			for n := range of {
				names = append(names, n)
			}
			c.add(Fault{Position: c.p.Pos(at(path, i, "of")), Path: at(path, i, "of"), Near: Near(d.Of, names),
				Detail: words.QuoteInput(d.Of) + " is neither this model nor one of its derivatives; name the one that this derivative is based on"})
			continue
		}
		if way := cycle(d.Name, func(n string) string { return of[n] }); way != nil && way[0] == d.Name {
			c.wrong(at(path, i, "of"), "the derivatives form a cycle ("+arrows(way)+"); base one of them on the model itself")
		}
	}
}

// cycle follows next from a name. If it reaches a name twice, it returns the cycle, which
// begins and ends with that name; otherwise nil.
func cycle(from string, next func(string) string) []string {
	index := map[string]int{}
	var way []string
	for n := from; n != ""; n = next(n) {
		if i, been := index[n]; been {
			return append(way[i:], n)
		}
		index[n] = len(way)
		way = append(way, n)
	}
	return nil
}

func arrows(way []string) string {
	if len(way) > 8 {
		way = append(append([]string{}, way[:7]...), "…", way[len(way)-1])
	}
	return strings.Join(way, " → ")
}

// fallbackCycles refuses models that are fallbacks of each other in a cycle, since none would
// be left if all of them have to stop.
func (c *checker) fallbackCycles() {
	next := map[string]string{}
	for i := range c.p.Models {
		if f := c.p.Fallback(c.p.Models[i].Fallback); f != nil {
			next[c.p.Models[i].Name] = f.Model
		}
	}
	said := map[string]bool{}
	for i := range c.p.Models {
		m := &c.p.Models[i]
		way := cycle(m.Name, func(n string) string { return next[n] })
		if way == nil || way[0] != m.Name || said[m.Name] || next[m.Name] == m.Name {
			continue
		}
		for _, n := range way {
			said[n] = true
		}
		c.wrong(at("models", i, "fallback"), "the fallbacks form a cycle ("+arrows(way)+"); give one of these models \"fallback: none\" and a reason in no_fallback")
	}
}

func (c *checker) surfaces() {
	c.entries("surfaces", len(c.p.Surfaces), func(i int) string { return c.p.Surfaces[i].Name })
	for i := range c.p.Surfaces {
		s, path := &c.p.Surfaces[i], func(field string) string { return at("surfaces", i, field) }
		c.word(path("route"), s.Route, true, routes...)
		c.values(path("gateways"), s.Gateways, maxLine, false)
		if s.Route != RouteGateway && len(s.Gateways) > 0 {
			c.wrong(path("gateways"), "this field applies only to surfaces with \"route: gateway\"; remove it or change the route")
		}
		if c.line(path("url"), s.URL, false); s.URL != "" && s.Route != RouteGateway {
			c.wrong(path("url"), "this field applies only to surfaces with \"route: gateway\"; remove it or change the route")
		} else if u, err := url.Parse(s.URL); s.URL != "" && (err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "") {
			c.wrong(path("url"), "the URL must be the gateway's public base address, such as https://api.example.com, without a password or /v1")
		}
		c.ref(path("partner"), "partners", s.Partner, s.Route == RoutePartner)
		if s.Route != RoutePartner && s.Partner != "" {
			c.wrong(path("partner"), "this field applies only to surfaces with \"route: partner\"; remove it or change the route")
		}
		c.ref(path("owner"), "teams", s.Owner, true)
	}
	c.entries("partners", len(c.p.Partners), func(i int) string { return c.p.Partners[i].Name })
	for i := range c.p.Partners {
		p, path := &c.p.Partners[i], func(field string) string { return at("partners", i, field) }
		c.refs(path("contacts"), "contacts", p.Contacts, true)
		c.count(path("controls"), len(p.Controls), len(Kinds))
		for j, k := range p.Controls {
			c.word(at(path("controls"), j, ""), k, true, Kinds...)
		}
		c.distinct(path("controls"), p.Controls)
		c.length(path("within"), p.Within, correction.Duration(1e9), 30*day, false)
	}
}

func (c *checker) examples() {
	c.entries("examples", len(c.p.Examples), func(i int) string { return c.p.Examples[i].Name })
	for i, e := range c.p.Examples {
		c.text(at("examples", i, "text"), e.Text, true)
	}
}

func (c *checker) fallbacks() {
	c.entries("fallbacks", len(c.p.Fallbacks), func(i int) string { return c.p.Fallbacks[i].Name })
	for i := range c.p.Fallbacks {
		f, path := &c.p.Fallbacks[i], func(field string) string { return at("fallbacks", i, field) }
		if f.Name == NoFallback {
			c.wrong(path("name"), `the name "none" is reserved for models without a fallback; choose another name`)
		}
		c.ref(path("model"), "models", f.Model, true)
		c.refs(path("for"), "models", f.For, true)
		if slices.Contains(f.For, f.Model) && f.Model != "" {
			c.wrong(path("for"), words.QuoteInput(f.Model)+" cannot be its own fallback; remove it from this list")
		}
		if !(f.Capacity > 0 && f.Capacity <= 1e9) {
			c.wrong(path("capacity"), fmt.Sprintf("the capacity %v is out of range; enter the requests per second that the fallback can handle, above 0 and at most 1e9", f.Capacity))
		}
		c.refs(path("shares_with"), "threats", f.SharesWith, false)
		c.text(path("differences"), f.Differences, true)
	}
}
