package restrict

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// which says which corrections in force to lift, other than by their ids.
type which struct {
	all, mine, yes bool
	named          correction.Scope // the conditions among the arguments; ids sets it
}

func (w *which) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&w.mine, "mine", false, "lift all active and scheduled corrections that you created")
	cmd.Flags().BoolVar(&w.all, "all", false, "lift all active and scheduled corrections")
	cmd.Flags().BoolVar(&w.yes, "yes", false, "do not ask before lifting corrections that other operators created, filters that hold requests, or a pin whose alias may not have moved")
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
		return nil, term.Usagef(words.Lift.On(ids[0]), "You cannot combine correction IDs with --all, --mine or a condition. Lift them in separate commands.")
	}
	cl, err := c.Client()
	if err != nil {
		return nil, err
	}
	me, err := term.Do(ctx, cl, ops.Call(ops.GetCurrentOperator))
	if err != nil {
		return nil, err
	}
	liftable, err := fetchLiftable(ctx, cl)
	if err != nil {
		return nil, err
	}
	found, stay := c.matching(ctx, cl, slices.DeleteFunc(slices.Clone(liftable), func(v api.Correction) bool {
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
		return nil, explainNothingLifted(suggestListRemovals(ctx, cl, liftable, named.Users), stay)
	}
	if c.Output != "json" {
		term.Table(c.Stdout, rows)
	}
	if ask && others && !c.Interactive && !w.yes && (w.all || w.mine) && c.Output != "json" {
		return nil, term.Usagef("Add --yes to lift them too, or use --mine to lift only your own.", "Nothing was lifted, because other operators created some of these corrections.")
	}
	if ask && others && c.Interactive && !w.yes && c.Output != "json" && !c.Confirm("This lifts all these corrections, including those of other operators. Continue?") {
		return nil, c.reportCanceled()
	}
	return ids, nil
}

// explainNothingLifted returns the error of a lift whose conditions select no correction. It takes the hints about
// lists, and those about the corrections that also affect others.
func explainNothingLifted(listHints, widerHints []term.Text) error {
	hint := term.JoinTexts("; ", slices.Concat(listHints, widerHints)...)
	if len(widerHints) > 0 {
		return term.Usagef(hint, "Nothing was lifted, because each matching correction also affects other callers or models.")
	}
	if hint.IsEmpty() {
		hint = listCorrectionsHint
	}
	return term.Usagef(hint, "Nothing was lifted, because no active correction matches.")
}

// matching returns the corrections that name what the conditions do, and nothing further. It prints those
// that also reach others; stay has a command for each of them.
func (c *command) matching(ctx context.Context, cl *term.Client, all []api.Correction, named *correction.Scope) (found []*api.Correction, stay []term.Text) {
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
			c.Eprintf("%s Correction %s stays active, because its scope (%s) is wider than what you named. %s\n",
				term.Warning, v.ID, v.Reaches(), do)
			stay = append(stay, do)
		default:
			found = append(found, v)
		}
	}
	return found, stay
}

// freeing says how to end a correction for the named callers alone, or else for all. scope is its
// scope with the users as matching compares them.
func freeing(v *api.Correction, scope, named *correction.Scope) term.Text {
	byName := named.HasOnly(correction.DimUsers | correction.DimKeys | correction.DimOrgs)
	var args []string
	switch {
	case v.Action() == correction.ActionAllowOnly || !byName, len(named.Users) > 0 && len(named.Keys)+len(named.Orgs) > 0:
		return term.Textf("To lift the correction for everyone, run: %s", words.Lift.On(v.ID, "--reason", "TEXT"))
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
	args = append(args, "--reason", "TEXT")
	return term.Textf("To exempt only these callers, run: %s", words.Except.On(v.ID, args...))
}

// suggestLifts returns the commands that lift the corrections whose scope has a value. It may be empty.
func suggestLifts(ctx context.Context, cl *term.Client, value string) term.Text {
	liftable, err := fetchLiftable(ctx, cl)
	if err != nil {
		return term.Text{}
	}
	var commands []term.Text
	for d := range correction.AllDims.Each() {
		if slices.ContainsFunc(liftable, func(v api.Correction) bool { return slices.Contains(*v.Scope.Values(d), value) }) {
			commands = append(commands, term.TextOf(words.Lift.With(words.Condition(d.Flag(), value))))
		}
	}
	return term.JoinTexts("; ", commands...)
}

// suggestListRemovals says how to take users off the lists by which corrections restrict them.
func suggestListRemovals(ctx context.Context, cl *term.Client, all []api.Correction, users []string) (hints []term.Text) {
	var lists []string
	for i := range all {
		if v := &all[i]; len(users) > 0 && v.Action() != correction.ActionAllowOnly {
			lists = append(lists, v.Scope.Lists...)
		}
	}
	slices.Sort(lists)
	for _, name := range slices.Compact(lists) {
		list, err := fetchList(ctx, cl, name)
		if err != nil || list.Dimension != "users" {
			continue // The hints only add to the error.
		}
		answer, err := term.Do(ctx, cl, ops.Send(ops.HasListEntries, api.ListAsk{Entries: users}, name))
		if err != nil {
			continue
		}
		for _, e := range answer.Entries {
			if e.Listed {
				remove := words.RemoveFromList.On(name, words.Operands([]string{e.Entry}, "--stay-off", "--reason", "TEXT")...)
				hints = append(hints, term.Textf("User %s is on list %s. To remove the user, run: %s", e.Entry, name, remove))
			} else if e.Note != "" && !correction.IsPseudonym(e.Entry) {
				explain := words.ExplainRequest.With(words.Condition("user", e.Entry))
				hints = append(hints, term.Textf("List %s may contain user %s under a pseudonym or another spelling. To check, run: %s", name, e.Entry, explain))
			}
		}
	}
	return hints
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
