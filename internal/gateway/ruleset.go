package gateway

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/identity"
	"andon/order"
)

// ruleset is the active policy: one order, compiled, with everything else that requests are
// decided by. Gateway.current points to it. It is never changed; a new order replaces it as a
// whole.
type ruleset struct {
	revision uint64
	head     order.Hash
	policy   *correction.Policy
	lists    follow.Lists // with which policy was compiled
	keys     identity.Keys
	header   []string // the andon-revision header's value
	issued   time.Time
	extra    int // emergency corrections that are not part of an order yet
	screens  *screens
	over     chan struct{} // closed when another ruleset has replaced this one

	provisional bool // it is empty, and lets an observing gateway serve until an order arrives
}

// compile builds a ruleset from the state of an order, the stored emergency orders and the named
// lists. It takes over what has not changed from the ruleset before, which may be nil. If mode is Shadow,
// it replaces the mode of every correction.
func compile(s *order.State, emergencies []order.Emergency, before *ruleset, held follow.Lists, mode correction.Mode) (*ruleset, error) {
	if before == nil {
		before = &ruleset{}
	}
	all := s.Corrections
	extra := 0
	for _, e := range emergencies {
		if slices.Contains(s.Adopted, e.ID) {
			continue
		}
		if extra == 0 {
			all = slices.Clone(all)
		}
		for i := range e.Corrections {
			all = append(all, &e.Corrections[i])
		}
		extra += len(e.Corrections)
	}
	if mode == correction.Shadow {
		all = effect.InShadowMode(all)
	}
	p, err := before.policy.Next(all, held.Policy())
	if err != nil {
		return nil, fmt.Errorf("cannot compile policy revision %d: %w", s.Revision, err)
	}
	r := &ruleset{revision: s.Revision, head: s.Head, policy: p, issued: s.IssuedAt, extra: extra, lists: held, over: make(chan struct{}),
		header: []string{strconv.FormatUint(s.Revision, 10)}}
	r.keys, err = identity.NewKeys(s.Keys, before.keys)
	if err != nil {
		return nil, fmt.Errorf("cannot compile policy revision %d: %w", s.Revision, err)
	}
	return r, r.selfTest(all)
}

// samples is for how many corrections the self-test decides a request.
const samples = 16

// selfTest checks a compiled policy before it is used: it must hold every correction, and decide
// requests in the scope of some of them without a panic.
func (r *ruleset) selfTest(all []*correction.Correction) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("policy revision %d failed its self-test: %v", r.revision, p)
		}
	}()
	if n := r.policy.Len(); n != len(all) {
		return fmt.Errorf("policy revision %d failed its self-test, because %d of %d corrections were compiled", r.revision, n, len(all))
	}
	var v correction.Verdict
	for i := range min(len(all), samples) {
		q := sample(&all[i*len(all)/min(len(all), samples)].Scope)
		r.policy.Decide(&q, correction.At(time.Now()), &v)
	}
	return nil
}

// sample is a request that a scope may reach.
func sample(s *correction.Scope) correction.Request {
	return correction.Request{Model: first(s.Models), Version: first(s.Versions), Surface: first(s.Surfaces), Org: first(s.Orgs),
		Users: s.Users[:min(len(s.Users), 1)], Key: first(s.Keys), Tier: first(s.Tiers), Country: first(s.Countries),
		Attributes: s.Attributes, UseCases: s.UseCases, Tools: s.Tools}
}

func first(s []string) string {
	if len(s) == 0 {
		return ""
	}
	return s[0]
}
