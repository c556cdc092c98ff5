// Package ruleset compiles an order into everything that requests are decided by: the policy, the API keys and the
// content filters.
//
// Guarantees:
//   - A Ruleset never changes, so a gateway activates one by swapping a pointer. Requests read it without a lock, except
//     for the first one that needs a new combination of filters.
//   - A policy is tested before it is returned, so one that lacks a correction or panics never becomes active.
//   - A new ruleset reuses the rules, keys and filters that have not changed.
//   - A filter that cannot be compiled does not fail the order. Guards reports it, and what it should check is refused.
package ruleset

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/record"
	"andon/internal/gateway/blocked"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/identity"
	"andon/order"
)

// Ruleset is one compiled order. Nobody may change its fields.
type Ruleset struct {
	Revision    uint64
	Head        order.Hash
	IssuedAt    time.Time
	Header      []string // the value of the header Andon-Revision
	Policy      *correction.Policy
	Lists       follow.Lists // with which Policy was compiled
	Keys        identity.Keys
	Emergencies int // how many of its corrections are from emergency orders that no order has adopted yet

	StopsResponses bool // a correction also applies to the model that a response names; see effect.ActsOnResponses
	IsProvisional  bool // it is empty, and lets an observing gateway serve until an order arrives

	sources  []*correction.Correction // from which Policy was compiled, before observe mode copied them
	listRefs []order.ListRef          // the state's lists at that time
	filters  *filters
	masked   func() *correction.Policy
	replaced chan struct{}
}

// Replaced returns a channel that is closed by MarkReplaced.
func (r *Ruleset) Replaced() <-chan struct{} { return r.replaced }

// MarkReplaced wakes the requests that wait under this ruleset. Call it once, when another one has become active.
func (r *Ruleset) MarkReplaced() { close(r.replaced) }

// MaskedPolicy returns the policy for background jobs whose users are only known by their pseudonyms. It is compiled
// on first use.
func (r *Ruleset) MaskedPolicy() *correction.Policy { return r.masked() }

// IsPrecaution reports whether a correction may refuse requests only because the gateway cannot tell: it lacks a list,
// or clocks disagree about the correction's period. Nothing irreversible may follow from that.
func (r *Ruleset) IsPrecaution(c *correction.Correction, now correction.Span) bool {
	mayStartLater := c.StartsAt.After(time.Unix(0, now.Early))
	mayHaveExpired := !c.ExpiresAt.IsZero() && !c.ExpiresAt.After(time.Unix(0, now.Late))
	return mayStartLater || mayHaveExpired || r.Lists.LacksCurrent(c, r.listRefs)
}

// Compiler compiles the rulesets of one gateway. Compile and Recompile must not run concurrently.
type Compiler struct {
	Observes   bool // every correction is compiled in shadow mode
	Pseudonyms *record.Pseudonyms
	Blocked    *blocked.Store // has the fingerprints that filters match
	Log        *slog.Logger

	redactsResponses atomic.Bool
	shadows          map[*correction.Correction]*correction.Correction // the last ruleset's copies for observe mode
	judges           map[string]compiledJudge                          // of the last ruleset
}

// MayHaveRedacted reports whether any of its rulesets has had a filter that redacts responses.
func (c *Compiler) MayHaveRedacted() bool { return c.redactsResponses.Load() }

// Compile builds the ruleset of an order. before is the active ruleset, or nil.
func (c *Compiler) Compile(o *follow.Ordered, classifiers map[string]filter.Scorer, before *Ruleset) (*Ruleset, error) {
	reused := before
	if o.Afresh || before == nil || before.IsProvisional {
		reused = new(Ruleset)
	}
	r, err := c.compilePolicy(o, reused)
	if err != nil {
		return nil, err
	}
	if r.Policy == reused.Policy {
		r.filters = reused.filters
		return r, nil
	}
	var compiled map[*correction.Correction]*compiledFilter
	if before != nil {
		compiled = before.filters.byCorrection
	}
	r.filters = c.compileFilters(r.Policy, classifiers, compiled)
	return r, nil
}

// CompileProvisional returns a ruleset without corrections and keys. Unlike Compile, it keeps stored fingerprints.
func (c *Compiler) CompileProvisional() (*Ruleset, error) {
	r, err := c.compilePolicy(&follow.Ordered{State: new(order.State)}, new(Ruleset))
	if err != nil {
		return nil, err
	}
	r.filters = new(filters)
	r.IsProvisional = true
	return r, nil
}

// Recompile returns a copy of a ruleset whose filters use other classifiers.
func (c *Compiler) Recompile(before *Ruleset, classifiers map[string]filter.Scorer) *Ruleset {
	unaffected := maps.Clone(before.filters.byCorrection)
	maps.DeleteFunc(unaffected, func(_ *correction.Correction, f *compiledFilter) bool {
		return f.source != nil && f.source.Detector != correction.DetectorPatterns
	})
	r := *before
	r.filters = c.compileFilters(r.Policy, classifiers, unaffected)
	r.replaced = make(chan struct{})
	return &r
}

