package preview

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) explainRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ExplainCaller, c.explainCaller),
	}
}

// explained is the caller of an explanation, while the API keys that fit add to what the operator has given.
type explained struct {
	effect.Caller
	keyed bool // Whether API keys name the surface. Otherwise it is that of the gateway.
	ended bool // Whether the API key was revoked or has expired.

	pseudonyms core.Pseudonyms // nil if the control plane lacks the gateways' key

	notes   []string
	caveats []string   // The notes that say why the caller may be refused although no listed correction refuses it.
	userKey *order.Key // from which the user was taken, if any
}

func (w *explained) addCaveat(note string) {
	w.notes, w.caveats = append(w.notes, note), append(w.caveats, note)
}

// explainCaller answers what the corrections in force do to a caller.
func (c *Service) explainCaller(cl *core.Call) (api.Explanation, error) {
	q := cl.Query()
	w := &explained{Known: map[string]bool{"models": true}, Lists: map[string]string{}}
	w.ExplainedCaller = api.ExplainedCaller{
		Org:        q.Get("org"),
		User:       q.Get("user"),
		Key:        q.Get("key"),
		Tier:       q.Get("tier"),
		Session:    q.Get("session"),
		Surface:    q.Get("surface"),
		IP:         q.Get("ip"),
		Country:    q.Get("country"),
		Attributes: q.Values["attribute"],
		UseCases:   q.Values["use_case"],
	}
	maps.Copy(w.Known, map[string]bool{
		"orgs":      w.Org != "",
		"users":     w.User != "",
		"keys":      w.Key != "",
		"tiers":     w.Tier != "",
		"surfaces":  w.Surface != "",
		"ips":       w.IP != "",
		"sessions":  w.Session != "",
		"countries": w.Country != "",
		"use_cases": len(w.UseCases) > 0,
	})
	if _, err := netip.ParseAddr(w.IP); w.IP != "" && err != nil {
		return api.Explanation{}, core.BadQuery("ip", strconv.Quote(api.Short(w.IP))+" is not a valid IP address.")
	}
	if w.Session != "" && w.Org == "" {
		of := correction.Correction{Scope: correction.Scope{Sessions: []string{w.Session}}}
		c.sessions.Reach(&of)
		if orgs := of.SessionOrgs(); len(orgs) == 1 {
			w.Org, w.Known["orgs"] = orgs[0], true
		}
	}
	names := c.registry.ModelNames()
	models, err := askedModels(names, q.Values["model"])
	if err != nil {
		return api.Explanation{}, err
	}
	now := c.EarliestNow()
	w.Known["versions"] = !slices.ContainsFunc(models, func(m askedModel) bool { return m.model.Version == "" })
	var failovers map[string]*api.Failover
	var force []correction.Correction
	var masked bool
	var hooks []effect.Channel
	var withheld withheldStages
	var keys *state.State
	var mayHaveToken bool
	c.View(func(s *state.State) {
		w.pseudonyms = c.registry.Pseudonyms()
		keys = &state.State{KeyIndex: s.KeyIndex, Apps: maps.Clone(s.Apps)}
		mayHaveToken = w.mayHaveToken(s)
		if mayHaveToken {
			w.completeTokenCaller(s)
		}
	})
	if !mayHaveToken {
		err = w.complete(keys, now)
	}
	c.View(func(s *state.State) {
		w.surfaceOf(c.registry.Live())
		failovers = c.fleet.Failovers(s)
		hooks = c.fleet.ListHookChannels()
		force = slices.Grow(force, len(s.Unended))
		for _, r := range c.Unended(s) {
			if r.Status(now).EnforcedOrSuspended() {
				force = append(force, r.Correction)
			}
		}
		withheld = c.findWithheldStages(s, force)
		for name, l := range s.Lists {
			w.Lists[name] = l.Dimension
			if l.Body.HasPairs && w.Known["users"] {
				w.Lists[name] = "orgs" // Only the organization is still needed to look the user up.
			}
		}
		masked = slices.ContainsFunc(force, func(cor correction.Correction) bool {
			return cor.UsesPseudonyms() || cor.ListsPseudonyms(s.ListsPseudonyms)
		})
	})
	if err != nil {
		return api.Explanation{}, err
	}
	shown := w.ExplainedCaller
	if w.userKey != nil { // Gateways match the real ID of a key's user, but only its pseudonym may be shown.
		w.User = c.fleet.OpenUser(*w.userKey).User
	}
	caller := w.Request()
	switch {
	case correction.IsPseudonym(w.User):
		w.addCaveat("You gave a pseudonym. Corrections that use this user's real name also apply, but are not shown.")
	case w.pseudonyms != nil:
		caller.Folded = caller.Aliases(w.pseudonyms.Of)
		w.resolveExactPseudonym(force)
	case masked && w.User != "":
		w.addCaveat("Corrections that name this user by pseudonym may also apply. The control plane cannot check them, because it does not have gateway.pseudonym_key.")
	}
	v := api.Explanation{
		Caller:      shown,
		Corrections: []api.Correction{},
		Notes:       w.notes,
		Caveats:     w.caveats,
	}
	explainUnder := func(active []correction.Correction) ([]api.ExplainedModel, []api.Depending, error) {
		explainer, err := effect.Explain(&w.Caller, active, names.Catalog, c.lists.ForCaller(active, &caller), correction.At(now))
		if err != nil {
			return nil, nil, fmt.Errorf("cannot determine which corrections apply to the caller: %w", err)
		}
		explainer.Failovers = failovers
		entries := []api.ExplainedModel{}
		for i := range models {
			entries = append(entries, explainVersions(explainer, &models[i], caller)...)
		}
		if len(q.Values["model"]) == 0 {
			entries = append(entries, explainUnknownModel(explainer, hooks, caller)...)
		}
		return entries, explainer.Depending(entries), nil
	}
	v.Models, v.Depends, err = explainUnder(force)
	if err == nil && len(withheld.names) > 0 { // Andon predicts no access that a gateway still refuses.
		planned := v.Models
		v.Models, v.Depends, err = explainUnder(withheld.removeFrom(force))
		v.Notes = append(v.Notes, withheld.listNotes(force, planned, v.Models)...)
	}
	if err != nil {
		return api.Explanation{}, err
	}
	for i := 0; w.ended && i < len(v.Models); i++ {
		v.Models[i].Outcome = "refused"
		v.Models[i].By = ""
	}
	named := map[string]bool{}
	for _, m := range v.Models {
		for _, id := range slices.Concat(m.Refuse, m.Change, m.Depends) {
			named[id] = true
		}
	}
	c.Update(func(s *state.State) {
		for _, cor := range force {
			if named[cor.ID] {
				v.Corrections = append(v.Corrections, c.fleet.ViewFor(s, cl.Op, s.Correction(cor.ID)))
			}
		}
	})
	if !w.ended { // Gateways in observe mode check API keys too.
		addGaps(&v)
	}
	return v, nil
}

