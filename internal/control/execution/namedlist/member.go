package namedlist

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	named "andon/internal/lib/list"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/store"
	"andon/internal/lib/words"
	"andon/order"
)

// Operators know a user by pseudonym, from an appeal or a recorded request, while a list that was
// loaded from a file has the name. So a pseudonym that is looked up or removed also stands for the
// name, which gateways are asked for. That name is neither stored nor part of any answer.
//
// A name does not stand for its pseudonym: a list of one pseudonym would then test a thousand
// guessed names per request, without an entry in the ledger. Only a name that the list has takes
// its pseudonym along when it is removed.

const (
	// MaxAsked is how many entries a request may have for gateways to be asked about them.
	MaxAsked = 100
	// nameWait is how long a gateway has to answer. One that does not is not waited for again.
	nameWait = time.Second

	// maxSimilar is how many similar entries are named. More of them, as among serial numbers, do not help.
	maxSimilar = 3

	// How many spellings are tried for the entries of a request, and for one of them.
	triesInAll, triesEach = 1 << 20, 1 << 16
)

// namesOf returns for entries of a list of users the names that they have called with: the name
// behind a pseudonym, and other spellings of a name. A list has the spelling of its file, which
// cannot always be derived from others. The caller must not hold mu.
func (c *Service) namesOf(ctx context.Context, l *state.ListRecord, entries []string) map[string][]string {
	if l.Dimension != "users" || len(entries) > MaxAsked {
		return nil
	}
	key := core.Read(c.Core, func(*state.State) core.Pseudonyms {
		return c.registry.Pseudonyms()
	})
	names := map[string][]string{}
	question := registry.Question{Subject: order.SubjectName, Within: nameWait}
	for _, e := range entries {
		org, user := correction.SplitPair(e)
		user = correction.FoldUser(user)
		if key != nil && !correction.IsPseudonym(user) {
			user = key.Of(user)
		}
		if !correction.IsPseudonym(user) || ctx.Err() != nil {
			continue
		}
		question.Body = order.NameAsk{User: user}
		answers, _ := registry.Ask(ctx, c.registry, question, func(_ string, a *order.Name) registry.Extent { // on error the name stays unknown
			for _, name := range append([]string{a.Name}, a.Spellings...) {
				// A name that is another user's, or another user's pseudonym, must not take that one off the list.
				own := !correction.IsPseudonym(name) && (key == nil || key.Of(correction.FoldUser(name)) == user)
				name = correction.JoinPair(org, name)
				if own && name != e && !slices.Contains(names[e], name) && named.CheckEntry(name) == nil {
					names[e] = append(names[e], name)
				}
			}
			return registry.Extent{}
		})
		for _, gap := range answers.Gaps {
			question.Skip = append(question.Skip, gap.Gateway)
		}
	}
	return names
}

// Member says whether gateways treat an entry as listed.
type Member struct {
	Listed  bool
	Spelled bool // it is not listed, but the list has the user in a spelling that no gateway has seen
	Unnamed bool // it is a pseudonym whose name no gateway has given, so the list may have the user by name
	InEvery bool // it is a pair, and the list has its user without an organization
	Removed bool // an operator has removed it by hand

	forms  []string // the entry and, of a user, the other spellings that are known
	hashes []string // of forms, as ListBody.ByHand has them
}

// Members looks up entries in a version of a list. The caller must not hold mu.
func (c *Service) Members(ctx context.Context, l *state.ListRecord, entries []string) ([]Member, error) {
	names := c.namesOf(ctx, l, entries)
	c.Store.reading.Lock() // only one list in memory at a time, since it can be large
	defer c.Store.reading.Unlock()
	set, err := c.Store.set(l.Digest)
	if err != nil {
		return nil, unreadable(l.Name, err)
	}
	return members(set, l, entries, names)
}

func members(set *named.Set, l *state.ListRecord, entries []string, names map[string][]string) ([]Member, error) {
	out := make([]Member, len(entries))
	for i, e := range entries {
		m := &out[i]
		var err error
		if m.Listed, err = set.Lists(e); err != nil {
			return nil, api.BadField(fmt.Sprintf("entries[%d]", i), describeInputError(err))
		}
		m.forms = append([]string{e}, names[e]...)
		for _, name := range names[e] {
			on, _ := set.Lists(name) // namesOf has checked it
			m.Listed = m.Listed || on
		}
		for _, form := range m.forms {
			if org, user := correction.SplitPair(form); org != "" && l.Dimension == "users" {
				on, _ := set.Lists(user) // It is a part of a valid entry.
				m.InEvery = m.InEvery || on
			}
		}
		if name := m.name(); name == "" {
			m.Unnamed = !m.Listed && l.Dimension == "users"
		} else {
			spellings := set.Spellings(name, min(triesEach, triesInAll/len(entries)))
			m.Spelled = !m.Listed && len(spellings) > 0
			m.forms = append(m.forms, slices.DeleteFunc(spellings, func(s string) bool { return slices.Contains(m.forms, s) })...)
		}
		if hashes, err := set.Hashes(m.forms...); err == nil {
			m.hashes = hexHashes(hashes)
			_, m.Removed = l.Cleared[hashes[0]]
		}
	}
	return out, nil
}

