package probe

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/probe/call"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/sample"
	"andon/order"
)

// placeholder is the value of each dimension that a scope leaves open, and of the dimension in which a neighbor
// differs.
const placeholder = "andon-probe"

// plainText is the prompt of requests whose text does not matter.
const plainText = "sim: text=ok"

// target is a name by which a gateway's callers request a model, and the model and version that it refers to.
type target struct {
	name, model, derivative, version string
	baseEntry                        string // baseEntry is the seller's entry from which a fine-tune was made.
	isFineTune                       bool
	entry                            *order.ModelNames
	origins                          correction.Origins // of the gateway's catalog
}

// newTarget returns a version of the entry m, which is one of models. Corrections treat a fine-tune as a derivative
// of its base model, and a seller's entry as a derivative of the model that it serves.
func newTarget(models []order.ModelNames, m *order.ModelNames, name, version string) target {
	t := target{name: name, model: cmp.Or(m.Base, m.SameAs, m.Name), version: version, isFineTune: m.Base != "", entry: m}
	if t.model != m.Name {
		t.derivative = m.Name
	}
	if m.Base == "" { // Searching for each model's base would take quadratic time.
		return t
	}
	if i := slices.IndexFunc(models, func(o order.ModelNames) bool { return o.Name == m.Base && o.SameAs != "" }); i >= 0 {
		t.model = models[i].SameAs
		t.baseEntry = m.Base
	}
	return t
}

// newFineTune returns a fine-tune of m that has no entry.
func newFineTune(m *order.ModelNames, name string) target {
	return target{name: name, model: m.Name, derivative: name, version: name, isFineTune: true, entry: m}
}

// DescribeModel sets the fields of q that say which model it asks for: a version of m, which is one of models.
func DescribeModel(q *correction.Request, models []order.ModelNames, m *order.ModelNames, version string) {
	t := newTarget(models, m, m.Name, version)
	t.describeModel(q)
}