// maxGapNotes limits the gateways whose gaps an explanation names.
const maxGapNotes = 3

// addGaps marks the outcomes that no gateway enforces, and adds notes about what gateways cannot enforce.
func addGaps(v *api.Explanation) {
	var gaps []string
	unenforced := map[string]bool{}
	for i := range v.Corrections {
		cor := &v.Corrections[i]
		gaps, unenforced[cor.ID] = slicesx.AppendUnique(gaps, cor.Effect.Gaps()...), cor.Unenforced
	}
	v.Notes = append(v.Notes, gaps[:min(len(gaps), maxGapNotes)]...)
	for i := range v.Models {
		m := &v.Models[i]
		ids := slices.Concat(m.Refuse, m.Change)
		m.Unenforced = m.Unenforced || len(ids) > 0 && !slices.ContainsFunc(ids, func(id string) bool { return !unenforced[id] })
	}
}

// mayHaveToken reports whether the caller may send a token, so that the API keys say nothing about it.
func (w *explained) mayHaveToken(s *state.State) bool {
	if w.Key != "" {
		return s.IsTokenClient(w.Key)
	}
	issuers := s.ListIssuers()
	hasOwnKey := w.User != "" && s.KeyIndex.Has(state.KeyUser, correction.FoldUser(w.User))
	return len(issuers) > 0 && !hasOwnKey && (w.Org == "" || issuers.MayGive(state.KeyOrg, w.Org))
}

// completeTokenCaller adds what is known about a caller with a token.
func (w *explained) completeTokenCaller(s *state.State) {
	w.Verified = w.User != ""
	if org := s.OrgOfKey(w.Key); org != "" && w.Org == "" {
		w.Org = org
		w.Known["orgs"] = true
	}
	w.notes = append(w.notes, "This caller may use a token, whose claims Andon does not know in advance, so the result is based only on the values that you gave.")
}