// ForPreview returns a ruleset that tells which running requests a policy would end. It has no content filters, because
// those end no request by themselves. masked is the result of MaskedPolicy.
func ForPreview(policy, masked *correction.Policy) *Ruleset {
	compiled := map[*correction.Correction]*compiledFilter{}
	stopsResponses := false
	policy.Each(func(r *correction.Rule) bool {
		stopsResponses = stopsResponses || effect.ActsOnResponses(r.Correction)
		if r.Filter() == nil {
			compiled[r.Correction] = compileDisabledTools(r)
		}
		return true
	})
	return &Ruleset{Policy: policy, StopsResponses: stopsResponses, filters: &filters{byCorrection: compiled}, masked: func() *correction.Policy { return masked }}
}

// compilePolicy returns a ruleset without its filters.
func (c *Compiler) compilePolicy(o *follow.Ordered, before *Ruleset) (*Ruleset, error) {
	state := o.State
	keys, err := identity.NewKeys(o.Keys, before.Keys, c.Pseudonyms.Key)
	if err != nil {
		return nil, fmt.Errorf("cannot compile policy revision %d: %w", state.Revision, err)
	}
	all := listCorrections(o)
	r := &Ruleset{
		Revision:    state.Revision,
		Head:        state.Head,
		IssuedAt:    state.IssuedAt,
		Header:      []string{strconv.FormatUint(state.Revision, 10)},
		Lists:       o.Lists,
		Keys:        keys,
		Emergencies: len(all) - len(state.Corrections),
		sources:     all,
		listRefs:    state.Lists,
		replaced:    make(chan struct{}),
	}
	r.StopsResponses = slices.ContainsFunc(all, effect.ActsOnResponses)
	if before.Policy != nil && r.hasSameSources(before) {
		r.Policy = before.Policy
		r.masked = before.masked
		return r, nil
	}
	if c.Observes {
		all = c.copyInShadowMode(all)
	}
	lists := o.Lists.Policy()
	policy, err := before.Policy.Next(all, lists)
	if err != nil {
		return nil, fmt.Errorf("cannot compile policy revision %d: %w", state.Revision, err)
	}
	if err := testPolicy(state.Revision, policy, all); err != nil {
		return nil, err
	}
	policy = policy.WithPseudonyms(c.Pseudonyms.Of, state.ListsPseudonyms())
	r.Policy = policy
	r.masked = sync.OnceValue(func() *correction.Policy { return c.maskUsers(policy, lists) })
	return r, nil
}

// hasSameSources reports whether two rulesets have the same corrections and lists, as after a change of API keys.
func (r *Ruleset) hasSameSources(other *Ruleset) bool {
	return slices.Equal(r.sources, other.sources) && slices.Equal(r.listRefs, other.listRefs) && maps.Equal(r.Lists, other.Lists)
}

// copyInShadowMode returns the corrections in shadow mode. It reuses its copies, so that their filters stay compiled.
func (c *Compiler) copyInShadowMode(all []*correction.Correction) []*correction.Correction {
	copies := make([]*correction.Correction, len(all))
	shadows := make(map[*correction.Correction]*correction.Correction, len(all))
	for i, source := range all {
		copies[i] = c.shadows[source]
		if copies[i] == nil {
			copies[i] = effect.InShadowMode(all[i : i+1])[0]
		}
		shadows[source] = copies[i]
	}
	c.shadows = shadows
	return copies
}

// listCorrections returns the state's corrections, and those of the emergency orders that it has not adopted.
func listCorrections(o *follow.Ordered) []*correction.Correction {
	all := slices.Clip(o.State.Corrections)
	for _, e := range o.Emergencies {
		if slices.Contains(o.State.Adopted, e.ID) {
			continue
		}
		for i := range e.Corrections {
			all = append(all, &e.Corrections[i])
		}
	}
	return all
}

func (c *Compiler) maskUsers(policy *correction.Policy, lists correction.Lists) *correction.Policy {
	masked, err := effect.MaskUsers(policy, lists, c.Pseudonyms.User)
	if err != nil {
		c.Log.Error("cannot apply user-specific corrections to background jobs that started before the gateway restarted", "error", err)
		return policy
	}
	return masked
}

// maxSamples is for how many corrections testPolicy decides a request.
const maxSamples = 16

// testPolicy checks that a policy has all corrections, and that it decides requests in the scope of some of them
// without a panic.
func testPolicy(revision uint64, policy *correction.Policy, all []*correction.Correction) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("policy revision %d failed its self-test: %v", revision, p)
		}
	}()
	if n := policy.Len(); n != len(all) {
		return fmt.Errorf("policy revision %d failed its self-test, because %d of %d corrections were compiled", revision, n, len(all))
	}
	var verdict correction.Verdict
	samples := min(len(all), maxSamples)
	for i := range samples {
		request := SampleRequest(&all[i*len(all)/samples].Scope)
		policy.Decide(&request, correction.At(time.Now()), &verdict)
	}
	return nil
}

// SampleRequest returns a request that a scope may match.
func SampleRequest(s *correction.Scope) correction.Request {
	return correction.Request{
		Model:      cmp.Or(s.Models...),
		Version:    cmp.Or(s.Versions...),
		Surface:    cmp.Or(s.Surfaces...),
		Org:        cmp.Or(s.Orgs...),
		Users:      s.Users[:min(len(s.Users), 1)],
		Key:        cmp.Or(s.Keys...),
		Tier:       cmp.Or(s.Tiers...),
		Country:    cmp.Or(s.Countries...),
		Attributes: s.Attributes,
		UseCases:   s.UseCases,
		Tools:      s.Tools,
	}
}
