package preview

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/state"
)

// An explanation decides about a caller with the code that gateways use. An operator rarely knows
// all of a caller that gateways know. So corrections that ask for a value which is not known here
// are decided twice: as if the value did not matter, and not at all. Where that makes a difference,
// the explanation says on what it depends.

// explained is what is known of a caller.
type explained struct {
	api.ExplainedCaller
	verified bool                // the user is that of a key
	known    map[string]bool     // dimensions whose value is known, or that there is none
	may      map[string][]string // values that the keys which fit the caller have, of dimensions that are not known
	keyed    bool                // keys name the surface; else it is that of the gateway
	ended    bool                // the key was revoked, or has expired
	ownUses  []string            // the use cases that all keys which fit have; the caller's others are claims
	notes    []string
}

// getExplanation answers what the corrections in force do to a caller.
func (c *Service) getExplanation(cl *core.Call) error {
	q := cl.Query()
	w := &explained{known: map[string]bool{"models": true}, ExplainedCaller: api.ExplainedCaller{Org: q.Get("org"), User: q.Get("user"), Key: q.Get("key"), Tier: q.Get("tier"),
		Session: q.Get("session"), Surface: q.Get("surface"), IP: q.Get("ip"), Country: q.Get("country"), Attributes: q.Values["attribute"], UseCases: q.Values["use_case"]}}
	for name, given := range map[string]bool{"orgs": w.Org != "", "users": w.User != "", "keys": w.Key != "", "tiers": w.Tier != "", "surfaces": w.Surface != "", "ips": w.IP != "",
		"sessions": w.Session != "", "countries": w.Country != "", "use_cases": len(w.UseCases) > 0} {
		w.known[name] = given
	}
	address, err := netip.ParseAddr(w.IP)
	if w.IP != "" && err != nil {
		return core.BadQuery("ip", strconv.Quote(api.Short(w.IP))+" is not an address")
	}
	if w.Session != "" && w.Org == "" {
		of := correction.Correction{Scope: correction.Scope{Sessions: []string{w.Session}}}
		c.sessions.Reach(&of)
		if orgs := of.SessionOrgs(); len(orgs) == 1 {
			w.Org, w.known["orgs"] = orgs[0], true
		}
	}
	names := c.fleet.ModelNames()
	models, err := askedModels(names, q.Values["model"])
	if err != nil {
		return err
	}
	now := c.EarliestNow()
	w.known["versions"] = !slices.ContainsFunc(models, func(m askedModel) bool { return m.model.Version == "" })
	c.RLock()
	err = w.complete(c.State, now)
	w.surfaceOf(c.fleet.Live())
	var force []correction.Correction
	for _, r := range c.State.List {
		if r.Gone == "" && r.Mode != correction.Shadow && r.StateAt(now) == "active" {
			force = append(force, r.Correction)
		}
	}
	dimensions := map[string]string{} // of the lists
	for name, l := range c.State.Lists {
		dimensions[name] = l.Dimension
	}
	pseudonyms, masked := c.fleet.Pseudonyms(), slices.ContainsFunc(force, func(cor correction.Correction) bool {
		return cor.NamesPseudonym() || cor.ListsPseudonyms(c.State.ListsPseudonyms)
	})
	c.RUnlock()
	if err != nil {
		return err
	}
	caller := w.request(address)
	switch {
	case correction.IsPseudonym(w.User):
		w.notes = append(w.notes, "the user is a pseudonym: corrections that give this user's name apply, too, and are not shown")
	case pseudonyms != nil:
		caller.Folded = caller.Aliases(pseudonyms.Of)
	case masked && w.User != "":
		w.notes = append(w.notes, "corrections that name a pseudonym may apply, too: the control plane does not have the gateways' pseudonym key (gateway.pseudonym_key)")
	}
	v := api.Explanation{Caller: w.ExplainedCaller, Models: []api.ExplainedModel{}, Corrections: []api.Correction{}, Notes: w.notes}
	p, err := compileFor(w, force, dimensions, c.lists.ForCaller(force, &caller))
	if err != nil {
		return fmt.Errorf("explain: %w", err)
	}
	for i := range models {
		v.Models = append(v.Models, p.explainAll(names.Models, &models[i], caller, now)...)
	}
	for i := 0; w.ended && i < len(v.Models); i++ {
		v.Models[i].Outcome, v.Models[i].By = "refused", ""
	}
	v.Depends = p.depending(v.Models)
	named := map[string]bool{}
	for _, m := range v.Models {
		for _, id := range slices.Concat(m.Refuse, m.Change, m.Depends) {
			named[id] = true
		}
	}
	c.Lock()
	for _, cor := range force {
		if named[cor.ID] {
			v.Corrections = append(v.Corrections, c.fleet.ViewFor(cl.Op, c.State.Corrections[cor.ID]))
		}
	}
	c.Unlock()
	return cl.Reply(http.StatusOK, v)
}