// complete adds what all valid keys that fit the caller have in common. That can be every key, so it runs without
// the lock, on a state that has only KeyIndex and Apps.
func (w *explained) complete(s *state.State, now time.Time) error {
	named := state.KeyFilter{state.KeyID: {w.Key}}
	if w.Key != "" && !s.KeyIndex.Has(state.KeyID, w.Key) {
		return api.NewProblem("not_found", "There is no API key with the ID "+strconv.Quote(api.Short(w.Key))+".")
	}
	if w.Key != "" && !s.KeyIndex.AnyValid(named, now) {
		w.ended = true
		w.addCaveat("API key " + w.Key + " was revoked or has expired, so gateways refuse its requests with status 401.")
	}
	fit, verified := w.fittingKeys(s, now), w.User != ""
	if verified {
		shared := slices.ContainsFunc(fit, func(k *state.KeyRecord) bool { return k.User == "" })
		fit, verified = w.keysOfUser(fit)
		if verified && shared {
			w.notes = append(w.notes, "This result covers the user's own API keys. For requests that the user sends through a shared API key, specify that key too.")
		}
	}
	if len(fit) == 0 {
		if len(s.KeyIndex.ListValues(state.KeyID)) > 0 && (w.Org != "" || w.User != "" || len(w.Attributes) > 0) {
			w.notes = append(w.notes, "No valid API key matches this caller, so the result is based only on the values that you gave.")
		}
		return nil
	}
	w.Verified = verified
	w.takeFromKeys(s, fit)
	return nil
}

// resolveExactPseudonym puts the caller's user ID where corrections have its exact pseudonym, because the
// evaluation that follows computes no pseudonyms. It does not write to what the corrections share with the state.
func (w *explained) resolveExactPseudonym(all []correction.Correction) {
	exact := correction.ExactPseudonym(w.User, w.pseudonyms.Of)
	resolve := func(s correction.Scope) (correction.Scope, bool) {
		if i := slices.Index(s.Users, exact); i >= 0 {
			s.Users = slices.Clone(s.Users)
			s.Users[i] = w.User
		}
		s.When = strings.ReplaceAll(s.When, strconv.Quote(exact), strconv.Quote(w.User))
		return s, true
	}
	for i := range all {
		cor := &all[i]
		if !cor.UsesPseudonyms() {
			continue
		}
		cor.Scope, _ = resolve(cor.Scope)
		cor.Except = cor.Except.MapAlternatives(resolve)
		cor.Returned = slices.Clone(cor.Returned)
		for k := range cor.Returned {
			cor.Returned[k].Scope, _ = resolve(cor.Returned[k].Scope)
		}
	}
}

// fittingKeys returns the keys that fit the caller in all but the user. A key that has ended only
// fits if it is the one that was given.
func (w *explained) fittingKeys(s *state.State, now time.Time) (fit []*state.KeyRecord) {
	filter := state.KeyFilter{state.KeyAttribute: w.Attributes}
	for field, value := range map[state.KeyField]string{state.KeyID: w.Key, state.KeyOrg: w.Org, state.KeyTier: w.Tier, state.KeySurface: w.Surface} {
		if value != "" {
			filter[field] = []string{value}
		}
	}
	for _, k := range s.KeyIndex.List(filter) {
		if (w.Key != "" || k.IsValid(now)) && !slices.ContainsFunc(w.Attributes, func(a string) bool { return !slices.Contains(k.Attributes, a) }) {
			fit = append(fit, k)
		}
	}
	return fit
}

// keysOfUser returns a user's own keys. If there are none, it returns those that belong to no user,
// since requests with such a key can name users themselves.
func (w *explained) keysOfUser(keys []*state.KeyRecord) (fit []*state.KeyRecord, own bool) {
	names := []string{correction.FoldUser(w.User)}
	if w.pseudonyms != nil {
		names = append(names, correction.PseudonymOf(w.User, w.pseudonyms.Of))
	}
	var shared []*state.KeyRecord
	for _, k := range keys {
		if slices.Contains(names, correction.FoldUser(k.User)) {
			fit = append(fit, k)
		} else if k.User == "" {
			shared = append(shared, k)
		}
	}
	if len(fit) == 0 {
		return shared, false
	}
	return fit, true
}

