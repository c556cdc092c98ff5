package namedlist

import (
	"context"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/control/state"
	"andon/control/traffic"
	"andon/correction"
	named "andon/list"
	"andon/order"
	"andon/words"
)

// Operators know a user by pseudonym, from an appeal or a recorded request, while a list that was
// loaded from a file has the name. So a pseudonym that is looked up or removed also stands for the
// name, which gateways are asked for. That name is neither stored nor part of any answer.
//
// A name does not stand for its pseudonym: a list of one pseudonym would then test a thousand
// guessed names per request, without an entry in the ledger.

const (
	// MaxAsked is how many entries a request may have for gateways to be asked about them.
	MaxAsked = 100
	// nameWait is how long a gateway has to answer. One that does not is not waited for again.
	nameWait = time.Second
)

// namesOf returns for entries of a list of users the names that they have called with: the name
// behind a pseudonym, and another spelling of a name. A list has the spelling of its file, which
// cannot be derived from others. The caller must not hold mu.
func (c *Service) namesOf(ctx context.Context, l *state.ListRecord, entries []string) map[string]string {
	if l.Dimension != "users" || len(entries) > MaxAsked {
		return nil
	}
	c.RLock()
	key := c.fleet.Pseudonyms()
	c.RUnlock()
	names := map[string]string{}
	round := traffic.Round{Subject: order.SubjectName, Within: nameWait, Answers: func(k *order.Knows) bool { return k.Related }}
	for _, e := range entries {
		user := correction.FoldUser(e)
		if key != nil && !correction.IsPseudonym(user) {
			user = key.Of(user)
		}
		if !correction.IsPseudonym(user) || ctx.Err() != nil {
			continue
		}
		round.Question = order.NameAsk{User: user}
		missing, _ := traffic.Gather(ctx, c.traffic, round, func(a *order.Name) (gateway, why string) { // on error the name stays unknown
			// A name that is another user's, or another user's pseudonym, must not take that one off the list.
			own := !correction.IsPseudonym(a.Name) && (key == nil || key.Of(correction.FoldUser(a.Name)) == user)
			if own && a.Name != e && names[e] == "" && named.CheckEntry(a.Name) == nil {
				names[e] = a.Name
			}
			return a.Gateway, ""
		})
		for _, m := range missing {
			if !slices.Contains(round.Silent, m.Gateway) {
				round.Silent = append(round.Silent, m.Gateway)
			}
		}
	}
	return names
}

// Member says whether gateways treat an entry as listed.
type Member struct {
	Listed  bool
	Unnamed bool // it is a pseudonym whose name no gateway has given, so the list may have the user by name
	Removed bool // an operator has removed it by hand
}

// Members looks up entries in a version of a list. The caller must not hold mu.
func (c *Service) Members(ctx context.Context, l *state.ListRecord, entries []string) ([]Member, error) {
	names := c.namesOf(ctx, l, entries)
	c.Store.reading.Lock() // only one list in memory at a time, since it can be large
	defer c.Store.reading.Unlock()
	set, err := c.Store.set(l.Digest)
	if err != nil {
		return nil, unreadable(l.Name)
	}
	return members(set, l, entries, names)
}

func members(set *named.Set, l *state.ListRecord, entries []string, names map[string]string) ([]Member, error) {
	out := make([]Member, len(entries))
	for i, e := range entries {
		m := &out[i]
		var err error
		if m.Listed, err = set.Lists(e); err != nil {
			return nil, api.BadField(fmt.Sprintf("entries[%d]", i), err.Error())
		}
		if name := names[e]; name == "" {
			m.Unnamed = !m.Listed && l.Dimension == "users" && correction.IsPseudonym(e)
		} else if !m.Listed {
			m.Listed, _ = set.Lists(name) // namesOf has checked it
		}
		if hashes, err := set.Hashes(e); err == nil {
			_, m.Removed = l.Cleared[hashes[0]]
		}
	}
	return out, nil
}

func unreadable(list string) error {
	return api.NewProblem("unavailable", "the content of "+list+" cannot be read; load it again")
}

// doubt says why a user may be on a list although the entry was not found; "" if there is no doubt.
func doubt(l *state.ListRecord, entry string, m Member) string {
	switch {
	case m.Unnamed:
		return "no gateway has given the name behind this pseudonym, so the list may have the user by name"
	case !m.Listed && l.Pseudonyms && !correction.IsPseudonym(entry):
		return "the list may have the user by pseudonym; to see it: " + words.Command("requests", entry)
	}
	return ""
}

// removal is what a request to remove entries finds on a list.
type removal struct {
	entries  []string // as given, and the names behind the pseudonyms among them
	found    []string // of those given; each once
	warnings []api.Warning
}

// removal finds out which of the entries to remove a list has.
func (c *Service) removal(ctx context.Context, l *state.ListRecord, set *named.Set, entries []string) (removal, error) {
	names := c.namesOf(ctx, l, entries)
	all, err := members(set, l, entries, names)
	if err != nil {
		return removal{}, err
	}
	r, seen, absent := removal{entries: slices.Clone(entries)}, map[string]bool{}, 0
	for i, e := range entries {
		same, found, why := e, all[i].Listed, doubt(l, e, all[i])
		if name := names[e]; name != "" {
			r.entries, same = append(r.entries, name), name
		}
		if l.Dimension == "users" {
			same = correction.FoldUser(same)
		} else if _, n, _ := set.Count(e); found && n == 0 {
			found, why = false, "a network on the list contains it, and stays"
		}
		if seen[same] {
			continue
		}
		if seen[same] = true; found {
			r.found = append(r.found, api.Short(e))
		} else if absent++; absent <= maxNamed {
			detail := fmt.Sprintf("%s was not removed, since %s has no such entry", api.Short(e), l.Name)
			if why != "" {
				detail += "; " + why
			}
			r.warnings = append(r.warnings, api.Warning{Code: "unknown_value", Field: fmt.Sprintf("entries[%d]", i), Detail: detail})
		}
	}
	if absent > maxNamed {
		r.warnings = append(r.warnings, api.Warning{Code: "unknown_value", Field: "entries", Detail: fmt.Sprintf("%s lacks %d more of the entries", l.Name, absent-maxNamed)})
	}
	return r, nil
}
