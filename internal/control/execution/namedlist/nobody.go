package namedlist

import (
	"maps"
	"slices"
	"strings"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/order"
)

// keyCheck is the result of comparing a version of a list with the API keys.
type keyCheck struct {
	digest  order.Hash
	keys    int // how many had been issued
	matches bool
}

// MatchNoKey returns a warning if no API key has any entry of these lists; "" if a caller may be on one of them.
// It can read the lists from disk, so the caller must not hold mu.
func (c *Service) MatchNoKey(lists []string) string {
	if len(lists) == 0 || slices.ContainsFunc(lists, c.mayMatchKey) {
		return ""
	}
	return "no API key matches an entry of the list " + strings.Join(lists, " or ") + ", so the list applies only to callers that a trusted proxy identifies"
}

// mayMatchKey is also true if Andon cannot tell, as for a list of users or an installation without keys.
func (c *Service) mayMatchKey(name string) bool {
	var l *state.ListRecord
	var keys int
	c.View(func(s *state.State) {
		l = s.Lists[name]
		keys = len(s.Keys)
	})
	if l == nil || keys == 0 || keyValues(l.Dimension) == nil {
		return true
	}
	c.Store.reading.Lock()
	last := c.keyChecks[name]
	c.Store.reading.Unlock()
	if last.digest == l.Digest && (last.matches || last.keys == keys) {
		return last.matches
	}
	values := core.Read(c.Core, func(s *state.State) map[string]bool {
		return knownValues(s, keyValues(l.Dimension))
	})

	c.Store.reading.Lock()
	defer c.Store.reading.Unlock()
	set, err := c.Store.set(l.Digest)
	if err != nil {
		return true
	}
	matches := slices.ContainsFunc(slices.Collect(maps.Keys(values)), set.Has)
	c.keyChecks[name] = keyCheck{l.Digest, keys, matches}
	return matches
}

// keyValues returns the function that gives a key's values in a dimension; nil if keys do not determine them.
func keyValues(dimension string) func(*state.KeyRecord) []string {
	switch dimension {
	case "orgs":
		return func(k *state.KeyRecord) []string { return []string{k.Org} }
	case "tiers":
		return func(k *state.KeyRecord) []string { return []string{k.Tier} }
	case "attributes":
		return func(k *state.KeyRecord) []string { return k.Attributes }
	case "keys":
		return func(k *state.KeyRecord) []string { return []string{k.ID} }
	}
	return nil
}

// knownValues returns the values of all keys.
func knownValues(s *state.State, of func(*state.KeyRecord) []string) map[string]bool {
	known := map[string]bool{}
	for _, k := range s.Keys {
		for _, v := range of(k) {
			known[v] = true
		}
	}
	return known
}
