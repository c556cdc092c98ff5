package appeals

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
)

// The state has neither the contents of lists nor the names of users. So whether the caller of an
// overturned appeal is still on a list is looked up before an answer needs it, and kept until the
// list changes.

// An answer for which no gateway gave the user's name is kept only for a while.
const (
	keepListed  = 30 * time.Second
	keepRemoved = 10 * time.Minute
)

// listEntry is a caller's user, org or key on a list.
type listEntry struct{ list, value string }

// listing is the answer about a listEntry.
type listing struct {
	off     bool // the list does not have it
	member  namedlist.Member
	version uint64    // the ledger entry of the list's version
	until   time.Time // zero: as long as that version
}

// listings has the answers for the callers of overturned appeals.
type listings struct {
	turn    sync.Mutex                            // held while they are brought up to date
	answers atomic.Pointer[map[listEntry]listing] // a map is never changed after it is stored
}

func (l *listings) get(e listEntry) (listing, bool) {
	m := l.answers.Load()
	if m == nil {
		return listing{}, false
	}
	x, ok := (*m)[e]
	return x, ok
}

// valueOn returns by what a list may have the caller of a call; "" if the record of the call does not
// say.
func valueOn(l *state.ListRecord, call *api.AppealedCall) string {
	if l == nil {
		return ""
	}
	value := namedlist.ValueOf(l.Dimension, call)
	if l.Body.HasPairs && value != "" {
		return correction.JoinPair(call.Org, value)
	}
	return value
}

// checkLists brings the answers up to date. The caller must not hold mu.
func (c *Service) checkLists(ctx context.Context) {
	c.listed.turn.Lock()
	defer c.listed.turn.Unlock()
	now := c.EarliestNow()
	next, unknown := c.keptAnswers(now)
	for l, values := range unknown {
		for some := range slices.Chunk(values, namedlist.MaxAsked) {
			found, _ := c.lists.Members(ctx, l, some) // a list that cannot be read counts as having everybody
			for i, m := range found {
				x := listing{member: m, off: !m.Listed && !m.Spelled && (!m.Unnamed || m.Removed), version: l.Entry}
				if m.Unnamed && m.Removed {
					x.until = now.Add(keepRemoved)
				} else if m.Unnamed {
					x.until = now.Add(keepListed)
				}
				next[listEntry{l.Name, some[i]}] = x
			}
		}
	}
	if ctx.Err() == nil { // else gateways may not have been asked
		c.listed.answers.Store(&next)
	}
}

// keptAnswers returns the answers that are still needed and true, and what has to be looked up.
func (c *Service) keptAnswers(now time.Time) (kept map[listEntry]listing, unknown map[*state.ListRecord][]string) {
	return core.ReadPair(c.Core, func(s *state.State) (kept map[listEntry]listing, unknown map[*state.ListRecord][]string) {
		kept, unknown = map[listEntry]listing{}, map[*state.ListRecord][]string{}
		for _, a := range s.Appeals.All() {
			if a.Status() != appeal.Overturned || a.Call() == nil {
				continue
			}
			for _, r := range append(judged(s, a), blocksBeside(s, a, now)...) {
				for _, name := range listsOf(r, now) {
					l := s.Lists[name]
					e := listEntry{name, valueOn(l, a.Call())}
					if _, seen := kept[e]; seen || e.value == "" {
						continue
					}
					x, ok := c.listed.get(e)
					if !ok || x.version != l.Entry || !x.until.IsZero() && now.After(x.until) {
						x, unknown[l] = listing{until: now}, append(unknown[l], e.value)
					}
					kept[e] = x
				}
			}
		}
		return kept, unknown
	})
}

// known returns what remedies need beside the state. The caller holds mu.
func (c *Service) known() known {
	k := known{listing: func(e listEntry) listing { x, _ := c.listed.get(e); return x }}
	if p := c.registry.Pseudonyms(); p != nil {
		k.pseudonym = p.Of
	}
	return k
}
