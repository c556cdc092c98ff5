package restrict

import (
	"context"
	"maps"
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// mostExplained limits the callers of which one lift says what still refuses them.
const mostExplained = 20

// callersOf returns a query of ops.ExplainCaller for each combination of the users, keys and orgs of a scope.
func callersOf(s *correction.Scope) []url.Values {
	if len(s.Users)+len(s.Keys)+len(s.Orgs) == 0 {
		return nil
	}
	all := []url.Values{{}}
	for name, values := range map[string][]string{"user": s.Users, "key": s.Keys, "org": s.Orgs} {
		var next []url.Values
		for _, v := range values {
			for _, q := range all {
				q = maps.Clone(q)
				q.Set(name, v)
				next = append(next, q)
			}
		}
		if next != nil {
			all = next
		}
	}
	slices.SortFunc(all, func(a, b url.Values) int { return strings.Compare(a.Encode(), b.Encode()) })
	return all
}

// byPseudonym returns, by the id of a correction, the named users whom it reaches by a pseudonym in its
// scope. Only the control plane can tell. A correction with links is left out, since it also reaches
// users whom it does not name.
func byPseudonym(ctx context.Context, cl *term.Client, all []api.Correction, named *correction.Scope) map[string][]string {
	if len(named.Users) == 0 || !slices.ContainsFunc(all, func(v api.Correction) bool { return v.NamesPseudonym() }) {
		return nil
	}
	out := map[string][]string{}
	for _, q := range callersOf(named) {
		user := q.Get("user")
		if correction.IsPseudonym(user) {
			continue
		}
		e, err := term.Do(ctx, cl, ops.Call(ops.ExplainCaller).WithQuery(q))
		if err != nil {
			continue // stillRefused says what is left
		}
		for _, v := range e.Corrections {
			if v.NamesPseudonym() && len(v.Params.Linked) == 0 && !slices.Contains(slicesx.Map(v.Scope.Users, correction.FoldUser), correction.FoldUser(user)) {
				out[v.ID] = append(out[v.ID], user)
			}
		}
	}
	return out
}

// withNames adds to the users of a scope those that it is known to have by pseudonym. It drops the
// pseudonyms if none of them can be that of another user. Both arguments are folded.
func withNames(scope, masked []string) []string {
	masked = slices.Compact(slices.Sorted(slices.Values(masked)))
	plain := slices.DeleteFunc(slices.Clone(scope), correction.IsPseudonym)
	if len(scope)-len(plain) <= len(masked) {
		scope = plain
	}
	return slices.Concat(scope, masked)
}

// stillRefused prints which corrections refuse the callers that a lift names, or may, other than those to lift.
func (c *command) stillRefused(ctx context.Context, named *correction.Scope, lifted []string) {
	callers := callersOf(named)
	cl, err := c.Client()
	if err != nil {
		return
	}
	for i, q := range callers {
		if i == mostExplained {
			c.Eprintf("%s Andon did not check whether other corrections still refuse %s. To check a caller, run: %s\n",
				term.Warning, words.Plural(int64(len(callers)-i), "more caller"), words.ExplainRequest.With())
			return
		}
		var conditions []string
		for _, name := range slices.Sorted(maps.Keys(q)) {
			conditions = append(conditions, words.Condition(name, q.Get(name)))
		}
		caller := strings.Join(conditions, " ")
		explain := words.ExplainRequest.With(conditions...)
		e, err := term.Do(ctx, cl, ops.Call(ops.ExplainCaller).WithQuery(q))
		if err != nil {
			c.Eprintf("%s Andon could not check whether other corrections still refuse %s. To check, run: %s\n", term.Warning, caller, explain)
			continue
		}
		for _, line := range refusals(&e, lifted) {
			c.Eprintf("%s Caller %s: %s. For details, run: %s\n", term.Warning, caller, strings.TrimSuffix(line, "."), explain)
		}
	}
}

// refusals says which corrections of an explanation refuse the caller or may, and what it cannot tell.
func refusals(e *api.Explanation, skip []string) (lines []string) {
	for i := range e.Corrections {
		v := &e.Corrections[i]
		what := v.ID + " (" + v.Title() + ")"
		switch {
		case slices.Contains(skip, v.ID):
		case slices.ContainsFunc(e.Models, func(m api.ExplainedModel) bool { return slices.Contains(m.Refuse, v.ID) }):
			lines = append(lines, "Requests are still refused by correction "+what)
		case (v.Kind == correction.Access || v.Kind == correction.Stop) && slices.ContainsFunc(e.Depends, func(d api.Depending) bool { return d.ID == v.ID }):
			lines = append(lines, "Some requests may still be refused by correction "+what)
		}
	}
	return append(lines, e.Caveats...)
}
