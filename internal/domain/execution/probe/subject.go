package probe

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/wire/sample"
	"andon/order"
)

// madeUp is the value of each dimension that a scope leaves open, and of the one in which a neighbour differs.
const madeUp = "andon-probe"

// plainText is the prompt of calls whose text does not matter.
const plainText = "sim: text=ok"

// target is a name by which a gateway's callers reach a model, and what it stands for.
type target struct {
	name, model, derivative, version string
	madeOf                           string // the seller's entry from which a fine-tune was made
	tuned                            bool
	of                               *order.ModelNames
}

// newTarget returns a version of the entry m, which is one of models. To corrections, a fine-tune is a
// derivative of its base, and a seller's entry is a derivative of the model that it serves.
func newTarget(models []order.ModelNames, m *order.ModelNames, name, version string) target {
	t := target{name: name, model: cmp.Or(m.Base, m.SameAs, m.Name), version: version, tuned: m.Base != "", of: m}
	if t.model != m.Name {
		t.derivative = m.Name
	}
	if i := slices.IndexFunc(models, func(o order.ModelNames) bool { return o.Name == m.Base && o.SameAs != "" }); i >= 0 {
		t.model, t.madeOf = models[i].SameAs, m.Base
	}
	return t
}

// newFineTune returns a fine-tune of m that has no entry.
func newFineTune(m *order.ModelNames, name string) target {
	return target{name: name, model: m.Name, derivative: name, version: name, tuned: true, of: m}
}

// DescribeModel sets the fields of q that say which model it asks for: a version of m, which is one of models.
func DescribeModel(q *correction.Request, models []order.ModelNames, m *order.ModelNames, version string) {
	t := newTarget(models, m, m.Name, version)
	t.describe(q)
}

// targets returns the models of a gateway, then their other versions, then the fine-tunes and dated
// snapshots that the scope names and the gateway does not list.
func targets(g *Gateway, s *correction.Scope) (all []target) {
	var versions, unlisted []target
	for i := range g.Models {
		m := &g.Models[i]
		if m.Base != "" {
			versions = append(versions, newTarget(g.Models, m, m.Name, m.Name))
			continue
		}
		all = append(all, newTarget(g.Models, m, m.Name, m.Current))
		for _, name := range slices.Sorted(maps.Keys(m.Versions)) {
			if v := m.Versions[name]; v != m.Current {
				versions = append(versions, newTarget(g.Models, m, name, v))
			}
		}
		if m.SameAs != "" { // Its provider has other names for snapshots and fine-tunes.
			continue
		}
		for _, name := range slices.Concat(s.Models, s.Versions) {
			n, ok := correction.FindModel(name, func(listed string) (bool, bool) { return listed == m.Name, false })
			if ok && n.Tuned {
				unlisted = append(unlisted, newFineTune(m, name))
			} else if ok && n.Version == name && m.Versions[name] == "" && name != correction.Latest(m.Name) {
				unlisted = append(unlisted, newTarget(g.Models, m, name, name))
			}
		}
	}
	return slices.Concat(all, versions, unlisted)
}

func (t *target) describe(q *correction.Request) {
	q.Model, q.Derivative, q.Version, q.BaseVersion = t.model, t.derivative, t.version, t.madeOf
	q.Former = nil
	if t.of != nil {
		q.Former = t.of.Former
		if t.version != t.of.Current {
			q.Former = q.Former.AtVersion(t.version)
		}
	}
	if t.tuned {
		q.Features |= correction.FineTuneServe
	} else if t.version == "" {
		q.BaseVersion = correction.Latest(t.model)
	}
}

// subject is who calls, and what it asks for. Copies share their slices, so these are replaced and not changed.
type subject struct {
	target
	order.ProbeCaller
	session  string
	declares string // a use case, in the header
	spec     sample.Spec
}

func newSubject(t target) subject {
	return subject{target: t, spec: sample.Spec{Text: plainText},
		ProbeCaller: order.ProbeCaller{Org: madeUp, User: madeUp, Key: madeUp, Tier: madeUp, IP: "192.0.2.1", Country: "AQ", Attributes: []string{madeUp + "=1"}}}
}

// setAttribute gives the subject an attribute, in place of those with the same name.
func (s *subject) setAttribute(a string) {
	name, _, _ := strings.Cut(a, "=")
	s.Attributes = append(slices.DeleteFunc(slices.Clone(s.Attributes), func(have string) bool { return strings.HasPrefix(have, name+"=") }), a)
}

// dimension is a dimension of scopes other than models and versions.
type dimension struct {
	id      correction.Dimension
	another string // a neighbour that differs in it
	set     func(s *subject, value string)
	others  []string // values for neighbours; default: madeUp
}