// complete adds what all valid keys that fit the caller have in common.
func (w *explained) complete(s *state.State, now time.Time) error {
	k := s.Keys[w.Key]
	if w.Key != "" && k == nil {
		return api.NewProblem("not_found", "there is no key "+strconv.Quote(api.Short(w.Key)))
	}
	if k != nil && fleet.KeyEnded(k, now) {
		w.ended = true
		w.notes = append(w.notes, k.ID+" was revoked or has expired: gateways refuse every request with it (401)")
	}
	fit, verified := w.fittingKeys(s, now), w.User != ""
	if verified {
		shared := slices.ContainsFunc(fit, func(k *state.KeyRecord) bool { return k.User == "" })
		if fit, verified = keysOfUser(fit, w.User); verified && shared {
			w.notes = append(w.notes, "this is about the user's own keys: for requests that name the user with a key that has no user, give that key")
		}
	}
	if len(fit) == 0 {
		if len(s.KeyList) > 0 && (w.Org != "" || w.User != "" || len(w.Attributes) > 0) {
			w.notes = append(w.notes, "no valid key fits this caller: only what you gave is known")
		}
		return nil
	}
	w.verified = verified
	w.takeFromKeys(s, fit)
	return nil
}

// fittingKeys returns the keys that fit the caller in all but the user. A key that has ended only
// fits if it is the one that was given.
func (w *explained) fittingKeys(s *state.State, now time.Time) (fit []*state.KeyRecord) {
	same := func(asked, has string) bool { return asked == "" || asked == has }
	for _, k := range s.KeyList {
		if (w.Key == k.ID || w.Key == "" && !fleet.KeyEnded(k, now)) && same(w.Org, k.Org) && same(w.Tier, k.Tier) && same(w.Surface, k.Surface) &&
			!slices.ContainsFunc(w.Attributes, func(a string) bool { return !slices.Contains(k.Attributes, a) }) {
			fit = append(fit, k)
		}
	}
	return fit
}