// name returns a form that is not a pseudonym; "" if none is known.
func (m *Member) name() string {
	return slicesx.Find(m.forms, func(f string) bool { return !namesPseudonym(f) })
}

// WaitingRemoval returns the id of a request for approval that removes a member from a list; "" if
// there is none.
func WaitingRemoval(s *state.State, list string, m *Member) string {
	for _, id := range s.Open[state.OpenApproval].IDs() {
		if p := s.Approval(id); p.Do == "list" {
			w, err := api.Read[ListWhat](p.What)
			if err == nil && w.Put.List.Name == list && w.Put.Action == "removed" && slices.ContainsFunc(m.hashes, func(h string) bool { return slices.Contains(w.Put.ByHand, h) }) {
				return id
			}
		}
	}
	return ""
}

func unreadable(list string, cause error) error {
	if store.IsUnavailable(cause) {
		return api.NewProblem("unavailable", "The list "+list+" cannot be read, because the database is unavailable. Try again.")
	}
	return api.NewProblem("unavailable", "The stored content of the list "+list+" cannot be read. Load the list again from its file.")
}

// surnameFirst matches a name such as "Doe, Jane", which is one entry.
var surnameFirst = regexp.MustCompile(`^[\pL\pM .'’-]+, [\pL\pM .'’-]+$`)

// doubt says why a user may be on a list although the entry was not found; "" if there is no doubt.
func doubt(l *state.ListRecord, entry string, m Member) string {
	switch fix := syntax(l, entry); {
	case m.InEvery:
		return "The list has this user without an organization, which matches in every organization."
	case !m.Listed && !m.Spelled && fix != "" && (l.Dimension != "users" || !surnameFirst.MatchString(entry)):
		return "The value was read as one entry. If that is a mistake, " + fix + "."
	case m.Spelled:
		return "The list contains this user in another spelling, which still matches. To remove the user, run: " + words.RemoveFromList.On(l.Name, words.Operands([]string{entry})...).Command()
	case !m.Listed && l.Body.HasPairs && !strings.HasSuffix(entry, ")"):
		return "This list names users with their organizations. Write the entry as " + strconv.Quote(correction.JoinPair("ORG", entry)) + "."
	case m.Unnamed:
		return "The list may contain this user by name. Andon cannot check, because no gateway has reported the name behind this pseudonym."
	case !m.Listed && l.Pseudonyms && !correction.IsPseudonym(entry):
		return "The list may contain this user's pseudonym instead of the name. To find the pseudonym, run: " + words.Command("requests", "list", words.Bare("user", entry))
	}
	return ""
}

// removal is what a request to remove entries finds on a list.
type removal struct {
	entries  []string // as given, followed by the other forms of their users
	found    []string // of those given; each once
	counted  int64    // by how much the number of entries falls: a name and its pseudonym are two
	warnings []api.Warning
}

// otherListsWarnings names the other lists by which a correction goes on restricting the first
// entries that are removed. The caller must not hold mu.
func (c *Service) otherListsWarnings(l *state.ListRecord, entries []string, names map[string][]string) (out []api.Warning) {
	if entries = entries[:min(len(entries), maxNamed)]; len(entries) == 0 {
		return nil
	}
	ids, now := map[*state.ListRecord][]string{}, c.EarliestNow()
	c.View(func(s *state.State) {
		for name, other := range s.Lists {
			if name == l.Name || other.Dimension != l.Dimension {
				continue
			}
			for _, r := range ListLoosens(s, name, "removed") {
				if r.Status(now).EnforcedOrSuspended() {
					ids[other] = append(ids[other], r.ID)
				}
			}
		}
	})
	for other, by := range ids {
		set, err := c.Store.set(other.Digest)
		if err != nil { // a lost list has its own warning
			continue
		}
		found, _ := members(set, other, entries, names)
		for i := range found {
			if found[i].Listed {
				out = append(out, api.Warning{Code: "still_refused", Field: "entries", Detail: fmt.Sprintf("%s is also on the list %s, and is still restricted by %s.", entries[i], other.Name, someNames(by))})
			}
		}
	}
	slices.SortFunc(out, func(a, b api.Warning) int { return cmp.Compare(a.Detail, b.Detail) })
	return out[:min(len(out), maxNamed)]
}

