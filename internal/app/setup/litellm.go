package setup

import (
	"cmp"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"andon/internal/domain/effect"
	"andon/internal/gateway/settings"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/yamlfile"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/internal/wire/wires"
)

// conversion is the state of FromLiteLLM.
type conversion struct {
	*source
	file      string
	out       *File
	variables []string                 // that the new file needs
	newKeys   map[[2]value]string      // the variable that was chosen for an address and a key
	reserved  map[string]bool          // names of models and variables that the configuration uses
	byName    map[string]int           // the index in out.Models for each name and alias
	bySource  map[string]string        // the first model for each settings.SourceID
	upstreams map[string]bool          // the names in out.Upstreams
	origins   map[string]*deployment   // the entry from which each of out.Models comes
	aliases   []*yamlfile.Node         // with the alias as Key and the model as value
	groups    map[string][]*deployment // by model_name, in the order in which LiteLLM prefers them
	rules     []fallbackRule
	notes     []*note
	notesByID map[string]*note
}

// FromLiteLLM converts the configuration of LiteLLM's proxy. It returns the new file, whose notes say what was not
// converted, and the environment variables that the new file needs.
//
// A provider's usual key variable is used only for that provider's own address. A model is left out if its address
// is in doubt. Neither the file nor an error contains a key.
func FromLiteLLM(file string, lookup func(string) (string, bool)) (out *File, variables []string, err error) {
	s, err := readSource(file, lookup)
	if err != nil {
		return nil, nil, err
	}
	switch list := s.root.Get("model_list"); {
	case list == nil || len(list.Items) == 0:
		return nil, nil, fmt.Errorf("%s has no model_list with entries. Use the file that you pass to LiteLLM with --config", file)
	case len(list.Items) > maxImportModels:
		return nil, nil, fmt.Errorf("%s has more than %d models. Import them in parts", file, maxImportModels)
	}
	c := &conversion{source: s, file: filepath.Clean(file), out: &File{}, newKeys: map[[2]value]string{},
		reserved: map[string]bool{}, byName: map[string]int{}, bySource: map[string]string{},
		upstreams: map[string]bool{}, origins: map[string]*deployment{}, notesByID: map[string]*note{},
		groups: map[string][]*deployment{}}
	c.aliases = slices.Concat(c.readSection("router_settings", "model_group_alias"), c.readSection("litellm_settings", "model_alias_map"))
	for _, alias := range c.aliases {
		c.reserved[alias.Key] = true
	}
	c.readFallbackRules()
	for _, d := range c.readDeployments() {
		c.addModel(d)
		c.noteUnread(d.entry)
		c.noteUnread(d.credential)
	}
	if len(c.out.Models) == 0 {
		return nil, nil, fmt.Errorf("none of the models in %s can be converted.\n%s", file, c.formatNotes(leftOut)[0])
	}
	c.addAliases()
	c.addFallbacks()
	c.notePricesFile()
	c.readSection("credential_list")
	c.noteUnread(c.root)
	c.out.Notes = append([]string{"Converted from " + oneLine(file) + "."},
		c.formatNotes(lostProtection, publicDefault, leftOut, newKey, differs, harmless)...)
	return c.out, c.variables, nil
}

// readSection returns the contents of a list or map, and marks it as read.
func (c *conversion) readSection(keys ...string) []*yamlfile.Node {
	section := c.root.Get(keys...)
	c.read[section] = len(section.Children()) > 0
	return section.Children()
}

