package restrict

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// which says which corrections in force to lift, other than by their ids.
type which struct {
	all, mine, yes bool
	named          correction.Scope // the conditions among the arguments; ids sets it
}

func (w *which) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&w.mine, "mine", false, "lift all active and scheduled corrections that you created")
	cmd.Flags().BoolVar(&w.all, "all", false, "lift all active and scheduled corrections")
	cmd.Flags().BoolVar(&w.yes, "yes", false, "do not ask before lifting corrections that other operators created, or filters that hold requests")
}

// ids returns the corrections that the arguments name: by id, by what they reach, by who made
// them, or all. It prints what it has found, and asks before others' corrections end with it.
// None is an error.
func (c *command) ids(ctx context.Context, args []string, w *which, ask bool) ([]string, error) {
	named := &w.named
	var ids []string
	for _, a := range args {
		ok, err := term.Pair(a, named)
		if err != nil {
			return nil, err
		}
		if !ok {
			ids = append(ids, a)
		}
	}
	by := term.Given(named)
	if !w.all && !w.mine && !by {
		return ids, nil
	}
	if len(ids) > 0 {
		return nil, term.Usagef("andon lift "+ids[0], "You cannot combine correction IDs with --all, --mine or a condition. Lift them in separate commands.")
	}
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	var me api.Operator
	if err := cl.Do(ctx, http.MethodGet, "/whoami", nil, nil, &me); err != nil {
		return nil, err
	}
	var list api.CorrectionList
	if err := cl.Do(ctx, http.MethodGet, "/corrections?state=active&state=scheduled", nil, nil, &list); err != nil {
		return nil, err
	}
	found, stay := c.matching(ctx, cl, slices.DeleteFunc(slices.Clone(list.Corrections), func(v api.Correction) bool {
		return v.With != "" || w.mine && v.CreatedBy != me.ID
	}), named)
	others := false
	rows := [][]string{{"ID", "CORRECTION", "CREATED BY", "REASON"}}
	for _, v := range found {
		ids = append(ids, v.ID)
		others = others || v.CreatedBy != me.ID
		rows = append(rows, []string{v.ID, c.Cut(v.Title(), 80), c.Person(v.CreatedBy), c.Cut(v.Reason, 40)})
	}
	if len(ids) == 0 && !by {
		c.Printf("There are no matching corrections to lift.\n")
		return nil, term.Exits(term.ExitDone, "")
	}
	if len(ids) == 0 {
		c.stillRefused(ctx, named, nil)
		hint := listHint(ctx, cl, list.Corrections, named.Users)
		if len(stay) > 0 {
			return nil, term.Usagef(hint+strings.Join(stay, "; "), "Nothing was lifted, because each matching correction also affects other callers or models.")
		}
		return nil, term.Usagef(cmp.Or(strings.TrimSuffix(hint, "; "), "To list the active corrections, run: andon corrections"), "Nothing was lifted, because no active correction matches.")
	}
	if c.Output != "json" {
		term.Table(c.Stdout, rows)
	}
	if ask && others && !c.Interactive && !w.yes && (w.all || w.mine) && c.Output != "json" {
		return nil, term.Usagef("Add --yes to lift them too, or use --mine to lift only your own.", "Nothing was lifted, because other operators created some of these corrections.")
	}
	if ask && others && c.Interactive && !w.yes && c.Output != "json" && !c.Confirm("This lifts all these corrections, including those of other operators. Continue?") {
		c.Printf("Canceled. Nothing has changed.\n")
		return nil, term.Exits(term.ExitFailed, "not confirmed")
	}
	return ids, nil
}

// matching returns the corrections that name what the conditions do, and nothing further. It prints those
// that also reach others; stay has a command for each of them.
func (c *command) matching(ctx context.Context, cl *term.Client, all []api.Correction, named *correction.Scope) (found []*api.Correction, stay []string) {
	masked := byPseudonym(ctx, cl, all, named)
	for i := range all {
		v := &all[i]
		scope, want := v.Scope, *named
		if v.Action() != correction.ActionAllowOnly { // which admits a user only as written
			scope.Users, want.Users = slicesx.Map(scope.Users, correction.FoldUser), slicesx.Map(want.Users, correction.FoldUser)
		}
		if users := masked[v.ID]; len(users) > 0 {
			scope.Users = withNames(scope.Users, slicesx.Map(users, correction.FoldUser))
		}
		switch {
		case !names(&scope, &want):
		case reachesMore(&scope, &want):
			do := freeing(v, &scope, named)
			c.Warnf("warning: Correction %s stays active, because its scope (%s) is wider than what you named. %s\n", v.ID, v.Reaches(), c.Again(do))
			stay = append(stay, do)
		default:
			found = append(found, v)
		}
	}
	return found, stay
}