// removal finds out which of the entries to remove a list has. Of a user, it finds all forms.
func (c *Service) removal(ctx context.Context, l *state.ListRecord, set *named.Set, x *api.ListEdit) (removal, error) {
	names := c.namesOf(ctx, l, x.Entries)
	all, err := members(set, l, x.Entries, names)
	if err != nil {
		return removal{}, err
	}
	key := core.Read(c.Core, func(*state.State) core.Pseudonyms {
		return c.registry.Pseudonyms()
	})
	r, seen, absent := removal{entries: slices.Clone(x.Entries)}, map[string]bool{}, 0
	var unsure []string // of which the list may have another form
	for i, e := range x.Entries {
		m := &all[i]
		same, found, why := e, m.Listed || m.Spelled, doubt(l, e, *m)
		if l.Dimension == "users" {
			if same = correction.FoldEntry(cmp.Or(m.name(), e)); found && key != nil {
				m.addPseudonyms(set, key.Of, x.StayOff)
			}
			r.entries = append(r.entries, m.forms[1:]...)
			if found && (m.name() == "" || key == nil && l.Pseudonyms && !correction.IsPseudonym(e)) {
				unsure = append(unsure, e)
			}
		} else if _, n, _ := set.Count(e); found && n == 0 {
			found, why = false, "The address is part of a network range that stays on the list."
		}
		if seen[same] {
			continue
		}
		if seen[same] = true; found {
			r.found = append(r.found, api.Short(e))
		} else if absent++; absent <= maxNamed {
			detail := fmt.Sprintf("%s was not removed, because the list %s has no such entry.", api.Short(e), l.Name)
			if why != "" {
				detail += " " + why
			} else if like := set.Similar(e); len(like) > 0 && len(like) <= maxSimilar {
				detail += " The list has these similar entries: " + strings.Join(like, ", ") + "."
			}
			r.warnings = append(r.warnings, api.Warning{Code: "unknown_value", Field: fmt.Sprintf("entries[%d]", i), Detail: detail})
		}
	}
	if absent > maxNamed {
		r.warnings = append(r.warnings, api.Warning{Code: "unknown_value", Field: "entries", Detail: fmt.Sprintf("The list %s does not contain %d more of the entries that you asked to remove.", l.Name, absent-maxNamed)})
	}
	if len(unsure) > 0 {
		r.warnings = append(r.warnings, stillListed(l, unsure, len(x.Entries)))
	}
	r.warnings = slices.Concat(r.warnings, c.otherOrgsWarnings(l, r.found), c.otherListsWarnings(l, r.found, names))
	if r.counted = int64(len(r.found)); l.Dimension == "users" {
		r.warnings = append(r.warnings, c.PseudonymListWarnings(x.Entries, func(list, _ string) bool { return list == l.Name })...)
		folded := slicesx.Map(r.entries, func(e string) string { return cmp.Or(correction.FoldEntry(e), e) })
		_, n, _ := set.Count(folded...) // the entries were checked
		r.counted = int64(n)
	}
	return r, nil
}

// addPseudonyms adds those pseudonyms of a user's names that the list has. With stayOff, it also
// adds the one that a later text may have.
func (m *Member) addPseudonyms(set *named.Set, of func(name string) string, stayOff bool) {
	name := m.name()
	if name == "" {
		return
	}
	pseudonymize := func(entry string) string {
		org, user := correction.SplitPair(entry)
		return correction.JoinPair(org, of(user))
	}
	usual := pseudonymize(correction.FoldEntry(name))
	for _, f := range append([]string{correction.FoldEntry(name)}, m.forms...) {
		if p := pseudonymize(f); !namesPseudonym(f) && (set.Has(p) || stayOff && p == usual) && !slices.Contains(m.forms, p) {
			m.forms = append(m.forms, p)
		}
	}
}

// stillListed warns that users may stay on a list in a form that is not known. given is the number
// of entries in the request.
func stillListed(l *state.ListRecord, entries []string, given int) api.Warning {
	e := api.Short(entries[0])
	again := words.RemoveFromList.On(l.Name, words.Operands(entries[:1])...).Command()
	why, fix := "No gateway has reported the name behind the pseudonym "+e, "Remove the name too, or run this after the user's next request: "+again
	switch {
	case !correction.IsPseudonym(entries[0]):
		why, fix = "The control plane cannot compute the pseudonym of user "+e, "Remove the pseudonym too. To find it, run: "+words.Command("requests", "list", words.Bare("user", entries[0]))
	case given > MaxAsked:
		why, fix = "The name behind the pseudonym "+e+" was not looked up", fmt.Sprintf("Remove at most %d entries at a time: %s", MaxAsked, again)
	}
	if len(entries) > 1 {
		why += fmt.Sprintf(" (and %d more)", len(entries)-1)
	}
	return api.Warning{Code: "still_listed", Field: "entries", Detail: fmt.Sprintf("%s. If the list %s has the user both by name and by pseudonym, the user stays on it. %s", why, l.Name, fix)}
}
