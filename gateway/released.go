package gateway

import (
	"hash/maphash"
	"slices"
	"sync"

	"andon/correction"
	"andon/gateway/filter"
	"andon/wire"
)

// releases stores which texts a person has let pass a filter. Clients send the whole
// conversation with each call, and no one should be asked about the same text twice; new text
// is still checked. A release counts for the same key, session and filter, on this gateway,
// until it restarts. Texts are stored as hashes with a random seed.
type releases struct {
	seed maphash.Seed
	mu   sync.Mutex
	by   map[uint64]*release // by filter and session; a session may have several ids
	n    uint64
}

type release struct {
	texts map[uint64]struct{}
	used  uint64 // the value of releases.n when it was last used
}

// Limits of what is stored. Beyond them, a person is asked again.
const (
	mostReleases = 2048    // filters and sessions
	mostTexts    = 1 << 12 // for each of them
)

// sessionNames returns the keys under which releases for this session are stored; none if the
// caller is unknown. The first message identifies a session only if the session has begun: a
// call without earlier turns begins a new one, even if the text is the same.
func (x filterStage) sessionNames(c *call, by *correction.Correction, begun bool) (names []uint64) {
	switch {
	case !c.verified():
		return nil
	case x.rt.Upgrade: // the connection is the session
		return []uint64{x.agents().claimed(c, by.ID+"\x00call", x.id)}
	}
	for _, id := range x.claims {
		names = append(names, x.agents().claimed(c, by.ID, id))
	}
	if first := x.env.First; begun && len(first) > 0 {
		names = append(names, x.agents().claimed(c, by.ID+"\x00first", string(first)))
	}
	return names
}

// released reports whether the filter matches nothing in a request but texts that a person has
// let pass in this session.
func (x filterStage) released(c *call, rl *ruleset, rule *correction.Rule, body []byte) bool {
	r := &x.g.releases
	known := r.texts(x.sessionNames(c, rule.Correction, x.env.Prior))
	if len(known) == 0 {
		return false
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	alone := rl.screens.guard([]*screen{rl.screens.rules[rule.Correction]})
	return alone.InputBut(ctx, x.wr, x.rt, body, r.seed, func(sum uint64) bool {
		return slices.ContainsFunc(known, func(texts map[uint64]struct{}) bool { _, ok := texts[sum]; return ok })
	}) == nil
}

// letPass stores that a person has let these texts pass a filter.
func (x filterStage) letPass(c *call, by *correction.Correction, texts *filter.Texts) {
	x.g.releases.add(x.sessionNames(c, by, true), texts.Sums())
}

// request returns the texts of a request.
func (x filterStage) request(body []byte) *filter.Texts {
	t := filter.NewTexts(x.g.releases.seed, x.wr, x.rt)
	t.Input(body)
	return t
}

// texts returns what was released under these keys. The maps are no longer changed.
func (r *releases) texts(names []uint64) (all []map[uint64]struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range names {
		if one := r.by[name]; one != nil {
			r.n++
			one.used = r.n
			all = append(all, one.texts)
		}
	}
	return all
}

func (r *releases) add(names, sums []uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.by == nil {
		r.by = map[uint64]*release{}
	}
	for _, name := range names {
		texts := make(map[uint64]struct{}, len(sums))
		for _, sum := range sums[:min(len(sums), mostTexts)] {
			texts[sum] = struct{}{}
		}
		if one := r.by[name]; one != nil {
			for sum := range one.texts {
				if len(texts) >= mostTexts {
					break
				}
				texts[sum] = struct{}{}
			}
		} else if len(r.by) >= mostReleases {
			r.forgetLocked()
		}
		r.n++
		r.by[name] = &release{texts, r.n}
	}
}

// forgetLocked deletes the entry that was not used for the longest time.
func (r *releases) forgetLocked() {
	oldest, since := uint64(0), r.n+1
	for name, one := range r.by {
		if one.used < since {
			oldest, since = name, one.used
		}
	}
	delete(r.by, oldest)
}

// looksBack reports whether a filter that holds calls will check the answer's texts again, as
// part of the next request.
func looksBack(v *correction.Verdict, rt wire.Route) bool {
	return !rt.Upgrade && slices.ContainsFunc(v.Filters, func(r *correction.Rule) bool {
		f := r.Filter()
		return f.Action == "hold" && f.Direction == "both"
	})
}
