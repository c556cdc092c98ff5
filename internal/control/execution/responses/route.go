package responses

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/timex"
)

// clockMargin is how far a gateway's clock may be ahead without making an earlier request look like a leak.
const clockMargin = time.Second

// route is what a gateway asks a provider for: a listed model, at its default version or at another one.
type route struct{ model, version string }

// answer is a route, and the name that its responses have. The name is empty if they have none.
type answer struct {
	route
	name string
}

func compareAnswers(a, b answer) int {
	return cmp.Or(strings.Compare(a.model, b.model), strings.Compare(a.version, b.version), strings.Compare(a.name, b.name))
}

func routeOf(key entry.LeakKey) route { return route{key.Model, key.Version} }

func (r route) keyFor(stop string) entry.LeakKey {
	return entry.LeakKey{Correction: stop, Model: r.model, Version: r.version}
}

// findModel returns the route as the evaluator sees it.
func (c *Service) findModel(r route) effect.Model {
	m := c.registry.ModelNamesLocked().Catalog.Model(r.model)
	return m.AtVersion(cmp.Or(r.version, m.Version))
}

// findOtherVersion returns a route's version, or "" if that is the model's default.
func (c *Service) findOtherVersion(r route) string {
	if r.version == c.registry.ModelNamesLocked().Catalog.Model(r.model).Version {
		return ""
	}
	return r.version
}

// describeRoute returns the name by which an operator knows a route.
func (c *Service) describeRoute(r route) string {
	if version := c.findOtherVersion(r); version != "" {
		return "version " + api.Short(version) + " of " + api.Short(r.model)
	}
	return api.Short(r.model)
}

// suggestStop returns the command that keeps a stop's callers from a route, and a sentence if it restricts others too.
func (c *Service) suggestStop(s *state.State, stop *state.Record, r route) (action *api.Action, caveat string) {
	return fleet.SuggestStopLike(s, stop, r.model, c.findOtherVersion(r))
}

// listResponders returns the models that an answer stands for, beyond the one that was asked for.
func (c *Service) listResponders(a answer) []effect.Model {
	if a.name == "" {
		return nil
	}
	sentAs := ""
	if seen := c.fleet.FindServed(a.model, a.version); seen != nil {
		sentAs = seen.Requested
	}
	return c.registry.ModelNamesLocked().ListResponders(c.findModel(a.route), sentAs, a.name)
}

// listRecentAnswersLocked returns the answers of the last hour, from the gateways' samples and from their totals.
func (c *Service) listRecentAnswersLocked() []answer {
	answers := slices.Collect(maps.Keys(c.answered))
	for _, seen := range c.fleet.Sightings() {
		if c.isRecent(seen.At) && seen.Name != seen.Requested {
			answers = append(answers, answer{route{seen.Model, seen.Version}, seen.Name})
		}
	}
	slices.SortFunc(answers, compareAnswers)
	return slices.Compact(answers)
}

// listStoppedAnswersLocked returns the recent answers that name what a stop covers, although it lets their requests pass.
func (c *Service) listStoppedAnswersLocked(stop *state.Record) []answer {
	rule := c.findRuleLocked(stop)
	now := c.Cfg.Now()
	return slices.DeleteFunc(c.listRecentAnswersLocked(), func(a answer) bool {
		return rule.CoversModel(now, c.findModel(a.route)) || !rule.CoversModel(now, c.listResponders(a)...)
	})
}

// listCoveringLocked returns the other corrections that keep all of a stop's callers from a route. Those are stops of
// the route, and pins to another version.
func (c *Service) listCoveringLocked(s *state.State, stop *state.Record, r route) (covering []*state.Record) {
	m := c.findModel(r)
	catalog := c.registry.ModelNamesLocked().Catalog
	for _, other := range c.Unended(s) {
		isStop := other.Kind == correction.Stop && other.Level() >= 2 && !other.IsOfAgents()
		isPin := other.Params.Pin != "" && other.Params.Pin != m.Version
		if other.ID == stop.ID || !isStop && !isPin || !other.Status(c.EarliestNow()).Enforced() {
			continue
		}
		rule := c.findRuleLocked(other)
		if rule.CoversModel(c.Cfg.Now(), m) && rule.CoversCallersOf(c.findRuleLocked(stop), catalog) {
			covering = append(covering, other)
		}
	}
	return covering
}

// reachedRevision says when the job first saw that a gateway enforces a revision.
type reachedRevision struct {
	revision uint64
	at       time.Time
}

// noteRevisionsLocked notes the gateways' revisions, because the ledger says only when the first gateways got a change.
func (c *Service) noteRevisionsLocked() {
	maps.DeleteFunc(c.revisions, func(gateway string, _ []reachedRevision) bool { return c.registry.Points[gateway] == nil })
	for _, p := range c.registry.Live() {
		reached := slices.DeleteFunc(c.revisions[p.Gateway], func(r reachedRevision) bool { return r.revision > p.Revision })
		for len(reached) > 1 && !c.isRecent(reached[1].at) {
			reached = reached[1:]
		}
		if !p.Diverged && (len(reached) == 0 || reached[len(reached)-1].revision < p.Revision) {
			reached = append(reached, reachedRevision{p.Revision, c.Cfg.Now()})
		}
		c.revisions[p.Gateway] = reached
	}
}

// findEnforcedSinceLocked returns the time after which a gateway has certainly decided new requests by a correction as
// it is now. ok is false if the gateway does not do so yet.
func (c *Service) findEnforcedSinceLocked(s *state.State, p *registry.Point, r *state.Record) (since time.Time, ok bool) {
	reached := c.revisions[p.Gateway]
	i := slices.IndexFunc(reached, func(x reachedRevision) bool { return x.revision >= r.Revision })
	if i < 0 || observes(p.Abilities, r) {
		return since, false
	}
	since = reached[i].at
	if r.Measured != nil && r.Measured.Revision == r.Revision {
		for _, measured := range r.Measured.Points {
			if measured.Name == p.Gateway && !measured.EnforcingAt.IsZero() && measured.EnforcingAt.Before(since) {
				since = measured.EnforcingAt
			}
		}
	}
	for _, limited := range s.Limited {
		if limited.Gateway == p.Gateway && observes(limited.Abilities, r) {
			since = timex.Later(since, cmp.Or(limited.Until, c.Cfg.Now()))
		}
	}
	return timex.Later(since, r.StartsAt).Add(clockMargin), true
}

// observes reports whether a gateway with these abilities, or its Envoy, is meant to let a correction's requests pass.
func observes(abilities entry.Abilities, r *state.Record) bool {
	gateway := effect.Gateway{Observes: abilities.Observes, Endpoints: abilities.Endpoints}
	return gateway.FindGap(&r.Correction).Cause == effect.CauseObserving
}
