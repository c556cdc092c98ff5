package namedlist

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/audit"
	"andon/internal/control/state"
	named "andon/internal/lib/list"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) editRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.RemoveList, c.removeList),
		core.HandleBody(ops.AddListEntries, c.addListEntries),
		core.HandleBody(ops.RemoveListEntries, c.removeListEntries),
		core.HandleBody(ops.HasListEntries, c.hasListEntries),
	}
}

// ListWhat is the payload of a list change that needs approval. The new content is already
// stored.
type ListWhat struct {
	Was   order.Hash     `json:"was"` // digest of the content that it replaces
	Put   entry.ListBody `json:"put"`
	Names []string       `json:"names,omitempty"` // corrections that it loosens and that the approvals are for
}

// grewTo returns an error if a change would loosen corrections that its approvals did not
// cover.
func grewTo(s *state.State, name, action string, names []string) error {
	for _, r := range ListLoosens(s, name, action) {
		if len(names) > 0 && !slices.Contains(names, r.ID) {
			return api.NewProblem("changed_since", "The list was not changed, because correction "+r.ID+" started using it after the change was requested. Request the change again.")
		}
	}
	return nil
}

func (c *Service) doList(s *state.State, op *state.Operator, b ListWhat, _ time.Time) ([]core.Draft, error) {
	old := s.Lists[b.Put.List.Name]
	if old == nil || old.Digest != b.Was {
		return nil, api.NewProblem("changed_since", "The change was not applied, because the list has changed since it was requested. Check the list, and request the change again.")
	}
	if c.Store.Lost(b.Put.List.Digest) != nil {
		return nil, api.NewProblem("changed_since", "The change was not applied, because the list's new content is missing from the control plane. Load the list again.")
	}
	if err := grewTo(s, b.Put.List.Name, listChange(&b.Put), b.Names); err != nil {
		return nil, err
	}
	return []core.Draft{{Kind: entry.TypeListPut, Body: b.Put}}, CheckOrderSize(s, state.EncodedSize(b.Put.List))
}

// ListLoosens returns the corrections that a change of a list could loosen. For lists of
// exceptions, longer lists loosen.
func ListLoosens(s *state.State, name, action string) (out []*state.Record) {
	for _, id := range naming(s)[name] {
		r := s.Correction(id)
		spares := r.Action() == correction.ActionAllowOnly
		for _, ex := range r.Except.Alternatives() {
			spares = spares || slices.Contains(ex.Lists, name)
		}
		holds := r.Action() != correction.ActionAllowOnly && slices.Contains(r.Scope.Lists, name)
		if spares && action != "removed" || holds && action != "added" {
			out = append(out, r)
		}
	}
	return out
}

// Loosening returns the questions to the authority rules for loosening several corrections.
func Loosening(s *state.State, rs []*state.Record) (out []authority.Question) {
	for _, r := range rs {
		out = append(out, core.Question(s, authority.Loosen, &r.Correction, r.TrafficShare()))
	}
	return out
}

// waitingLists returns contents that must be kept because requests for approval would put
// them in force, or because they can still be restored.
func waitingLists(s *state.State) []order.ListRef {
	var out []order.ListRef
	for _, id := range s.Open[state.OpenApproval].IDs() {
		if p := s.Approval(id); p.Do == "list" {
			if b, err := api.Read[ListWhat](p.What); err == nil {
				out = append(out, b.Put.List)
			}
		}
	}
	return append(out, formerLists(s)...)
}

func (c *Service) addListEntries(cl *core.Call, x api.ListEdit) (api.List, error) {
	return c.editList(cl, x, "added")
}

func (c *Service) removeListEntries(cl *core.Call, x api.ListEdit) (api.List, error) {
	return c.editList(cl, x, "removed")
}

// editList adds or removes single entries. It writes the whole list again, but gateways
// only fetch the changed parts.
func (c *Service) editList(cl *core.Call, x api.ListEdit, action string) (api.List, error) {
	if err := api.ReasonGiven(x.Reason); err != nil {
		return api.List{}, err
	}
	if n := len(x.Entries); n == 0 || n > maxListChanges {
		return api.List{}, api.BadField("entries",
			fmt.Sprintf("You sent %d list entries, but one request can change 1 to %d. To change more, load the whole list from a file.", n, maxListChanges))
	}
	if err := audit.KnownEntries(x.Entries); err != nil {
		return api.List{}, err
	}
	name := cl.R.PathValue("name")
	before := c.RevisionNow()
	changed, warnings, err := c.editEntries(cl, name, action, &x)
	if err != nil {
		return api.List{}, c.ifWaiting(err, slices.Concat(cl.PastedWarnings(), warnings))
	}
	c.fleet.Settle(cl.R.Context(), before)
	v, err := c.ListView(name)
	if err != nil {
		return api.List{}, err
	}
	v.Changed = &changed
	v.Warnings = slices.Concat(cl.PastedWarnings(), warnings)
	v.Warnings = append(v.Warnings, c.fleet.ListWarnings(name)...)
	return v, nil
}

