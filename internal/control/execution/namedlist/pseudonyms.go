package namedlist

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	named "andon/internal/lib/list"
	"andon/internal/lib/words"
	"andon/order"
)

// A list that may hold pseudonyms is marked. Gateways look for pseudonyms only in marked lists, and
// those of the first release restrict every user instead. Hashes do not show which entries are
// pseudonyms, so the control plane remembers them for the contents that it has made since its start.
// Only then does the removal of the last one clear the mark; otherwise it takes a load.

// maxRemembered limits the pseudonyms that are remembered of one content.
const maxRemembered = 1000

// pseudonyms is what is known about the pseudonyms in the content of a list. The zero value means
// that it may have any.
type pseudonyms struct {
	known bool
	all   []string // if known; folded
}

// add returns p with an entry, if that is a pseudonym. Like append, it may change the array of p.
func (p pseudonyms) add(dimension, entry string) pseudonyms {
	switch {
	case !p.known || dimension != "users" || !namesPseudonym(entry):
		return p
	case len(p.all) == maxRemembered:
		return pseudonyms{}
	}
	return pseudonyms{true, append(p.all, strings.Clone(correction.FoldEntry(entry)))} // a copy, so that the text can be freed
}

// namesPseudonym reports whether an entry of a list of users is a pseudonym, with or without an organization.
func namesPseudonym(entry string) bool {
	_, user := correction.SplitPair(entry)
	return correction.IsPseudonym(user)
}

// in returns those that a set has.
func (p pseudonyms) in(set *named.Set) pseudonyms {
	return pseudonyms{p.known, slices.DeleteFunc(slices.Clone(p.all), func(e string) bool { return !set.Has(e) })}
}

// possible reports whether the list has to be marked.
func (p pseudonyms) possible() bool { return !p.known || len(p.all) > 0 }

// pseudonymsAfter returns the pseudonyms of next, which is l with other entries. added are all that
// may be new.
func (s *contents) pseudonymsAfter(l *state.ListRecord, next *named.Set, added []string) pseudonyms {
	p := pseudonyms{known: !l.Pseudonyms}
	s.mu.RLock()
	if v := s.volumes[l.Digest]; v != nil && l.Pseudonyms {
		p = v.pseudonyms
	}
	s.mu.RUnlock()
	p.all = slices.Clip(p.all)
	for _, e := range added {
		p = p.add(l.Dimension, e)
	}
	return p.in(next)
}

// remember notes the pseudonyms of a content that is stored.
func (s *contents) remember(digest order.Hash, p pseudonyms) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.volumes[digest]; v != nil {
		v.pseudonyms = p
	}
}

// ExplainNames returns the commands that show what restricts the first users who are given by name,
// also by their pseudonyms; "" if there is no such user.
func ExplainNames(users []string) string {
	var commands []string
	for _, u := range users {
		if !correction.IsPseudonym(u) && len(commands) < maxNamed {
			commands = append(commands, words.Command("explain", words.Condition("user", u)))
		}
	}
	return strings.Join(commands, "; ")
}

// PseudonymListWarnings says that users who are given by name may still be restricted through a list
// with pseudonyms. It does not look them up, so it is the same for every name. skip leaves out the
// use of a list by a correction. The caller must not hold mu.
func (c *Service) PseudonymListWarnings(users []string, skip func(list, id string) bool) []api.Warning {
	explain, now := ExplainNames(users), c.EarliestNow()
	if explain == "" {
		return nil
	}
	var lists []string
	c.View(func(s *state.State) {
		for name, l := range s.Lists {
			if l.Pseudonyms && slices.ContainsFunc(ListLoosens(s, name, "removed"), func(r *state.Record) bool {
				return r.Status(now).EnforcedOrSuspended() && !skip(name, r.ID)
			}) {
				lists = append(lists, name)
			}
		}
	})
	if lists == nil {
		return nil
	}
	slices.Sort(lists)
	return []api.Warning{{Code: "still_listed", Detail: "The user may still be restricted, because an active list may contain the user's pseudonym (" + someNames(lists) + "). To check, run: " + explain}}
}