// keysOfUser returns a user's own keys. If there are none, it returns those that belong to no user,
// since requests with such a key can name users themselves.
func keysOfUser(keys []*state.KeyRecord, user string) (fit []*state.KeyRecord, own bool) {
	var shared []*state.KeyRecord
	for _, k := range keys {
		if correction.FoldUser(user) == correction.FoldUser(k.User) {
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
	w.may = map[string][]string{}
	for _, k := range fit {
		for name, value := range map[string]string{"orgs": k.Org, "keys": k.ID, "tiers": k.Tier} {
			w.may[name] = append(w.may[name], value)
		}
		w.may["attributes"] = append(w.may["attributes"], k.Attributes...)
	}
	first := s.KeyForOrder(fit[0].Key)
	all := func(same func(k *state.KeyRecord) bool) bool {
		return !slices.ContainsFunc(fit, func(k *state.KeyRecord) bool { return !same(k) })
	}
	take := func(dimension string, to *string, value string, same func(k *state.KeyRecord) bool) {
		if all(same) {
			*to, w.known[dimension] = value, true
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
		w.verified = w.User != ""
	}
	w.known["attributes"] = all(func(k *state.KeyRecord) bool { return slices.Equal(k.Attributes, first.Attributes) })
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
	w.ownUses, w.UseCases = common(nil, first.UseCases, usesOf), common(w.UseCases, first.UseCases, usesOf)
	w.known["use_cases"] = w.known["use_cases"] && all(func(k *state.KeyRecord) bool { return len(usesOf(k)) == len(w.ownUses) })
}

// surfaceOf takes the surface from the gateways, if all have the same.
func (w *explained) surfaceOf(live []*fleet.Point) {
	if w.keyed || w.Surface != "" || len(live) == 0 || live[0].Knows == nil {
		return
	}
	if !slices.ContainsFunc(live, func(p *fleet.Point) bool { return p.Knows == nil || p.Knows.Surface != live[0].Knows.Surface }) {
		w.Surface, w.known["surfaces"] = live[0].Knows.Surface, true
	}
}

// request returns the caller's side of a request.
func (w *explained) request(address netip.Addr) correction.Request {
	q := correction.Request{Org: w.Org, Key: w.Key, Tier: w.Tier, Surface: w.Surface, IP: address, Country: w.Country, Attributes: w.Attributes, Generates: true, Brings: true}
	claimed := slices.DeleteFunc(slices.Clone(w.UseCases), func(use string) bool { return slices.Contains(w.ownUses, use) })
	q.UseCases, q.ClaimedUses = slices.Concat(w.ownUses, claimed), len(claimed)
	if w.Session != "" {
		q.Sessions = []string{w.Session}
	}
	if w.verified {
		q.AddVerified(w.User)
	} else {
		q.AddUser(w.User)
	}
	return q
}

// stageAsks returns the dimensions that are not known and on which it depends whether a stage of a
// restoration has the caller.
func (w *explained) stageAsks(cl *correction.Clause) []string {
	for _, d := range []struct {
		name   string
		listed []string
		own    string
	}{{"orgs", cl.Scope.Orgs, w.Org}, {"keys", cl.Scope.Keys, w.Key}, {"tiers", cl.Scope.Tiers, w.Tier}, {"surfaces", cl.Scope.Surfaces, w.Surface}} {
		if len(d.listed) > 0 && w.known[d.name] && !slices.Contains(d.listed, d.own) {
			return nil
		}
	}
	asks := w.asked(&cl.Scope, nil)
	switch {
	case cl.Share == 0 || cl.Share == 1:
	case cl.By == correction.ByOrg:
		if !w.known["orgs"] {
			asks = append(asks, "orgs")
		}
	case w.known["keys"], cl.By != correction.ByKey && w.verified && w.known["orgs"]:
	case cl.By == correction.ByKey || w.known["users"]:
		asks = append(asks, "keys")
	default:
		asks = append(asks, "keys", "users")
	}
	return asks
}

// madeValid returns a valid form of a scope from which conditions were taken.
func madeValid(s correction.Scope) correction.Scope {
	mayLack := s
	mayLack.Models, mayLack.Tools, mayLack.Sessions, mayLack.When = nil, nil, nil, ""
	if !hasConditions(&mayLack) {
		s.Unknown = ""
	}
	s.All = !hasConditions(&s)
	return s
}

func hasConditions(s *correction.Scope) bool {
	return s.When != "" || len(s.Lists) > 0 || slices.ContainsFunc(Sparable, func(d Sparing) bool { return len(*d.Values(s)) > 0 })
}

// open reports whether it is not known if one of some values is the caller's.
func (w *explained) open(dimension string, values []string, include bool) bool {
	may := w.may[dimension]
	return len(values) > 0 && !w.known[dimension] && (may == nil || include || slices.ContainsFunc(values, func(v string) bool { return slices.Contains(may, v) }))
}

// asked returns the dimensions that a scope asks for and that are not known.
func (w *explained) asked(s *correction.Scope, dimensions map[string]string) (out []string) {
	for i := range Sparable {
		if d := &Sparable[i]; w.open(d.Field, *d.Values(s), s.Unknown == "include") || !w.known[d.Field] && s.When != "" && correction.WhenAsks(s.When, d.Field) {
			out = append(out, d.Field)
		}
	}
	if correction.WhenAsks(s.When, "requests") { // a caller's next request is never known
		out = append(out, "requests")
	}
	for _, name := range s.Lists {
		if d := dimensions[name]; d != "" && !w.known[d] {
			out = append(out, d)
		}
	}
	return out
}

// without returns a scope without the conditions whose value is not known.
func (w *explained) without(s correction.Scope, dimensions map[string]string) correction.Scope {
	for i := range Sparable {
		d := &Sparable[i]
		if w.open(d.Field, *d.Values(&s), s.Unknown == "include") {
			*d.Values(&s) = nil
		}
		if s.When != "" && !w.known[d.Field] && correction.WhenAsks(s.When, d.Field) {
			s.When = ""
		}
	}
	if correction.WhenAsks(s.When, "requests") {
		s.When = ""
	}
	s.Lists = slices.DeleteFunc(slices.Clone(s.Lists), func(name string) bool { return dimensions[name] != "" && !w.known[dimensions[name]] })
	if len(s.Lists) == 0 {
		s.Lists = nil
	}
	return madeValid(s)
}

// linksOf returns the orgs and attributes that a block reaches besides its subjects. Each is enough.
func linksOf(cor *correction.Correction) *correction.Scope {
	var s correction.Scope
	for _, link := range cor.Links {
		if org, is := strings.CutPrefix(link, "org="); is {
			s.Orgs = append(s.Orgs, org)
		} else {
			s.Attributes = append(s.Attributes, link)
		}
	}
	return &s
}

// mayBeLinked reports whether one of a block's links is the caller's, or may be.
func (w *explained) mayBeLinked(cor *correction.Correction) bool {
	links := linksOf(cor)
	return len(w.asked(links, nil)) > 0 || slices.Contains(links.Orgs, w.Org) ||
		slices.ContainsFunc(links.Attributes, func(a string) bool { return slices.Contains(w.Attributes, a) })
}

// unknown returns the dimensions that are not known and on which it depends whether a correction
// reaches the caller. decides are those where an unknown value counts as one that is reached, so
// that the policy's verdict would not be certain; missing are the others.
func (w *explained) unknown(cor *correction.Correction, dimensions map[string]string) (decides, missing []string) {
	plain := cor.Scope
	plain.When = ""
	scope := w.asked(&plain, dimensions)
	if AllowsOnly(cor) || cor.Scope.Unknown == "include" {
		decides = scope
	} else {
		missing = scope
	}
	missing = append(missing, w.asked(linksOf(cor), nil)...)
	decides = append(decides, w.asked(&correction.Scope{When: cor.Scope.When}, dimensions)...)
	for _, s := range cor.Except.Alternatives() {
		decides = append(decides, w.asked(s, dimensions)...)
	}
	if cor.Share > 0 && cor.Share < 1 && !w.known["users"] {
		decides = append(decides, "users") // by which the share is drawn
	}
	for i := range cor.Returned {
		decides = append(decides, w.stageAsks(&cor.Returned[i])...)
	}
	if cor.Kind == correction.Use && cor.Params.Basis != "inferred" && !w.known["use_cases"] {
		missing = append(missing, "use_cases")
	}
	return decides, missing
}