var dimensions = []dimension{
	{correction.DimOrgs, "another org", func(s *subject, v string) { s.Org = v }, nil},
	{correction.DimUsers, "another user", func(s *subject, v string) { s.User = v }, nil},
	{correction.DimKeys, "another API key", func(s *subject, v string) { s.Key = v }, nil},
	{correction.DimTiers, "another tier", func(s *subject, v string) { s.Tier = v }, nil},
	{correction.DimIPs, "another IP address", func(s *subject, v string) { s.IP = prefix(v).Addr().String() },
		[]string{"192.0.2.1", "203.0.113.1", "2001:db8::1"}},
	{correction.DimCountries, "another country", func(s *subject, v string) { s.Country = strings.ToUpper(v) }, []string{"AQ", "BV"}},
	{correction.DimAttributes, "another attribute", func(s *subject, v string) {
		if v != madeUp {
			s.setAttribute(v)
			return
		}
		for _, a := range s.Attributes {
			name, _, _ := strings.Cut(a, "=")
			s.setAttribute(name + "=" + madeUp)
		}
	}, nil},
	{correction.DimSessions, "another session", func(s *subject, v string) { s.session = v }, nil},
	{correction.DimLists, "not on the list", func(s *subject, v string) {
		if s.Lists = append(slices.Clip(s.Lists), v); v == madeUp {
			s.Lists = nil
		}
	}, nil},
	{correction.DimSurfaces, "another surface", func(s *subject, v string) { s.Surface = v }, nil},
	{correction.DimTools, "another tool", func(s *subject, v string) { s.spec.Tool = v }, nil},
	{correction.DimUseCases, "another use case", func(s *subject, v string) { s.UseCases = []string{v} }, nil},
}

// enter gives the subject the n-th value of each dimension that the scope names. With callers false it leaves
// out those that say who calls.
func (s subject) enter(scope *correction.Scope, n int, callers bool) subject {
	for _, d := range dimensions {
		if values := *scope.Values(d.id); len(values) > 0 && (callers || d.id&correction.CallerDims == 0) {
			d.set(&s, values[n%len(values)])
		}
	}
	return s
}

// made is the call of a subject, and the request that a gateway reads from it.
type made struct {
	subject
	call call.Call
	q    correction.Request
}

// make returns the subject's call. It leaves out what the gateway cannot know about a real caller, so that a
// probe is never restricted where no real call would be. ok is false if the wire cannot express the call.
func (p *planner) make(wire string, s subject) (m made, ok bool) {
	if p.budget <= 0 || !slices.Contains(sample.Wires(s.of.Wire), wire) {
		return m, false
	}
	as, spec, knows, uses := s.ProbeCaller, s.spec, &p.g.Knows, []string(nil)
	if knows.Identity != "keys" { // only a key has a surface and use cases of its own
		as.Surface, as.UseCases, uses = "", nil, as.UseCases
	}
	if knows.Identity == "open" {
		if as = (order.ProbeCaller{IP: as.IP, Country: as.Country, Lists: as.Lists, Continues: as.Continues}); s.User != madeUp || p.namesUsers {
			spec.User = s.User
		}
		as.Lists = slices.DeleteFunc(slices.Clone(as.Lists), func(l string) bool { return p.w.Lists[l] != "ips" && p.w.Lists[l] != "users" })
	}
	if !knows.Countries {
		as.Country = ""
	}
	spec.Model, spec.SameAs = s.name, s.of.SameAs
	r, ok := sample.Make(wire, spec)
	if p.budget -= 1 + len(r.Body)>>12; !ok {
		return m, false
	}
	m = made{subject: s, call: call.Call{Path: r.Path, Header: map[string]string{}, Body: r.Body, Caller: as}}
	maps.Copy(m.call.Header, r.Header)
	if m.q, ok = sample.Read(r.Path, r.Body); !ok {
		return m, false
	}
	q := &m.q
	if q.Model != "" {
		s.describe(q)
	} else if p.namesModels { // it goes to the provider's account, where it may use any model or none
		return m, false
	}
	q.Org, q.Key, q.Tier, q.Country, q.Attributes, q.Listed, q.Continues = as.Org, as.Key, as.Tier, as.Country, as.Attributes, as.Lists, as.Continues
	q.Surface = cmp.Or(as.Surface, knows.Surface)
	q.IP, _ = netip.ParseAddr(as.IP)
	q.AddVerified(as.User)
	if s.declares != "" {
		uses = append(slices.Clip(uses), s.declares)
	}
	if q.UseCases, q.ClaimedUses = slices.Concat(as.UseCases, uses), len(uses); len(uses) > 0 {
		m.call.Header["Andon-Use-Case"] = strings.Join(uses, ", ")
	}
	if s.session != "" {
		m.call.Header["Andon-Session"], q.Sessions = s.session, []string{s.session}
	}
	return m, true
}

// obstacle says why no call in the scope could be made, as far as that is known.
func (p *planner) obstacle() string {
	s, knows := &p.c.Scope, &p.g.Knows
	switch {
	case knows.Identity == "open" && len(s.Orgs)+len(s.Keys)+len(s.Tiers)+len(s.Attributes)+len(s.Lists) > 0:
		return "the gateway does not identify its callers"
	case !knows.Countries && len(s.Countries) > 0:
		return "the gateway does not know the countries of its callers"
	case s.When != "":
		return "none of the values that were tried satisfies the correction's expression"
	case p.c.Except != nil || p.c.Share > 0:
		return "the correction's exceptions or percentage exclude every caller that was tried"
	}
	return "the gateway's APIs have no kind of request that the correction restricts"
}
