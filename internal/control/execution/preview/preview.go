package preview

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/order"
	"andon/plan"
)

// Time bounds how long ClickHouse and the gateways may take for one preview.
const Time = 5 * time.Second

// How many dependent systems and orgs a preview lists.
const (
	shownDependants = 50
	shownOrgs       = 20
)

// Preview asks ClickHouse and every live gateway what a correction would do, and combines the answers.
func (c *Service) Preview(ctx context.Context, cor *correction.Correction) (api.Preview, error) {
	m, err := c.count(ctx, cor)
	if err != nil {
		return api.Preview{}, err
	}
	return c.describe(ctx, cor, &m), nil
}

// PreviewAtGateways is Preview without ClickHouse. It is for the checks that accompany a correction, which must not
// wait for a database.
func (c *Service) PreviewAtGateways(ctx context.Context, cor *correction.Correction) (api.Preview, error) {
	m, err := c.countWith(ctx, cor, c.askAlone, storedPart{})
	if err != nil {
		return api.Preview{}, err
	}
	return c.describe(ctx, cor, &m), nil
}

// describe returns the preview for what gateways have counted.
func (c *Service) describe(ctx context.Context, cor *correction.Correction, m *Merged) api.Preview {
	v := api.Preview{Coverage: api.Coverage{Points: m.live}, Unknown: []string{}}
	if o := c.obstacleTo(cor); c.unserved(cor) || o.Extent == effect.All && len(o.ServedBy) == 0 {
		m.Refused, m.Changed = m.Refused+m.Changed, 0 // recorded traffic does not show which other versions exist
	}
	v.Instead = c.Instead(cor)
	c.View(func(s *state.State) {
		v.StatusVaries = c.fleet.HasOtherStatus(s, cor)
		v.OtherTraffic = c.fleet.DescribeOtherTraffic(s, cor)
		m.hasMovedMessages = hasMovedMessages(s, cor, c.registry.ModelNamesLocked().Catalog, c.Cfg.Now())
	})
	m.substitute(&v, cor, c.registry.Catalog())
	c.substituted(ctx, &v, cor, m)
	c.substitutedHeld(ctx, &v, cor, m)
	if v.Substituted != nil { // gateways count them among the refused
		m.Refused -= *v.Substituted
	}
	c.criticality(m, cor)
	m.View(&v, cor)
	noteGaps(&v, m.gaps)
	c.countedByKey(&v, cor)
	c.monitored(&v, cor)
	v.Sessions, v.MoreSessions = cor.Reached, cor.ReachedMore
	v.Tools = m.tools()
	v.AmbiguousTools = m.ambiguousTools
	v.Rules = c.describeRules(cor, m)
	if in := cor.Params.Instruct; in != nil {
		m.describeInstruction(&v, in)
	}
	return v
}

// criticality gives each affected key the higher of its own criticality and that of its org in the
// plan. It uses the keys' current attributes, not those at the time of the calls.
func (c *Service) criticality(m *Merged, cor *correction.Correction) {
	c.View(func(s *state.State) {
		planned := core.Planned(s).DependantsOf(cor.WidenScope().Models, nil)
		for _, r := range m.keys {
			if k := s.Keys[r.Name]; k != nil {
				for _, a := range k.Attributes {
					if v, ok := strings.CutPrefix(a, "criticality="); ok {
						r.Criticality = v
					}
				}
			}
			for _, d := range planned {
				if slices.Contains(d.Orgs, r.Org) && MoreCritical(d.Criticality, r.Criticality) {
					r.Criticality = d.Criticality
				}
			}
		}
	})
}

// MoreCritical reports whether criticality a is higher than b. Unknown ones are the lowest.
func MoreCritical(a, b string) bool {
	return slices.Index(plan.Criticalities, a) > slices.Index(plan.Criticalities, b)
}