// takeFromKeys notes which values the keys have, and takes those that all have as the caller's.
func (w *explained) takeFromKeys(s *state.State, fit []*state.KeyRecord) {
	w.Possible = map[string][]string{}
	for _, k := range fit {
		for name, value := range map[string]string{"orgs": k.Org, "keys": k.ID, "tiers": k.Tier} {
			w.Possible[name] = append(w.Possible[name], value)
		}
		w.Possible["attributes"] = append(w.Possible["attributes"], k.Attributes...)
	}
	first := s.KeyForOrder(fit[0].Key)
	all := func(same func(k *state.KeyRecord) bool) bool {
		return !slices.ContainsFunc(fit, func(k *state.KeyRecord) bool { return !same(k) })
	}
	take := func(dimension string, to *string, value string, same func(k *state.KeyRecord) bool) {
		if all(same) {
			*to, w.Known[dimension] = value, true
		}
	}
	take("orgs", &w.Org, first.Org, func(k *state.KeyRecord) bool { return k.Org == first.Org })
	take("keys", &w.Key, first.ID, func(k *state.KeyRecord) bool { return k.ID == first.ID })
	take("tiers", &w.Tier, first.Tier, func(k *state.KeyRecord) bool { return k.Tier == first.Tier })
	if w.keyed = slices.ContainsFunc(fit, func(k *state.KeyRecord) bool { return k.Surface != "" }); w.keyed {
		take("surfaces", &w.Surface, first.Surface, func(k *state.KeyRecord) bool { return k.Surface == first.Surface })
	}
	if w.User == "" && first.User != "" {
		take("users", &w.User, first.User, func(k *state.KeyRecord) bool { return k.User == first.User })
		w.Verified = w.User != ""
		if w.Verified {
			w.userKey = &first
		}
	}
	w.Known["attributes"] = all(func(k *state.KeyRecord) bool { return slices.Equal(k.Attributes, first.Attributes) })
	common := func(given, of []string, has func(k *state.KeyRecord) []string) []string {
		for _, v := range of {
			if !slices.Contains(given, v) && all(func(k *state.KeyRecord) bool { return slices.Contains(has(k), v) }) {
				given = append(given, v)
			}
		}
		return given
	}
	w.Attributes = common(w.Attributes, first.Attributes, func(k *state.KeyRecord) []string { return k.Attributes })
	usesOf := func(k *state.KeyRecord) []string { return s.KeyForOrder(k.Key).UseCases }
	w.OwnUses, w.UseCases = common(nil, first.UseCases, usesOf), common(w.UseCases, first.UseCases, usesOf)
	w.Known["use_cases"] = w.Known["use_cases"] && all(func(k *state.KeyRecord) bool { return len(usesOf(k)) == len(w.OwnUses) })
}

// surfaceOf takes the surface from the gateways, if all have the same.
func (w *explained) surfaceOf(live []*registry.Point) {
	if w.keyed || w.Surface != "" || len(live) == 0 || live[0].Knows == nil {
		return
	}
	if !slices.ContainsFunc(live, func(p *registry.Point) bool { return p.Knows == nil || p.Knows.Surface != live[0].Knows.Surface }) {
		w.Surface, w.Known["surfaces"] = live[0].Knows.Surface, true
	}
}

// askedModel is a model at the version that a name stands for.
type askedModel struct {
	name        string
	model       effect.Model
	allVersions bool // Whether its other versions are explained too.
}

// askedModels returns the models with the given names; all if there are none.
func askedModels(names *registry.ModelNames, given []string) (out []askedModel, err error) {
	if len(given) == 0 {
		given = slices.Sorted(maps.Keys(names.Models))
	}
	for _, name := range given {
		found, ok, err := names.Find(name)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, names.Unknown("model", name)
		}
		if m := names.Catalog.Model(found.Model); found.Version == "" {
			out = append(out, askedModel{found.Model, m, true})
		} else {
			out = append(out, askedModel{name, m.AtVersion(found.Version), false})
		}
	}
	return out, nil
}

// explainVersions explains the caller's requests to a model, and to its other versions where that differs.
func explainVersions(e *effect.Explainer, asked *askedModel, caller correction.Request) (out []api.ExplainedModel) {
	add := func(name string, entries []api.ExplainedModel) {
		for _, entry := range entries {
			entry.Model = name
			out = append(out, entry)
		}
	}
	own := e.Model(asked.model, caller)
	if add(asked.name, own); !asked.allVersions {
		return out
	}
	for _, version := range asked.model.Versions {
		if other := e.Model(asked.model.AtVersion(version), caller); !reflect.DeepEqual(own, other) {
			add(version, other)
		}
	}
	return out
}

// explainUnknownModel explains the caller's checks that name no model, if gateways answer hooks.
func explainUnknownModel(e *effect.Explainer, hooks []effect.Channel, caller correction.Request) []api.ExplainedModel {
	if len(hooks) == 0 {
		return nil
	}
	caller.ModelUnknown = true
	return explainVersions(e, &askedModel{name: "unknown model", model: effect.Model{Channels: hooks}}, caller)
}
