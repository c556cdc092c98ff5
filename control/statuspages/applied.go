package statuspages

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"andon/control/core"
	"andon/control/state"
	"andon/correction"
	"andon/notice/thread"
)

// AppliedTo returns a function that says when a correction applied to an org, for its page and its last
// message. The caller holds mu; the function can be used without it.
func AppliedTo(s *state.State, r *state.Record) func(org string) *thread.Applied {
	versions := s.Past.Of(r.ID)
	if len(versions) == 0 {
		return nil
	}
	keys, lists := &state.State{Keys: map[string]*state.KeyRecord{}}, map[string][]time.Time{}
	for _, v := range versions {
		if v.Correction == nil {
			continue
		}
		ids := slices.Clip(v.Correction.Scope.Keys)
		for _, sc := range v.Correction.Except.Alternatives() {
			ids = append(ids, sc.Keys...)
		}
		for _, id := range ids {
			if k := s.Keys[id]; k != nil && keys.Keys[id] == nil {
				keys.Keys[id] = new(*k)
			}
		}
		for _, name := range state.ListNames(v.Correction) {
			if lists[name] == nil {
				lists[name] = s.Past.ListChanges(name)
			}
		}
	}
	return func(org string) *thread.Applied {
		a := &thread.Applied{}
		var first *correction.Correction // that applied to the org
		for i, v := range versions {
			c := v.Correction
			if c == nil || c.BackTo(org) == correction.BackToAll {
				continue
			}
			direct := core.Reaches(keys, c, org)
			if !direct && !core.ReachesByLink(c, org) {
				continue
			}
			p := thread.Period{From: v.At}
			if i == 0 {
				p.From = cmp.Or(c.AppliedAt, v.At)
			}
			if c.StartsAt.After(p.From) {
				p.From = c.StartsAt
			}
			if i+1 < len(versions) {
				if p.Until = versions[i+1].At; versions[i+1].Correction == nil && !c.ExpiresAt.IsZero() && c.ExpiresAt.Before(p.Until) {
					p.Until = c.ExpiresAt
				}
				if p.Until.Before(p.From) { // it had not begun
					continue
				}
			}
			a.Add(p)
			first = cmp.Or(first, c)
			a.AtMost = a.AtMost || !direct || c.BackTo(org) != correction.BackToNone || !sameCallers(keys, first, c, org)
			for _, name := range state.ListNames(c) { // whose entries were added or removed is not recorded
				a.AtMost = a.AtMost || slices.ContainsFunc(lists[name], func(at time.Time) bool { return at.After(p.From) && (p.Until.IsZero() || at.Before(p.Until)) })
			}
		}
		return a
	}
}

// sameCallers reports whether two versions of a correction are known to select the same callers of an org.
func sameCallers(keys *state.State, a, b *correction.Correction, org string) bool {
	spared := func(c *correction.Correction) (out []correction.Scope) {
		for _, sc := range c.Except.Alternatives() {
			if core.Reaches(keys, &correction.Correction{Scope: *sc}, org) {
				x := *sc
				x.Or, x.Orgs = nil, nil
				out = append(out, x)
			}
		}
		return out
	}
	return a == b || a.Share == b.Share && reflect.DeepEqual(a.Scope, b.Scope) && reflect.DeepEqual(spared(a), spared(b))
}