func (c *Service) editEntries(cl *core.Call, name, action string, x *api.ListEdit) (changed int64, warnings []api.Warning, err error) {
	release, err := c.takeTurn()
	if err != nil {
		return 0, nil, err
	}
	defer release()
	l := core.Read(c.Core, func(s *state.State) *state.ListRecord {
		return s.Lists[name]
	})
	if l == nil {
		return 0, nil, NoList(name)
	}
	set, err := c.Store.set(l.Digest)
	if err != nil {
		return 0, nil, unreadable(name, err)
	}
	b := entry.ListBody{Action: action, Reason: x.Reason, Compared: true, StayOff: x.StayOff}
	var changing []string
	entries, change := x.Entries, set.Add
	if action == "added" {
		changing, b.Changed, err = additions(l, set, entries)
		b.Names = l.Names() + b.Changed
	} else {
		var r removal
		r, err = c.removal(cl.R.Context(), l, set, x)
		entries, change, changing, warnings = r.entries, set.Remove, r.found, r.warnings
		b.Changed = int64(len(r.found))
		b.Names = max(l.Names()-r.counted, 1)
	}
	if err != nil {
		return 0, nil, err
	}
	if len(x.Entries) > maxNamed {
		changing = nil
	}
	if len(x.Entries) <= maxByHand {
		hashes, err := set.Hashes(entries...)
		if err != nil {
			return 0, nil, entryProblem(err)
		}
		b.ByHand = hexHashes(hashes)
	}
	if x.StayOff && (action != "removed" || b.ByHand == nil || !l.Clears(len(b.ByHand))) {
		return 0, nil, api.BadField("stay_off", fmt.Sprintf("You can keep entries off a list permanently only when you remove them, with at most %d per request and 10,000 per list.", maxByHand))
	}
	next, n, err := change(entries...)
	switch {
	case errors.Is(err, named.ErrEmpty):
		return 0, nil, api.BadField("entries", "You cannot remove the last entry of a list. Lift the corrections that use the list, and then delete the whole list.")
	case err != nil:
		return 0, nil, entryProblem(err)
	}
	var added []string
	if action == "added" {
		added = entries
		check := c.checkEntries(cl, l.Dimension)
		for _, e := range entries {
			_, _ = check.entry(e) // it was accepted
		}
		warnings = slices.Concat(check.warnings(), syntaxWarnings(l, entries), overturnedWarnings(name, c.overturnedOn(cl.R.Context(), name, next, set)))
		warnings = append(warnings, recordSpellings(l, set, &b, entries)...)
	}
	ended, err := c.overruleByEdit(cl, l, &b, entries)
	if err != nil {
		return 0, nil, err
	}
	if n > 0 || x.StayOff {
		_, err = c.changeList(cl, name, next, c.Store.pseudonymsAfter(l, next, added), b, changing...)
	}
	return b.Changed, append(warnings, ended...), err
}

// additions returns how many of the entries to add are new and, if there are few, which.
func additions(l *state.ListRecord, set *named.Set, entries []string) (fresh []string, n int64, err error) {
	for _, e := range entries {
		if err := notReserved(l.Dimension, e); err != nil {
			return nil, 0, api.BadField("entries", describeInputError(err))
		}
	}
	given, listed, err := set.Count(entries...)
	if err != nil {
		return nil, 0, entryProblem(err)
	}
	for _, e := range entries[:min(len(entries), maxNamed)] {
		if on, err := set.Lists(e); err == nil && !on {
			fresh = append(fresh, api.Short(e))
		}
	}
	return fresh, int64(given - listed), nil
}

func entryProblem(err error) error {
	if line, ok := errors.AsType[*named.LineError](err); ok {
		return api.BadField(fmt.Sprintf("entries[%d]", line.Line-1), line.Detail)
	}
	return api.BadField("entries", describeInputError(err))
}

// hasListEntries tells for single entries whether they are on a list. They are sent in the
// body, so that they are in no log of URLs.
func (c *Service) hasListEntries(cl *core.Call, x api.ListAsk) (api.ListAnswer, error) {
	if n := len(x.Entries); n == 0 || n > maxByHand {
		return api.ListAnswer{}, api.BadField("entries", fmt.Sprintf("You sent %d list entries, but one request can look up 1 to %d.", n, maxByHand))
	}
	if err := audit.KnownEntries(x.Entries); err != nil {
		return api.ListAnswer{}, err
	}
	name := cl.R.PathValue("name")
	l := core.Read(c.Core, func(s *state.State) *state.ListRecord {
		return s.Lists[name]
	})
	if l == nil {
		return api.ListAnswer{}, NoList(name)
	}
	found, err := c.Members(cl.R.Context(), l, x.Entries)
	if err != nil {
		return api.ListAnswer{}, err
	}
	out := api.ListAnswer{Name: name, Entries: []api.ListHas{}}
	for i, e := range x.Entries {
		out.Entries = append(out.Entries, api.ListHas{Entry: e, Listed: found[i].Listed || found[i].InEvery, Note: doubt(l, e, found[i])})
	}
	return out, nil
}

// removeList removes a list that no correction uses.
func (c *Service) removeList(cl *core.Call) (ops.None, error) {
	name := cl.R.PathValue("name")
	q := cl.R.URL.Query()
	reason, err := cl.ListReason(q)
	if err != nil {
		return ops.None{}, err
	}
	release, err := c.takeTurn()
	if err != nil {
		return ops.None{}, err
	}
	before := c.RevisionNow()
	_, err = c.Execute(unwaited(cl.R.Context()), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		if s.Lists[name] == nil {
			return nil, NoList(name)
		}
		if ids := naming(s)[name]; len(ids) > 0 {
			return nil, api.NewProblem("list_in_use", fmt.Sprintf("The list %s cannot be deleted, because it is used by %s. Lift %s first.", name, words.Plural(int64(len(ids)), "correction"), someNames(ids)))
		}
		return []core.Draft{{Kind: entry.TypeListRemoved, Body: entry.ListRemovedBody{Name: name, Reason: reason}}}, nil
	})
	if err == nil {
		c.ClearStore()
	}
	release()
	if err != nil {
		return ops.None{}, err
	}
	c.fleet.Settle(cl.R.Context(), before)
	return ops.None{}, nil
}
