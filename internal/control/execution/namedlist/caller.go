package namedlist

import (
	"net/netip"

	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
)

// answers is a list that knows only whether the values of one caller are listed.
type answers struct {
	dimension string
	listed    map[string]bool
	addr      bool
}

func (a *answers) Dimension() string       { return a.dimension }
func (a *answers) Has(value string) bool   { return a.listed[value] }
func (a *answers) HasPairs() bool          { return false } // listed has the answers for the caller's organization.
func (a *answers) HasAddr(netip.Addr) bool { return a.addr }

// ForCaller returns the lists that corrections name, as a policy needs them to decide about the
// requests of one caller. As at gateways, a list that is not loaded is left out, and one whose
// content cannot be read lists everybody. The caller must not hold mu.
func (c *Service) ForCaller(cs []correction.Correction, q *correction.Request) correction.Lists {
	lists := correction.Lists{}
	add := func(names []string) {
		for _, name := range names {
			if lists[name] != nil {
				continue
			}
			l := core.Read(c.Core, func(s *state.State) *state.ListRecord {
				return s.Lists[name]
			})
			if l != nil {
				lists[name] = c.answersOf(l, q)
			}
		}
	}
	for i := range cs {
		add(cs[i].Scope.Lists)
		for _, s := range cs[i].Except.Alternatives() {
			add(s.Lists)
		}
	}
	return lists
}

// answersOf reads a list, and keeps of it what it says about a caller.
func (c *Service) answersOf(l *state.ListRecord, q *correction.Request) correction.List {
	c.Store.reading.Lock() // only one list in memory at a time, since it can be large
	defer c.Store.reading.Unlock()
	set, err := c.Store.set(l.Digest)
	if err != nil {
		return correction.Lost
	}
	out := &answers{dimension: set.Dimension(), listed: map[string]bool{}, addr: set.HasAddr(q.IP)}
	for _, values := range [][]string{q.Users, q.Folded, q.Attributes, {q.Org, q.Key, q.Tier}} {
		for _, v := range values {
			out.listed[v] = set.Has(v) || set.HasPairs() && set.Has(correction.JoinPair(q.Org, v))
		}
	}
	return out
}

// ReadKeyList returns a list whose entries are facts of API keys, such as organizations. It returns nil for a list of
// users or addresses, and for one that cannot be read. The caller must not hold mu.
func (c *Service) ReadKeyList(name string) correction.List {
	l := core.Read(c.Core, func(s *state.State) *state.ListRecord { return s.Lists[name] })
	if l == nil || l.Dimension == "users" || l.Dimension == "ips" {
		return nil
	}
	c.Store.reading.Lock()
	defer c.Store.reading.Unlock()
	set, err := c.Store.set(l.Digest)
	if err != nil {
		return nil
	}
	return set
}
