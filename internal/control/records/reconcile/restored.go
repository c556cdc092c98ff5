package reconcile

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// forgotten returns what a gateway's state has and this ledger lacks.
func forgotten(s *state.State, held *order.State, gateway string, now time.Time) entry.RecoveredBody {
	b := entry.RecoveredBody{Gateway: gateway, Revision: held.Revision, Head: held.Head, IssuedAt: held.IssuedAt}
	full := fleet.Full(s)
	var names map[string]string
	b.Lists, names = newerLists(s, held)
	for _, l := range b.Lists {
		full.Lists = withList(full.Lists, l)
	}
	newest := true
	for _, at := range s.Restored.Taken {
		newest = newest && at.Before(held.IssuedAt)
	}
	kept := order.Forgotten(held, &full, order.Since{
		Ended: fleet.EndedSince(s, held.IssuedAt),
		IsNew: func(k *order.Key) bool {
			return s.Restored.Since(state.RecoveredRevocation, k.ID, s.Keys[k.ID].CreatedAt).After(held.IssuedAt)
		},
		Revoked: func(k *order.Key) bool { return s.KeyHashes[k.Identity()] != nil || !newest }, // a later state no longer had it
		List:    func(l order.ListRef) string { return names[l.Name] },
	})
	b.Corrections = forgottenCorrections(s, held, kept.Corrections, now)
	b.Replaces = overtakes(s, b.Corrections, held)
	b.Ended, b.Undone = undoneSince(s, held, b.Replaces, now)
	for _, l := range kept.Lists {
		if s.Lists[l.Name] == nil && !slices.ContainsFunc(b.Lists, func(o order.ListRef) bool { return o.Name == l.Name }) {
			b.Lists = append(b.Lists, l)
		}
	}
	b.Keys = forgottenKeys(s, held, kept.Keys, now)
	if newest { // else a later state has shown the registrations
		b.Apps = forgottenApps(s, held)
	}
	b.Revoked = unrevokedKeys(s, kept.Revoked)
	b.Rotated = kept.Rotated
	b.Emergencies = slicesx.Filter(held.Adopted, func(id string) bool { return !s.Adopted[id] })
	return b
}

// newerLists returns the gateway's lists that replace the ledger's, and the name in the ledger of
// each of its lists. A list gets a new name if the ledger has to keep its own version, too.
func newerLists(s *state.State, held *order.State) (newer []order.ListRef, names map[string]string) {
	names = map[string]string{}
	for _, l := range held.Lists {
		cur, name := s.Lists[l.Name], l.Name
		switch {
		case cur != nil && cur.Digest == l.Digest:
		case cur != nil && (s.Restored.Since(state.RecoveredList, l.Name, cur.Since).After(held.IssuedAt) || cur.Dimension != l.Dimension):
			for s.Lists[name] != nil && s.Lists[name].Digest != l.Digest {
				name = order.Suffixed(name, held.Revision, correction.MaxListName)
			}
		default: // the ledger has the backup's version or none
			newer = append(newer, l)
		}
		names[l.Name] = name
	}
	return newer, names
}

// withList adds l to lists, which are sorted by name, or replaces the one of its name.
func withList(lists []order.ListRef, l order.ListRef) []order.ListRef {
	at, found := slices.BinarySearchFunc(lists, l.Name, func(l order.ListRef, name string) int { return strings.Compare(l.Name, name) })
	if !found {
		return slices.Insert(lists, at, l)
	}
	lists[at] = l
	return lists
}

// forgottenCorrections returns those of kept that still matter, as the ledger will store them.
func forgottenCorrections(s *state.State, held *order.State, kept []*correction.Correction, now time.Time) (out []correction.Correction) {
	for _, c := range kept {
		if !c.ExpiresAt.IsZero() && !now.Before(c.ExpiresAt) || drill.Harmless(c) {
			continue
		}
		next := *c.Keeping(func(*correction.Clause) bool { return false }) // no gate would watch its stages
		// Corrections in the ledger do not change. A different version from the gateway is
		// added with a new id, so that both apply and each can be dropped alone.
		for s.Correction(next.ID) != nil {
			next.ID = order.Suffixed(next.ID, held.Revision, correction.MaxValueBytes)
		}
		if !overtaken(s, &next, held.IssuedAt) {
			out = append(out, next)
		}
	}
	return out
}

// forgottenKeys returns those of kept that have not expired, with ids that are free.
func forgottenKeys(s *state.State, held *order.State, kept []order.Key, now time.Time) (out []order.Key) {
	for _, k := range kept {
		if !k.ExpiresAt.IsZero() && !now.Before(k.ExpiresAt) {
			continue
		}
		if s.Keys[k.ID] != nil { // the id was used again in the meantime
			k.ID = order.Suffixed(k.ID, held.Revision, callers.MaxKeyText)
		}
		out = append(out, k)
	}
	return out
}

