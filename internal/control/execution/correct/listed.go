package correct

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/lib/words"
)

// mostLookedUp is how many callers a correction may name for them to be looked up on lists.
const mostLookedUp = 10

// listReader finds the callers that one correction names on the lists of others.
type listReader struct {
	names   *registry.ModelNames
	s       *state.State
	lookups *namedlist.Lookups
	now     time.Time
}

// valuesOf returns the values of a scope that a list can have; nil if its entries are no users,
// orgs or keys.
func valuesOf(scope *correction.Scope, l *state.ListRecord) *[]string {
	if l == nil {
		return nil
	}
	return map[string]*[]string{"users": &scope.Users, "orgs": &scope.Orgs, "keys": &scope.Keys}[l.Dimension]
}

// resolve returns the other corrections as they apply to the callers of cor: where these can be
// looked up, a correction names those on its lists instead of the lists, or is left out if there is
// none. found says what was looked up.
func (x listReader) resolve(cor *correction.Correction, others []*correction.Correction) (out []*correction.Correction, found []string) {
	if cor.Action() == correction.ActionAllowOnly || cor.Params.Linked != nil {
		return others, nil
	}
	callers := x.names.Catalog.AffectedBy(cor)
	for _, o := range others {
		if len(o.Scope.Lists) == 0 || o.Action() == correction.ActionAllowOnly || o.Params.Linked != nil || !callers.Overlaps(o) {
			out = append(out, o)
			continue
		}
		listed, says, known := x.onLists(cor, o)
		if !known {
			out = append(out, o)
			continue
		}
		if found = append(found, says...); len(listed) > 0 {
			named := *o
			named.Scope.Lists, *valuesOf(&named.Scope, x.s.Lists[o.Scope.Lists[0]]) = nil, listed
			out = append(out, &named)
		}
	}
	return out, found
}

// onLists returns those that cor names and a list of o has. known is false unless that is certain
// for all of them.
func (x listReader) onLists(cor, o *correction.Correction) (listed, says []string, known bool) {
	first := x.s.Lists[o.Scope.Lists[0]]
	values := valuesOf(&cor.Scope, first)
	if values == nil || len(*values) == 0 || len(*values) > mostLookedUp || len(*valuesOf(&o.Scope, first)) > 0 {
		return nil, nil, false
	}
	known = true
	for _, name := range o.Scope.Lists {
		l := x.s.Lists[name]
		if l == nil || l.Dimension != first.Dimension {
			return nil, nil, false
		}
		var on []string
		for _, v := range *values {
			has, sure := x.lookups.Has(l, v)
			if known = known && sure; has {
				on = append(on, v)
			}
		}
		if listed = append(listed, on...); on == nil {
			says = append(says, "list "+name+" of "+o.ID+" does not contain "+strings.Join(*values, " or "))
		} else {
			says = append(says, "list "+name+" of "+o.ID+" contains "+strings.Join(on, ", "))
		}
	}
	return listed, says, known
}

// unknown says on which list it depends whether the remaining corrections refuse the callers of cor;
// "" if on none.
func (x listReader) unknown(cor *correction.Correction, rest effect.Remaining) string {
	for _, o := range rest.Restrict {
		if !slices.Contains(rest.Some, o.ID) || o.Action() == correction.ActionAllowOnly || len(o.Scope.Lists) == 0 {
			continue
		}
		name, who := o.Scope.Lists[0], []string{"NAME"}
		if v := valuesOf(&cor.Scope, x.s.Lists[name]); v != nil && len(*v) > 0 && len(*v) <= mostLookedUp && cor.Action() != correction.ActionAllowOnly {
			who = *v
		}
		if explain := namedlist.ExplainNames(who); explain != "" && slices.ContainsFunc(o.Scope.Lists, x.s.ListsPseudonyms) && slices.Equal(who, cor.Scope.Users) {
			return " (a list may contain the user under a pseudonym; to check, run: " + explain + ")"
		}
		return " (to check who is on the list, run: " + words.Command(append([]string{"callers", "lists", "has", name}, words.Operands(who)...)...) + ")"
	}
	return ""
}

// liftedUsersWarnings warns of lists that may have the users of lifted corrections by pseudonym. The
// caller must not hold mu.
func (c *Service) liftedUsersWarnings(ids []string) []api.Warning {
	var users []string
	c.View(func(s *state.State) {
		for _, id := range ids {
			if r := s.Correction(id); r != nil && r.Action() != correction.ActionAllowOnly {
				users = append(users, r.Scope.Users...)
			}
		}
	})
	slices.Sort(users)
	return c.lists.PseudonymListWarnings(slices.Compact(users), func(_, id string) bool { return slices.Contains(ids, id) })
}
