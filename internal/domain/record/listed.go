package record

import (
	"encoding/binary"
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"andon/correction"
)

// listed lets a named list decide on recorded calls, which have pseudonyms. It finds the real
// values again: addresses with the key of the pseudonyms, users among the recent names that
// the recorder keeps in memory only.
type listed struct {
	correction.List
	pseudonyms *Pseudonyms
	users      *recentUsers
	addrs      sync.Map // netip.Addr of a pseudonym → bool, whether the list has it
}

func (l *listed) Has(value string) bool {
	if l.Dimension() != "users" || strings.HasPrefix(value, "~") {
		return l.List.Has(value)
	}
	org, pseudonym := correction.SplitPair(value)
	name, known := l.users.findName(parse(pseudonym))
	return known && l.List.Has(correction.JoinPair(org, name))
}

func (l *listed) HasAddr(a netip.Addr) bool {
	if has, ok := l.addrs.Load(a); ok {
		return has.(bool)
	}
	has := l.List.HasAddr(l.pseudonyms.open(a))
	l.addrs.Store(a, has)
	return has
}

// parse is the inverse of text; it returns 0 for text that is no pseudonym.
func parse(pseudonym string) uint64 {
	var b [8]byte
	if len(pseudonym) != 16 {
		return 0
	}
	if _, err := hex.Decode(b[:], []byte(pseudonym)); err != nil {
		return 0
	}
	return binary.BigEndian.Uint64(b[:])
}

// withLists replaces the named lists by ones that accept pseudonyms.
func (r *Recorder) withLists(lists correction.Lists, names []string, p *plan) correction.Lists {
	if len(names) == 0 {
		return lists
	}
	lists = maps.Clone(lists)
	for _, name := range names {
		l := lists[name]
		if l == nil || l == correction.Lost {
			continue
		}
		if _, done := l.(*listed); done {
			continue
		}
		if l.Dimension() == "users" && p.known == nil {
			p.known = r.copyRecentUsers()
		}
		lists[name] = &listed{List: l, pseudonyms: r.names, users: p.known}
	}
	return lists
}

// hasUnknownUser reports whether a request has a user whose name is no longer in memory.
func (p *plan) hasUnknownUser(q *correction.Request) bool {
	if p.known == nil {
		return false
	}
	for _, u := range q.Users {
		if _, ok := p.known.findName(parse(u)); !ok {
			return !slices.ContainsFunc(p.reach, func(l *listed) bool { return slices.ContainsFunc(q.Aliases(marked), l.List.Has) })
		}
	}
	return false
}

// reaching notes the lists of users among those that the scope names.
func (p *plan) reaching(lists correction.Lists, names []string) {
	for _, name := range names {
		if l, ok := lists[name].(*listed); ok && l.Dimension() == "users" {
			p.reach = append(p.reach, l)
		}
	}
}

// marked returns the pseudonym of a recorded user as lists have it.
func marked(user string) string { return "~" + user }

// compile returns a policy for recorded calls, whose users are pseudonyms.
func compile(lists correction.Lists, cs ...correction.Correction) (*correction.Policy, error) {
	p, err := correction.CompileWith(cs, lists)
	if err != nil {
		return nil, err
	}
	return p.WithPseudonyms(marked, slices.ContainsFunc(cs, func(c correction.Correction) bool {
		return c.ListsPseudonyms(func(name string) bool { return lists[name] != nil && lists[name].Dimension() == "users" })
	})), nil
}