// unrevokedKeys returns the ids of the keys with these hashes that the ledger has not revoked.
func unrevokedKeys(s *state.State, hashes []string) (ids []string) {
	for _, hash := range hashes {
		if k := s.KeyHashes[hash]; k != nil && k.RevokedAt.IsZero() {
			ids = append(ids, k.ID)
		}
	}
	return ids
}

// spent reports whether ids since the last reservation were already used by an earlier
// restored control plane whose ledger was lost again.
func spent(s *state.State, b *entry.RecoveredBody) bool {
	return slices.ContainsFunc(b.Corrections, func(c correction.Correction) bool { return state.Number(c.ID, "c-") >= s.Restored.First[0] }) ||
		slices.ContainsFunc(b.Keys, func(k order.Key) bool { return state.Number(k.ID, "k-") >= s.Restored.First[1] })
}

// overtaken reports whether a correction that a gateway held at a time conflicts with one
// recovered from a later state, which no longer had it.
func overtaken(s *state.State, cor *correction.Correction, held time.Time) bool {
	if cor.Params.Pin == "" && cor.Action() != correction.ActionAllowOnly {
		return false
	}
	for _, r := range s.Unended {
		if at, ok := s.Restored.AsOf[state.RecoveredCorrection+" "+r.ID]; ok && at.After(held) && effect.Conflict(&r.Correction, cor) {
			return true
		}
	}
	return false
}

// overtakes returns corrections in force here that had ended in a gateway's state and
// conflict with those recovered from it.
func overtakes(s *state.State, recovered []correction.Correction, held *order.State) (out []entry.Replacement) {
	var later []*correction.Correction
	for i := range recovered {
		if c := &recovered[i]; c.Params.Pin != "" || c.Action() == correction.ActionAllowOnly {
			later = append(later, c)
		}
	}
	if later == nil {
		return nil
	}
	there := make(map[string]bool, len(held.Corrections))
	for _, c := range held.Corrections {
		there[c.ID] = true
	}
	for _, r := range s.Unended {
		if there[r.ID] || s.Restored.Since(state.RecoveredCorrection, r.ID, r.Changed).After(held.IssuedAt) {
			continue
		}
		for _, c := range later {
			if effect.Conflict(&r.Correction, c) {
				out = append(out, entry.Replacement{ID: r.ID, By: c.ID})
				break
			}
		}
	}
	return out
}

// undoneSince compares the corrections in force with a gateway's state. ended are those
// that were lifted or had expired there, out those with other links, acknowledgements or users.
// Corrections that were changed later or replaced are left out.
func undoneSince(s *state.State, held *order.State, replaced []entry.Replacement, now time.Time) (ended []string, out []api.Undone) {
	there := make(map[string]*correction.Correction, len(held.Corrections))
	for _, c := range held.Corrections {
		there[c.ID] = c
	}
	for _, r := range s.Unended {
		if r.Status(now).Ended() || r.History[len(r.History)-1].At.After(held.IssuedAt) || s.Restored.Since(state.RecoveredCorrection, r.ID, r.Changed).After(held.IssuedAt) ||
			slices.ContainsFunc(replaced, func(p entry.Replacement) bool { return p.ID == r.ID }) {
			continue
		}
		c := there[r.ID]
		if c == nil {
			ended = append(ended, r.ID)
			continue
		}
		u := api.Undone{ID: r.ID, Links: lacking(c.Links, r.Links), Acknowledged: lacking(r.Acknowledged, c.Acknowledged), Users: r.UsersTakenOut(c)}
		if len(c.Params.Linked) == 0 { // a stand-in that cannot have links
			u.Links = nil
		}
		if u.Links != nil || u.Acknowledged != nil || u.Users != nil {
			out = append(out, u)
		}
	}
	return ended, out
}

// lacking returns the values in all that are not in have. Both are sorted.
func lacking(have, all []string) (out []string) {
	for _, v := range all {
		if _, found := slices.BinarySearch(have, v); !found {
			out = append(out, v)
		}
	}
	return out
}

// stillUndone returns changes that a restore has undone and that no operator has repeated.
func stillUndone(s *state.State) (out []api.Undone) {
	for _, u := range s.Restored.Undone {
		r := s.Correction(u.ID)
		if r == nil || r.EndRecorded() {
			continue
		}
		u.Links = slices.DeleteFunc(slices.Clone(u.Links), func(l string) bool { return !slices.Contains(r.Links, l) })
		u.Acknowledged = lacking(r.Acknowledged, u.Acknowledged)
		u.Users = correction.UsersWithout(u.Users, correction.UsersWithout(u.Users, r.Scope.Users))
		if len(u.Links)+len(u.Acknowledged)+len(u.Users) > 0 {
			out = append(out, u)
		}
	}
	return out
}