// Merged combines the answers of several gateways.
type Merged struct {
	hasMovedMessages bool // See the function of that name.

	order.Preview
	records        []api.RecordView
	unrecorded     bool                     // at least one gateway records no traffic
	users          map[string]*order.Sketch // by the key of the pseudonyms, since pseudonyms with different keys cannot be compared
	models         map[string]*order.Reach
	orgs           map[string]*order.Reach
	keys           map[string]*order.Reach
	known          map[string]int64
	offered        map[string]*offered // tools that the correction names
	ambiguousTools []string            // see order.Preview.AmbiguousTools
	rules          order.RulePreview
	asked          int // gateways with recorded traffic

	live int                 // gateways that were asked
	gaps []api.MissingRecord // within the period of which gateways keep records

	stored storedPart
}

func (m *Merged) Add(p *order.Preview) {
	if m.users == nil {
		m.users, m.known = map[string]*order.Sketch{}, map[string]int64{}
		m.models, m.orgs, m.keys = map[string]*order.Reach{}, map[string]*order.Reach{}, map[string]*order.Reach{}
	}
	m.records = append(m.records, api.RecordView{Name: p.Gateway, Requests: p.Recorded, Since: p.Since})
	m.Others = p.Others && (m.Others || len(m.records) == 1)
	m.Incomplete, m.RefusedFirst = m.Incomplete || p.Incomplete, m.RefusedFirst || p.RefusedFirst
	hasRecorder := m.stored.split != nil && p.ByEndpoint // It counts nothing if it has delivered everything.
	m.unrecorded = m.unrecorded || p.Recorded == 0 && len(p.Unknown) > 0 && !hasRecorder
	if p.Recorded > 0 && (m.Since.IsZero() || p.Since.Before(m.Since)) {
		m.Since = p.Since
	}
	if p.Until.After(m.Until) {
		m.Until = p.Until
	}
	m.Recorded, m.Lost, m.LiveStreams = m.Recorded+p.Recorded, m.Lost+p.Lost, m.LiveStreams+p.LiveStreams
	m.CanceledJobs += p.CanceledJobs
	m.UncanceledJobs += p.UncanceledJobs
	m.Requests, m.Reached, m.Undecided, m.Already = m.Requests+p.Requests, m.Reached+p.Reached, m.Undecided+p.Undecided, m.Already+p.Already
	m.Refused, m.Limited, m.Changed, m.Maybe = m.Refused+p.Refused, m.Limited+p.Limited, m.Changed+p.Changed, m.Maybe+p.Maybe
	if m.users[p.Pseudonyms] == nil {
		m.users[p.Pseudonyms] = &order.Sketch{}
	}
	m.users[p.Pseudonyms].Merge(&p.Users)
	m.Orgs.Merge(&p.Orgs)
	m.Keys.Merge(&p.Keys)
	join(m.models, p.Models)
	join(m.orgs, p.ByOrg)
	join(m.keys, p.ByKey)
	for _, k := range p.Known {
		m.known[k.Dimension] += k.Unknown
	}
	m.offer(p)
	if p.Rules != nil {
		m.rules.Merge(p.Rules)
	}
	m.Unseen, m.Found, m.Unsearched = m.Unseen+p.Unseen, append(m.Found, p.Found...), m.Unsearched || p.Unsearched
	for _, list := range []struct{ to, from *[]string }{{&m.Unknown, &p.Unknown}, {&m.Notes, &p.Notes}} {
		for _, s := range *list.from {
			if !slices.Contains(*list.to, s) {
				*list.to = append(*list.to, s)
			}
		}
	}
}

func join(m map[string]*order.Reach, list []order.Reach) {
	for _, r := range list {
		have := m[r.Name]
		if have == nil {
			m[r.Name] = new(r)
			continue
		}
		have.Requests += r.Requests
		have.Of += r.Of
		have.NoReroute += r.NoReroute
		have.OwnFormat += r.OwnFormat
		have.Chat += r.Chat
		have.ChatSchema += r.ChatSchema
		have.NotChat += r.NotChat
		have.Org, have.Criticality = cmp.Or(have.Org, r.Org), cmp.Or(have.Criticality, r.Criticality)
	}
}