// listTargets returns the models of a gateway, then their other versions, and then the fine-tunes and dated snapshots
// that the scope names but the gateway does not list.
func listTargets(g *Gateway, s *correction.Scope) (all []target) {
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
		if m.SameAs != "" { // A seller uses other names for snapshots and fine-tunes.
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

// sendsSameAs reports whether two versions of one entry ask the same server for the same name.
func (t *target) sendsSameAs(other target) bool {
	return t.entry == other.entry && slicesx.Overlap(t.listSources(), other.listSources())
}

// listSources returns the IDs of the target's sources.
func (t *target) listSources() (ids []string) {
	for _, source := range t.entry.Sources {
		if cmp.Or(source.Version, t.entry.Current) == t.version {
			ids = append(ids, source.ID)
		}
	}
	return ids
}

// describeModel sets the fields of q that say which model it asks for.
func (t *target) describeModel(q *correction.Request) {
	q.Model = t.model
	q.Derivative = t.derivative
	q.Version = t.version
	q.BaseVersion = t.baseEntry
	q.Origins = t.origins
	q.Former = nil
	if t.entry != nil {
		q.Former = t.entry.Former
		if t.version != t.entry.Current {
			q.Former = q.Former.AtVersion(t.version)
		}
	}
	if t.isFineTune {
		q.Features |= correction.FineTuneServe
	} else if t.version == "" {
		q.BaseVersion = correction.Latest(t.model)
	}
}

// subject is a test caller and what it asks for. Copies of a subject share their slices, so replace a slice instead
// of changing it.
type subject struct {
	target
	order.ProbeCaller
	session     string
	declaredUse string // declaredUse is the use case that the request declares in its header.
	spec        sample.Spec
	arguments   map[string]string // arguments belong to the tool call that a hook is asked about.
	isModelCall bool              // isModelCall means that a hook is asked about a call to the model.
}

func newSubject(t target) subject {
	return subject{
		target:     t,
		spec:       sample.Spec{Text: plainText},
		Org:        placeholder,
		User:       placeholder,
		Key:        placeholder,
		Tier:       placeholder,
		IP:         "192.0.2.1",
		Country:    "AQ",
		Attributes: []string{placeholder + "=1"},
	}
}

// setAttribute gives the subject an attribute, which replaces those with the same name.
func (s *subject) setAttribute(a string) {
	name, _, _ := strings.Cut(a, "=")
	others := slices.DeleteFunc(slices.Clone(s.Attributes), func(have string) bool {
		return strings.HasPrefix(have, name+"=")
	})
	s.Attributes = append(others, a)
}

// dimension is a dimension of scopes other than models and versions.
type dimension struct {
	id             correction.Dimension
	neighborLabel  string // neighborLabel describes a neighbor that differs in the dimension.
	set            func(s *subject, value string)
	neighborValues []string // If it is nil, neighbors get the placeholder.
}

var dimensions = []dimension{
	{correction.DimOrgs, "another org", func(s *subject, v string) { s.Org = v }, nil},
	{correction.DimUsers, "another user", func(s *subject, v string) { s.User = v }, nil},
	{correction.DimKeys, "another API key", func(s *subject, v string) { s.Key = v }, nil},
	{correction.DimTiers, "another tier", func(s *subject, v string) { s.Tier = v }, nil},
	{correction.DimIPs, "another IP address", func(s *subject, v string) { s.IP = parsePrefix(v).Addr().String() },
		[]string{"192.0.2.1", "203.0.113.1", "2001:db8::1"}},
	{correction.DimCountries, "another country", func(s *subject, v string) {
		s.Country = strings.ToUpper(v)
	}, []string{"AQ", "BV"}},
	{correction.DimAttributes, "another attribute", func(s *subject, v string) {
		if v != placeholder {
			s.setAttribute(v)
			return
		}
		for _, a := range s.Attributes {
			name, _, _ := strings.Cut(a, "=")
			s.setAttribute(name + "=" + placeholder)
		}
	}, nil},
	{correction.DimSessions, "another session", func(s *subject, v string) { s.session = v }, nil},
	{correction.DimLists, "not on the list", func(s *subject, v string) {
		s.Lists = append(slices.Clip(s.Lists), v)
		if v == placeholder {
			s.Lists = nil
		}
	}, nil},
	{correction.DimSurfaces, "another surface", func(s *subject, v string) { s.Surface = v }, nil},
	{correction.DimTools, "another tool", func(s *subject, v string) { s.spec.Tool = v }, nil},
	{correction.DimUseCases, "another use case", func(s *subject, v string) { s.UseCases = []string{v} }, nil},
}

// enterScope gives the subject the n-th value of each dimension that the scope names. If callers is false, it skips
// the dimensions that identify the caller.
func (s subject) enterScope(scope *correction.Scope, n int, callers bool) subject {
	for _, d := range dimensions {
		if values := *scope.Values(d.id); len(values) > 0 && (callers || d.id&correction.CallerDims == 0) {
			d.set(&s, values[n%len(values)])
		}
	}
	return s
}

// testRequest is the request of a subject, both as it is sent and as a gateway parses it.
type testRequest struct {
	subject
	call   call.Call
	parsed correction.Request
}

// buildRequest returns the subject's request. It leaves out what the gateway cannot know about a real caller, so that
// a probe is never restricted where a real request would not be. ok is false if the API cannot express the request,
// or if the budget is used up.
func (p *planner) buildRequest(wire string, s subject) (req testRequest, ok bool) {
	if p.hook != "" {
		return p.buildHookRequest(s)
	}
	if p.budget <= 0 || !slices.Contains(sample.Wires(s.entry.Wire), wire) {
		return req, false
	}
	caller := s.ProbeCaller
	spec := s.spec
	knows := &p.gateway.Knows
	var uses []string
	if knows.Identity != "keys" { // Only an API key has its own surface and use cases.
		uses = caller.UseCases
		caller.Surface = ""
		caller.UseCases = nil
	}
	if knows.Identity == "open" {
		caller = order.ProbeCaller{IP: caller.IP, Country: caller.Country, Lists: caller.Lists, Continues: caller.Continues}
		if s.User != placeholder || p.dependsOnUser {
			spec.User = s.User
		}
		caller.Lists = slices.DeleteFunc(slices.Clone(caller.Lists), func(l string) bool {
			return p.world.Lists[l] != "ips" && p.world.Lists[l] != "users"
		})
	}
	if !knows.Countries {
		caller.Country = ""
	}
	spec.Model = s.name
	spec.SameAs = s.entry.SameAs
	r, ok := sample.Make(wire, spec)
	p.budget -= 1 + len(r.Body)>>12
	if !ok || s.entry.ChatOnly && r.Path != sample.ChatPath {
		return req, false
	}
	req = testRequest{subject: s, call: call.Call{Path: r.Path, Header: map[string]string{}, Body: r.Body, Caller: caller}}
	maps.Copy(req.call.Header, r.Header)
	req.parsed, ok = sample.Read(r.Path, r.Body)
	if !ok {
		return req, false
	}
	q := &req.parsed
	if q.Model != "" {
		s.describeModel(q)
	} else if p.dependsOnModel { // A request without a model goes to the provider's account, and may use any model.
		return req, false
	}
	if s.declaredUse != "" {
		uses = append(slices.Clip(uses), s.declaredUse)
	}
	p.describeCaller(q, &caller, uses)
	if len(uses) > 0 {
		req.call.Header["Andon-Use-Case"] = strings.Join(uses, ", ")
	}
	if s.session != "" {
		req.call.Header["Andon-Session"] = s.session
		q.Sessions = []string{s.session}
	}
	return req, true
}

// explainObstacle says why no request in the scope could be built, as far as the reason is known.
func (p *planner) explainObstacle() string {
	s := &p.correction.Scope
	knows := &p.gateway.Knows
	switch {
	case knows.Identity == "open" && len(s.Orgs)+len(s.Keys)+len(s.Tiers)+len(s.Attributes)+len(s.Lists) > 0:
		return "the gateway does not identify its callers"
	case !knows.Countries && len(s.Countries) > 0:
		return "the gateway does not know the countries of its callers"
	case s.When != "":
		return "none of the values that were tried satisfies the correction's expression"
	case p.correction.Except != nil || p.correction.Share > 0:
		return "the correction's exceptions or percentage exclude every caller that was tried"
	}
	return "the gateway's APIs have no kind of request that the correction restricts"
}
