package registry

import (
	"cmp"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// Operators name models as callers do. What a name refers to is known from the
// configuration and from the gateways' heartbeats.

// ModelNames has the served models and their other names.
type ModelNames struct {
	Models  map[string]api.Model
	Catalog effect.Catalog                       // the same models, for the evaluator
	means   map[string][]meaning                 // names other than models' own; several meanings: gateways differ
	known   map[string]*correction.KnownVersions // by model
	others  []string                             // models for which a gateway accepts names that it does not know
	sources map[string][]order.ModelSource       // by model, from all gateways
	sold    map[string]bool                      // models that have no entry, but are named in the same_as of one
	sellers effect.SellerNames

	reported map[string][]*order.ModelNames // by entry: what each gateway says about it
	accounts map[string]account             // by upstream, for those whose provider has several
}

// meaning is what a name refers to at one gateway, or in the configuration.
type meaning struct {
	correction.ModelName
	by string // "": the configuration
}

// Models returns the configured models and those that gateways report.
func (c *Service) Models() map[string]api.Model { return c.ModelNames().Models }

// Catalog returns the same models as Models, for the evaluator.
func (c *Service) Catalog() effect.Catalog { return c.ModelNames().Catalog }

// Configure replaces the models of the configuration.
func (c *Service) Configure(models []api.Model) {
	c.Update(func(*state.State) {
		c.Cfg.Models = models
		c.names.Store(nil)
	})
}

// ModelNames returns the names of all models. The result is shared and read-only; it is
// computed again after a gateway reports a change.
func (c *Service) ModelNames() *ModelNames {
	if n := c.names.Load(); n != nil {
		return n
	}
	return core.Read(c.Core, func(*state.State) *ModelNames { return c.ModelNamesLocked() })
}

// ModelNamesLocked is ModelNames for a caller that holds mu. Whoever resets c.names holds it for writing.
func (c *Service) ModelNamesLocked() *ModelNames {
	if n := c.names.Load(); n != nil {
		return n
	}
	n := c.buildNames(c.Points, c.ordered)
	c.names.Store(n)
	if len(n.reported) > 0 {
		c.lastNames.Store(n)
	}
	return n
}

// buildNames returns the names of the configured models, and of those that some gateways report. The caller holds mu.
func (c *Service) buildNames(points map[string]*Point, ordered []*Point) *ModelNames {
	n := &ModelNames{Models: map[string]api.Model{}, means: map[string][]meaning{}, known: map[string]*correction.KnownVersions{},
		sources: map[string][]order.ModelSource{}, sold: map[string]bool{}, reported: map[string][]*order.ModelNames{}, accounts: map[string]account{}}
	for _, name := range slices.Sorted(maps.Keys(points)) {
		p := points[name]
		for _, m := range p.Models {
			if _, known := n.Models[m]; !known {
				n.Models[m] = api.Model{Name: m}
			}
		}
		for i := range p.names {
			n.add(&p.names[i], name)
			n.noteReport(&p.names[i])
			n.noteAccount(&p.names[i])
		}
		for m, versions := range p.Versions {
			n.know(m, "", versions...)
		}
	}
	for _, m := range c.Cfg.Models {
		if reports := n.reported[m.Name]; len(reports) > 0 { // Gateways can be updated without the control plane's own file.
			m.Version = chooseCurrentVersion(m.Version, reports)
		}
		names := order.ModelNames{Name: m.Name, Current: m.Version, Base: m.Base, Fallback: m.Fallback, Wire: m.Wire, Aliases: m.Aliases, Versions: m.Versions}
		told := n.Models[m.Name]
		if m.SameAs = told.SameAs; m.SameAs != "" && m.Version == "" { // Gateways find a seller's version in its model ID.
			names.Current = n.known[m.Name].Current[0]
		}
		n.add(&names, "")
		m.Aliases, m.Versions, m.Wire = told.Aliases, told.Versions, cmp.Or(told.Wire, m.Wire)
		if m.Aliases == nil && m.Versions == nil {
			m.Aliases, m.Versions = names.Aliases, names.Versions
		}
		n.Models[m.Name] = m
	}
	n.addSoldModels()
	n.addFormerNames()
	onStale, prices := staleSettings(points), agreedPrices(points)
	for name, m := range n.Models {
		m.OnStale, m.Price = onStale[name], prices[name]
		m.Defaults = listDifferingDefaults(n.reported[name])
		m.DeprecationDate = findEarliestDeprecation(n.reported[name])
		n.Models[name] = m
	}
	n.Catalog = effect.NewCatalog(n.listEntries(ordered))
	n.linkSameModels()
	n.indexSellers()
	return n
}

// findEarliestDeprecation returns the earliest date that a gateway reports for a model, or "". Their price tables can differ.
func findEarliestDeprecation(reports []*order.ModelNames) (earliest string) {
	for _, report := range reports {
		if date := report.DeprecationDate; date != "" && (earliest == "" || date < earliest) {
			earliest = date
		}
	}
	return earliest
}

// staleSettings returns api.Model.OnStale by model.
func staleSettings(points map[string]*Point) map[string]string {
	by := map[string]string{}
	for _, p := range points {
		own := map[string]string{}
		for i := range p.names {
			own[p.names[i].Name] = p.names[i].OnStale
		}
		for _, name := range p.Models {
			switch others, seen := by[name]; {
			case !slices.Contains([]string{"hold", "refuse", "fallback"}, own[name]), seen && others == "":
				by[name] = ""
			case seen && others != own[name]:
				by[name] = "mixed"
			default:
				by[name] = own[name]
			}
		}
	}
	return by
}

// sameNames reports whether a gateway's names for its models are unchanged.
func sameNames(a, b []order.ModelNames) bool {
	return slices.EqualFunc(a, b, func(a, b order.ModelNames) bool {
		return a.Name == b.Name && a.Current == b.Current && a.Base == b.Base && a.SameAs == b.SameAs && a.Fallback == b.Fallback && a.Wire == b.Wire && a.OnStale == b.OnStale && a.Others == b.Others && a.CallersKey == b.CallersKey && slices.Equal(a.Aliases, b.Aliases) && maps.Equal(a.Versions, b.Versions) &&
			slices.Equal(a.Sources, b.Sources) && maps.Equal(a.SentAs, b.SentAs) && slices.Equal(a.OwnUpstream, b.OwnUpstream) && samePrice(a.Price, b.Price) &&
			maps.EqualFunc(a.VersionPrices, b.VersionPrices, samePrice) && a.DeprecationDate == b.DeprecationDate &&
			a.Upstream == b.Upstream && a.OnAzure == b.OnAzure && a.ChatOnly == b.ChatOnly && a.IgnoresSchemas == b.IgnoresSchemas &&
			a.BaseVersion == b.BaseVersion && a.Format == b.Format && a.NoUpstream == b.NoUpstream && reflect.DeepEqual(a.Former, b.Former) &&
			a.Account == b.Account && a.Provider == b.Provider && a.Region == b.Region &&
			a.FailsOverIfFailing == b.FailsOverIfFailing && a.FailsOverIfWithdrawn == b.FailsOverIfWithdrawn
	})
}

// add adds a gateway's names for a model. If gateways differ about its fallback, the first
// one with any counts.
func (n *ModelNames) add(m *order.ModelNames, by string) {
	info := n.Models[m.Name]
	info.Name = m.Name
	info.Fallback = cmp.Or(info.Fallback, m.Fallback)
	info.Base = cmp.Or(info.Base, m.Base)
	if info.SameAs = cmp.Or(info.SameAs, m.SameAs); info.Base != "" || info.SameAs == m.Name {
		info.SameAs = ""
	}
	info.Wire = cmp.Or(info.Wire, m.Wire)
	info.Upstream = cmp.Or(info.Upstream, m.Upstream)
	n.sources[m.Name] = slicesx.AppendUnique(n.sources[m.Name], m.Sources...)
	mean := func(name string, what correction.ModelName) {
		for _, have := range n.means[name] {
			if have.ModelName == what {
				return
			}
		}
		n.means[name] = append(n.means[name], meaning{what, by})
	}
	for _, a := range m.Aliases {
		mean(a, correction.ModelName{Model: m.Name})
		if !slices.Contains(info.Aliases, a) {
			info.Aliases = append(slices.Clip(info.Aliases), a)
		}
	}
	if m.Base == "" {
		n.know(m.Name, cmp.Or(m.Current, correction.Latest(m.Name)), slices.Sorted(maps.Values(m.Versions))...)
	}
	for name, version := range m.Versions {
		mean(name, correction.ModelName{Model: core.ModelDecidedAs(&info), Version: version, Tuned: m.Base != ""})
	}
	if len(m.Versions) > 0 {
		all := maps.Clone(m.Versions)
		maps.Copy(all, info.Versions)
		info.Versions = all
	}
	if m.Others && !slices.Contains(n.others, m.Name) {
		n.others = append(n.others, m.Name)
	}
	n.Models[m.Name] = info
}

// know adds versions of a model; current is the one that the model's own name refers to.
func (n *ModelNames) know(model, current string, versions ...string) {
	k := n.known[model]
	if k == nil {
		k = new(correction.KnownVersions)
		n.known[model] = k
	}
	if current != "" && !slices.Contains(k.Current, current) {
		k.Current = append(k.Current, current)
	}
	for _, v := range slices.Concat(versions, []string{current}) { // versions may belong to a gateway's heartbeat.
		if v != "" && !slices.Contains(k.All, v) {
			k.All = append(k.All, v)
		}
	}
}

// eachVersion returns the known versions that m can refer to, or m itself if there are
// none.
func (n *ModelNames) eachVersion(m correction.ModelName) []correction.ModelName {
	if k := n.known[m.Model]; k != nil {
		return k.Means(m)
	}
	return []correction.ModelName{m}
}

// countNames returns how many names a gateway reports for its models.
func countNames(all []order.ModelNames) (n int) {
	for i := range all {
		n += 1 + len(all[i].Aliases) + len(all[i].Versions)
	}
	return n
}

// listed is a correction.ListedName for all gateways together.
func (n *ModelNames) listed(name string) (listed, derivative bool) {
	if m, ok := n.Models[name]; ok {
		return true, m.Base != ""
	}
	all := n.means[name]
	if len(all) == 0 {
		return n.sold[name], false
	}
	return true, n.Models[all[0].Model].Base != ""
}

// Find returns what a name refers to. ok is false if no gateway knows it. If gateways
// differ, the error lists the models. A known version is found by any of its names.
func (n *ModelNames) Find(name string) (m correction.ModelName, ok bool, err error) {
	if m, ok, err = n.find(name); ok && err == nil {
		if all := n.eachVersion(m); len(all) == 1 {
			m = all[0]
		}
	}
	return m, ok, err
}

func (n *ModelNames) find(name string) (m correction.ModelName, ok bool, err error) {
	m, ok = correction.FindModel(name, n.listed)
	if !ok {
		return m, false, nil
	}
	if own, is := n.Models[m.Model]; is {
		if m.Version != "" {
			m.Model = core.ModelDecidedAs(&own)
		}
		return m, true, nil
	}
	if n.sold[m.Model] {
		return m, true, nil
	}
	all := n.means[m.Model]
	if len(all) > 1 {
		p := api.NewProblem("unknown_model", strconv.Quote(api.Short(name))+" refers to different models on different gateways ("+differ(all)+"). Use the model's primary name.")
		for _, one := range all {
			p.Allowed = append(p.Allowed, one.Model)
		}
		p.Allowed = slicesx.SortUnique(p.Allowed)
		return m, true, p
	}
	if m.Version == "" {
		return all[0].ModelName, true, nil
	}
	base := n.Models[all[0].Model]
	m.Model = core.ModelDecidedAs(&base)
	return m, true, nil
}

func differ(all []meaning) string {
	var words []string
	for _, m := range all {
		what := m.Model
		if m.Version != "" {
			what = "version " + m.Version + " of " + m.Model
		}
		if m.by == "" {
			words = append(words, what+" in this configuration")
		} else {
			words = append(words, what+" on gateway "+m.by)
		}
	}
	return strings.Join(words, ", ")
}

// Unknown returns the problem for a name that is not a model's.
func (n *ModelNames) Unknown(field, name string, also ...string) *api.Problem {
	return n.reportUnknown(field, name, nil, also)
}

// reportUnknown is Unknown for a field that cannot have some models, as a fallback cannot be the model that it replaces.
// It suggests none of their names.
func (n *ModelNames) reportUnknown(field, name string, unfit, also []string) *api.Problem {
	unfit = slicesx.Map(unfit, n.ModelMeant)
	isFit := func(other string) bool { return !slices.Contains(unfit, n.ModelMeant(other)) }
	models := slicesx.Filter(slices.Sorted(maps.Keys(n.Models)), isFit)
	aliases := slicesx.Filter(slices.Sorted(maps.Keys(n.means)), isFit)
	p := api.NewProblem("unknown_model", "No gateway serves a model named "+strconv.Quote(api.Short(name))+".")
	if meant := correction.Nearest(name, slices.Concat(models, aliases)); meant != "" {
		p.Detail += " Did you mean " + strconv.Quote(meant) + "?"
	}
	p.Field = field
	p.Allowed = slices.Concat(models, also)
	if len(n.others) > 0 && !strings.HasPrefix(field, "fallback") {
		p.Hint = "Requests for this name are served as " + n.others[0] + ". To match them, use model=" + n.others[0] + " and version=" + api.Short(name) + "."
	}
	if keyID.MatchString(name) && strings.HasPrefix(field, "scope") {
		p.Hint = name + " looks like the ID of an API key. To block its requests: " + words.Command("block", words.Condition("key", name))
	}
	return p
}

var keyID = regexp.MustCompile(`^k-[0-9]{1,12}$`)

// ListOtherDeployments returns the other configured models that serve the same model as one.
func (n *ModelNames) ListOtherDeployments(name string) (others []string) {
	own := n.Catalog[name]
	for _, other := range slices.Sorted(maps.Keys(n.Catalog)) {
		if own != nil && other != name && n.Catalog[other].IsDeploymentOf(own) {
			others = append(others, other)
		}
	}
	return others
}