// readDeployments returns the entries that can be converted, in the order in which LiteLLM prefers them.
func (c *conversion) readDeployments() (deployments []*deployment) {
	rank := func(entry *yamlfile.Node) float64 {
		order, _ := c.readNumber(entry.Get("litellm_params", "order"))
		return cmp.Or(order, math.Inf(1))
	}
	entries := c.readSection("model_list")
	slices.SortStableFunc(entries, func(a, b *yamlfile.Node) int { return cmp.Compare(rank(a), rank(b)) })
	firstRank := map[string]float64{}
	for _, entry := range entries {
		d, err := c.readDeployment(entry)
		firstRank[d.name] = cmp.Or(firstRank[d.name], rank(entry))
		alias := slicesx.Find(c.aliases, func(a *yamlfile.Node) bool { return a.Key == d.name && c.aliasTarget(a) != d.name })
		switch {
		case err != nil:
		case alias != nil:
			err = fmt.Errorf("%s sends its requests to another model", alias.Path)
		case c.groups[d.name] == nil && rank(entry) > firstRank[d.name]:
			err = fmt.Errorf("it is only a backup for another deployment of %s, which is also left out", d.name)
		}
		c.reserved[d.name] = true
		if err != nil {
			c.note(leftOut, entry, cmp.Or(d.name, "This entry")+" is left out: "+err.Error())
			continue
		}
		if !d.needsNewKey {
			c.reserved[d.key.variable] = true
		}
		deployments = append(deployments, d)
		c.groups[d.name] = append(c.groups[d.name], d)
	}
	return deployments
}

// addModel adds a deployment. A further deployment of a name gets a name of its own. A further name for the same
// model becomes an alias, unless it has its own key, timeout, price or fallbacks.
func (c *conversion) addModel(d *deployment) {
	m := settings.Model{Name: d.name, Upstream: c.addUpstream(d), Price: c.readPrice(d)}
	if d.isDefaulted {
		c.noteDefaultAddress(d)
	}
	c.noteAPIs(d)
	sourceID := d.identifySource()
	if first := c.findOrigin(d.name); first != nil {
		m.Name = uniqueName(d.name, "-", func(name string) bool { return c.reserved[name] })
		c.reserved[m.Name] = true
		d.parent = first
	} else if same := c.findModel(c.bySource[sourceID]); same != nil {
		if same.Upstream == m.Upstream && c.failsOverAlike(same.Name, m.Name) && (m.Price.Equal(same.Price) || m.Price.IsZero()) {
			same.Aliases = append(same.Aliases, m.Name)
			c.byName[m.Name] = c.byName[same.Name]
			return
		}
		d.parent = c.origins[same.Name]
	}
	d.importedAs = m.Name
	if d.model != m.Name {
		m.UpstreamModel = d.model
	}
	c.bySource[sourceID] = cmp.Or(c.bySource[sourceID], m.Name)
	c.byName[m.Name], c.origins[m.Name] = len(c.out.Models), d
	c.out.Models = append(c.out.Models, m)
}

// noteAPIs says which of the APIs that LiteLLM offers for every model a deployment no longer has.
func (c *conversion) noteAPIs(d *deployment) {
	switch d.wire() {
	case effect.AllAPIs:
		c.note(differs, d.entry, "Anthropic serves this model through /v1/messages and /v1/chat/completions only. "+
			"In Chat Completions, it ignores some fields that LiteLLM translates, such as response_format")
	case openai.Wire.Name():
		c.note(differs, nil, "Andon does not translate between APIs, so upstreams with wire: openai do not serve /v1/messages, "+
			"which Claude Code uses, or Gemini's own API. If a server has these routes itself, set wire: all")
	}
}