// View writes the counts into a preview.
func (m *Merged) View(v *api.Preview, cor *correction.Correction) {
	cov := &v.Coverage
	cov.Answered, cov.Recorded, cov.Since, cov.Until, cov.Lost = len(m.records), m.Recorded, m.Since, m.Until, m.Lost
	if slices.ContainsFunc(m.records, func(r api.RecordView) bool { return r.Name == api.StoreName }) {
		cov.Answered--
	}
	cov.Records, cov.Dimensions, cov.Notes = []api.RecordView{}, []api.DimensionView{}, []string{}
	slices.SortFunc(m.records, func(a, b api.RecordView) int { return cmp.Compare(a.Name, b.Name) })
	cov.Records = append(cov.Records, m.records...)
	cov.Notes = append(cov.Notes, m.Notes...)
	if cov.Answered < cov.Points {
		cov.Notes = append(cov.Notes, fmt.Sprintf("%d of %d connected gateways did not respond, so their requests are not counted.", cov.Points-cov.Answered, cov.Points))
	}
	if len(m.users) > 1 {
		cov.Notes = append(cov.Notes, "A user of several gateways may be counted more than once. To avoid this, give all gateways the same gateway.pseudonym_key.")
	}
	v.Unknown, v.Unrecorded = append(v.Unknown, m.Unknown...), m.unrecorded
	v.Incomplete, v.RefusedFirst = v.Incomplete || m.Incomplete, m.RefusedFirst
	v.Others = m.Others
	past := []string{"requests", "share_of_traffic", "dependants"}
	switch {
	case len(m.records) == 0:
		cov.Basis = "no data, because no gateway responded"
		v.Unknown = append(v.Unknown, append(past, "live_streams", "users", "orgs", "keys")...)
		return
	case m.Recorded == 0:
		cov.Basis = "running requests"
		v.Unknown = append(v.Unknown, past...)
	default:
		cov.Basis = "recorded traffic and running requests"
		v.Requests, v.Reached, v.Refused, v.Limited, v.Changed = &m.Requests, &m.Reached, &m.Refused, &m.Limited, &m.Changed
		v.Undecided, v.Already = &m.Undecided, &m.Already
		if m.Maybe > 0 {
			v.Maybe = &m.Maybe
		}
		share := Part(m.Requests, m.Recorded)
		v.ShareOfTraffic = &share
		m.dependants(v)
	}
	if cov.Answered > 0 {
		v.LiveStreams = &m.LiveStreams
	} else {
		cov.Basis = "recorded traffic"
		v.Unknown = append(v.Unknown, "live_streams")
	}
	v.CanceledJobs = m.CanceledJobs
	v.UncanceledJobs = m.UncanceledJobs
	var users int64
	exact := true
	for _, s := range m.users {
		n, ok := s.Count()
		users, exact = users+n, exact && ok
	}
	v.Users = &users
	if !exact {
		v.Estimated = append(v.Estimated, "users")
	}
	count := func(name string, s *order.Sketch) *int64 {
		n, ok := s.Count()
		if !ok {
			v.Estimated = append(v.Estimated, name)
		}
		return &n
	}
	v.Orgs, v.Keys = count("orgs", &m.Orgs), count("keys", &m.Keys)
	for name, n := range m.known {
		cov.Dimensions = append(cov.Dimensions, api.DimensionView{Dimension: name, Unknown: n, Share: Part(n, m.Recorded), Rule: Rule(cor, name)})
	}
	slices.SortFunc(cov.Dimensions, func(a, b api.DimensionView) int { return cmp.Compare(a.Dimension, b.Dimension) })
}

func Part(n, of int64) float64 {
	if of == 0 {
		return 0
	}
	return float64(n) / float64(of)
}

// Rule returns what the correction does with calls for which a dimension's value is
// unknown.
func Rule(cor *correction.Correction, dimension string) string {
	s := &cor.Scope
	switch name, _, _ := strings.Cut(dimension, "."); {
	case !asks(s, name) && correction.WhenAsks(s.When, name):
		switch holds, sure := correction.WhenUnknown(s.When, name); {
		case !sure:
			return "depends"
		case holds:
			return "included"
		}
		return "excluded"
	case !asks(s, name) && len(s.Lists) == 0:
		return ruleOfExcept(cor, name)
	case cor.Action() == correction.ActionAllowOnly && name != "versions" && name != "use_cases":
		return "refused"
	case s.Unknown == "include":
		return "included"
	}
	return "excluded"
}

