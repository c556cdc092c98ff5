package reconcile

import (
	"maps"
	"slices"
	"strings"

	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/order"
)

// forgottenApps returns the registrations that have to change so that the keys get the use cases
// that they have in a gateway's state. Orders do not hold applications: a key in them has its own
// use cases and those of its applications. What an operator has registered or removed since stays.
func forgottenApps(s *state.State, held *order.State) (out []entry.RecoveredApp) {
	common := map[string][]string{} // by application: use cases that all its keys have; it has no others
	for i := range held.Keys {
		k := &held.Keys[i]
		for _, name := range appsOf(k) {
			if uses, ok := common[name]; ok {
				common[name] = shared(uses, k.UseCases)
			} else {
				common[name] = k.UseCases
			}
		}
	}
	registered := func(name string) []string {
		if a := s.Apps[name]; a != nil {
			return a.UseCases
		}
		return nil
	}
	own := make(map[string][]string, len(s.KeyList))
	for _, k := range s.KeyList {
		own[k.Identity()] = k.UseCases
	}
	added := map[string][]string{}
	for i := range held.Keys {
		k := &held.Keys[i]
		declared, known := own[k.Identity()]
		if !known { // it is recovered with all its use cases as its own
			continue
		}
		unexplained, apps := lacking(declared, k.UseCases), appsOf(k)
		for _, name := range apps {
			unexplained = lacking(shared(registered(name), common[name]), unexplained)
		}
		for _, name := range apps {
			added[name] = append(added[name], unexplained...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(common)) {
		all := slices.Concat(registered(name), added[name])
		slices.Sort(all)
		uses := shared(common[name], all)
		if !slices.Equal(uses, registered(name)) && !s.Restored.Apps[name].After(held.IssuedAt) {
			out = append(out, entry.RecoveredApp{Name: name, UseCases: uses})
		}
	}
	return out
}

// appsOf returns the applications of a key.
func appsOf(k *order.Key) (names []string) {
	for _, a := range k.Attributes {
		if name, ok := strings.CutPrefix(a, state.AppAttribute); ok && name != "" {
			names = append(names, name)
		}
	}
	return names
}

// shared returns the values that are in both a and b. Both are sorted.
func shared(a, b []string) []string { return lacking(lacking(b, a), a) }