// addUpstream returns the name of the upstream for a deployment. Deployments share one only if all its settings agree.
func (c *conversion) addUpstream(d *deployment) string {
	p, host := d.provider, parseAddress(d.address.text)
	u := settings.Upstream{Wire: d.wire(), BaseURL: cmp.Or(c.useVariable(d.address.variable), d.address.text),
		Key: c.useVariable(c.keyVariable(d)), AnswerWithin: d.timeout}
	if u.Wire == wires.Anthropic {
		u.InferenceGeo = c.resolve(d.params.Get("inference_geo")).text
	}
	if !isProviderAddress(d.address) {
		u.Server = p.server
	}
	name, isOwn := p.prefix, p.owns(d.address)
	switch {
	case p.server == wire.Ollama:
	case p.isAzure() && isOwn && host.Host != "":
		name, _, _ = strings.Cut(host.Hostname(), ".")
	case p.wire != "" && !isOwn:
		c.note(differs, d.entry, "Andon does not translate between APIs, so callers of this model must use the API of "+u.Wire)
	case !isOwn && host.Host != "" && host.Path == "":
		c.note(differs, d.entry, "Andon adds /v1 to this address, and LiteLLM does not")
	}
	if p.baseURL != "" && !isOwn {
		name += "-compatible"
	}
	for i, have := range c.out.Upstreams {
		if have.BaseURL == u.BaseURL && have.Key == u.Key && have.Wire == u.Wire && have.AnswerWithin == u.AnswerWithin && have.InferenceGeo == u.InferenceGeo {
			c.out.Upstreams[i].Server = cmp.Or(have.Server, u.Server)
			return have.Name
		}
	}
	u.Name = uniqueName(name, "-", func(name string) bool { return c.upstreams[name] })
	c.upstreams[u.Name] = true
	c.out.Upstreams = append(c.out.Upstreams, u)
	return u.Name
}

// keyVariable returns the variable for a deployment's key, and chooses a new one if it needs that.
func (c *conversion) keyVariable(d *deployment) string {
	if !d.needsNewKey {
		return d.key.variable
	}
	id := [2]value{d.address, d.key}
	if c.newKeys[id] != "" {
		return c.newKeys[id]
	}
	server := cmp.Or(d.address.variable, parseAddress(d.address.text).Host)
	name := variableName("UPSTREAM_" + server + "_API_KEY")
	if d.provider.owns(d.address) {
		name = d.provider.keyVariables()[0]
	}
	name = uniqueName(name, "_", func(name string) bool {
		current, _ := c.lookup(name) // The usual variable may hold the key of another account.
		return c.reserved[name] || name == d.provider.keyVariables()[0] && current != "" && current != d.key.text
	})
	c.newKeys[id], c.reserved[name] = name, true
	if d.address.variable != "" {
		server = "the server whose address is in " + server
	}
	why := "Keys are not copied"
	if d.key.variable != "" {
		why = "Andon sends " + d.key.variable + " only to its own provider"
	}
	c.note(newKey, d.entry, fmt.Sprintf("%s. Put the key for %s into the variable %s", why, server, name))
	return name
}

// useVariable returns how the new file refers to a variable, or "" if name is empty.
func (c *conversion) useVariable(name string) string {
	if name == "" {
		return ""
	}
	c.variables = slicesx.AppendUnique(c.variables, name)
	return "${" + name + "}"
}

// uniqueName returns wanted, with a number if that name is taken.
func uniqueName(wanted, separator string, isTaken func(string) bool) string {
	name := wanted
	for n := 2; isTaken(name); n++ {
		name = wanted + separator + strconv.Itoa(n)
	}
	return name
}

// findModel returns the converted model that has this name or alias, or nil.
func (c *conversion) findModel(name string) *settings.Model {
	if i, ok := c.byName[name]; ok {
		return &c.out.Models[i]
	}
	return nil
}

// findOrigin returns the deployment behind the converted model that has this name or alias, or nil.
func (c *conversion) findOrigin(name string) *deployment {
	m := c.findModel(name)
	if m == nil {
		return nil
	}
	return c.origins[m.Name]
}

func (c *conversion) aliasTarget(alias *yamlfile.Node) string {
	return c.resolve(cmp.Or(alias.Get("model"), alias)).textOrVariable()
}

func (c *conversion) addAliases() {
	for _, alias := range c.aliases {
		switch m := c.findModel(c.aliasTarget(alias)); {
		case m == nil:
			c.note(leftOut, alias, "This alias is left out: there is no model "+c.aliasTarget(alias))
		case alias.Key == "" || strings.ContainsAny(alias.Key, "*$"):
			c.note(leftOut, alias, "This alias is left out, because its name is empty or contains * or $")
		case c.findModel(alias.Key) == nil:
			m.Aliases, c.byName[alias.Key] = append(m.Aliases, alias.Key), c.byName[m.Name]
		}
	}
}