// countedByKey sets the rule for a limit that counts by a value which may be unknown,
// unless its scope also has conditions on that value.
func (c *Service) countedByKey(v *api.Preview, cor *correction.Correction) {
	per, s := cor.Params.PerCaller(), &cor.Scope
	if per == "" || asks(s, per) || correction.WhenAsks(s.When, per) {
		return
	}
	c.View(func(st *state.State) {
		if slices.ContainsFunc(s.Lists, func(name string) bool { l := st.Lists[name]; return l == nil || l.Dimension == per }) {
			return
		}
		for i := range v.Coverage.Dimensions {
			if d := &v.Coverage.Dimensions[i]; d.Dimension == per {
				d.Rule = "counted by key"
			}
		}
	})
}

// ruleOfExcept returns the rule for a dimension that only exceptions use.
func ruleOfExcept(cor *correction.Correction, name string) string {
	rule := "not spared"
	for _, s := range cor.Except.Alternatives() {
		if !correction.WhenAsks(s.When, name) || asks(s, name) {
			continue
		}
		switch holds, sure := correction.WhenUnknown(s.When, name); {
		case holds && !s.Has(correction.AllDims):
			return "spared"
		case holds, !sure:
			rule = "depends"
		}
	}
	return rule
}

// asks reports whether a scope lists values of a dimension.
func asks(s *correction.Scope, name string) bool {
	for d := range correction.AllDims.Each() {
		if d.Name() == name {
			return s.Has(d)
		}
	}
	return false
}

// dependants lists the affected callers: first those with a known criticality, then by the
// number of requests.
func (m *Merged) dependants(v *api.Preview) {
	v.ByModel, v.ByOrg = shares(m.models, shownOrgs), shares(m.orgs, shownOrgs)
	keys := make([]*order.Reach, 0, len(m.keys))
	for _, r := range m.keys {
		keys = append(keys, r)
	}
	slices.SortFunc(keys, func(a, b *order.Reach) int {
		if critical := cmp.Compare(unsaid(a), unsaid(b)); critical != 0 {
			return critical
		}
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Name, b.Name))
	})
	v.Dependants = []api.Dependant{}
	for _, r := range keys[:min(len(keys), shownDependants)] {
		v.Dependants = append(v.Dependants, api.Dependant{Key: r.Name, Org: r.Org, Criticality: cmp.Or(r.Criticality, "unknown"), Requests: r.Requests, Share: Part(r.Requests, r.Of)})
	}
}

func unsaid(r *order.Reach) int {
	if r.Criticality == "" {
		return 1
	}
	return 0
}

func shares(m map[string]*order.Reach, most int) []api.Reach {
	list := []api.Reach{}
	for _, r := range m {
		list = append(list, api.Reach{Name: r.Name, Requests: r.Requests, Of: r.Of, Share: Part(r.Requests, r.Of)})
	}
	slices.SortFunc(list, func(a, b api.Reach) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Name, b.Name))
	})
	return list[:min(len(list), most)]
}

// PreviewShareAtMost returns an upper bound of the share of traffic that a correction
// affects, for rules that depend on it: requests that gateways could not decide count as
// affected. It returns nil, which rules treat as everything, if a gateway's records are
// missing, or if nothing was recorded.
func PreviewShareAtMost(v *api.Preview) *float64 {
	if v.ShareOfTraffic == nil || v.Unrecorded || LacksGateways(v) {
		return nil
	}
	share := min(1, Part(*v.Requests+*v.Undecided, v.Coverage.Recorded))
	return &share
}

// ShareWhat is the payload of a change of a share, which may need approval.
type ShareWhat struct {
	ID  string  `json:"id"`
	Was float64 `json:"was"`
	api.NewShare
	Traffic *float64 `json:"traffic,omitempty"` // affected by the new share, if that decides who may change it
}

// SharedOf returns the share of subjects that a correction affects; 1 if it has no share.
func SharedOf(cor *correction.Correction) float64 {
	if cor.Share == 0 {
		return 1
	}
	return cor.Share
}