// freeing says how to end a correction for the named callers alone, or else for all. scope is its
// scope with the users as matching compares them.
func freeing(v *api.Correction, scope, named *correction.Scope) string {
	byName := named.HasOnly(correction.DimUsers | correction.DimKeys | correction.DimOrgs)
	args := []string{"corrections", "except", v.ID}
	switch {
	case v.Action() == correction.ActionAllowOnly || !byName, len(named.Users) > 0 && len(named.Keys)+len(named.Orgs) > 0:
		return "To lift the correction for everyone, run: " + term.QuoteAll([]string{"lift", v.ID, "--reason", "TEXT"})
	case len(named.Users) > 0:
		in := slices.DeleteFunc(slices.Clone(named.Users), func(u string) bool { return !slices.Contains(scope.Users, correction.FoldUser(u)) })
		args = append(args, words.Condition("user", in...), "--from-scope")
	}
	if len(named.Orgs) > 0 {
		args = append(args, words.Condition("org", named.Orgs...))
	}
	if len(named.Keys) > 0 {
		args = append(args, words.Condition("key", named.Keys...))
	}
	return "To exempt only these callers, run: " + term.QuoteAll(append(args, "--reason", "TEXT"))
}

// liftsOf returns the commands that lift the corrections whose scope has a value, each followed by "; ".
func liftsOf(ctx context.Context, cl *term.Client, value string) (hint string) {
	var list api.CorrectionList
	if cl.Do(ctx, http.MethodGet, "/corrections?state=active&state=scheduled", nil, nil, &list) != nil {
		return ""
	}
	for d := range correction.AllDims.Each() {
		if slices.ContainsFunc(list.Corrections, func(v api.Correction) bool { return slices.Contains(*v.Scope.Values(d), value) }) {
			hint += term.QuoteAll([]string{"lift", words.Condition(d.Flag(), value)}) + "; "
		}
	}
	return hint
}

// listHint returns the commands that take users off the lists by which corrections restrict them.
func listHint(ctx context.Context, cl *term.Client, all []api.Correction, users []string) (hint string) {
	var lists []string
	for i := range all {
		if v := &all[i]; len(users) > 0 && v.Action() != correction.ActionAllowOnly {
			lists = append(lists, v.Scope.Lists...)
		}
	}
	slices.Sort(lists)
	for _, name := range slices.Compact(lists) {
		var l api.List
		var a api.ListAnswer
		if cl.Do(ctx, http.MethodGet, listPath(name), nil, nil, &l) != nil || l.Dimension != "users" ||
			cl.Do(ctx, http.MethodPost, listPath(name)+"/has", nil, api.ListAsk{Entries: users}, &a) != nil {
			continue // it only adds to the answer
		}
		for _, e := range a.Entries {
			if e.Listed {
				hint += "User " + e.Entry + " is on list " + name + ". To remove the user, run: " + words.RemoveEntries(name, []string{e.Entry}, "TEXT") + "; "
			} else if e.Note != "" && !correction.IsPseudonym(e.Entry) {
				hint += "List " + name + " may contain user " + e.Entry + " under a pseudonym or another spelling. To check, run: " + term.QuoteAll([]string{"explain", words.Condition("user", e.Entry)}) + "; "
			}
		}
	}
	return hint
}

// names reports whether a scope names at least one of the values in each dimension of want.
func names(scope, want *correction.Scope) bool {
	for d := range correction.AllDims.Each() {
		if values := *want.Values(d); len(values) > 0 && !slices.ContainsFunc(*scope.Values(d), func(v string) bool { return slices.Contains(values, v) }) {
			return false
		}
	}
	return true
}

// reachesMore reports whether a scope names further values in a dimension of want, so that
// lifting it would free others, too.
func reachesMore(scope, want *correction.Scope) bool {
	for d := range correction.AllDims.Each() {
		if values := *want.Values(d); len(values) > 0 && slices.ContainsFunc(*scope.Values(d), func(v string) bool { return !slices.Contains(values, v) }) {
			return true
		}
	}
	return false
}
