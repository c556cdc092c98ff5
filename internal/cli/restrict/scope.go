package restrict

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

var errNoScope = term.Usagef("Add model=NAME, org=NAME, user=NAME, key=ID or --when EXPRESSION, or use --all for every request.",
	"The correction has no scope. Specify which requests to restrict.")

// ScopeFlags are the flags of one command that say what it reaches.
type ScopeFlags struct {
	reach      correction.Scope
	exceptWhen string
	apps       []string // short for --attribute app=NAME
	except     []string // --except org=acme,tier=gold: all of one hold together
}

// Add makes the flags; keyFlag is the name of the one for ids of caller keys.
func (f *ScopeFlags) Add(cmd *cobra.Command, keyFlag string) {
	fs := cmd.Flags()
	for d := range correction.AllDims.Each() {
		name := d.Flag()
		if name == "key" {
			name = keyFlag
		}
		term.AddListFlag(fs, f.reach.Values(d), name, "match these "+d.Description())
	}
	term.AddListFlag(fs, &f.apps, term.App, "match these applications (short for --attribute app=NAME)")
	fs.StringVar(&f.reach.When, "when", "", "match requests for which this CEL expression is true, such as 'messages > 50'")
	fs.StringVar(&f.exceptWhen, "except-when", "", "exempt the requests for which this CEL expression is true")
	term.MustNotBeEmpty(cmd, "when", "except-when")
	fs.BoolVar(&f.reach.All, "all", false, "match every request")
	fs.StringVar(&f.reach.Unknown, "unknown", "", "how to treat requests that lack a value used in the scope: exclude (default) or include")
	fs.StringArrayVar(&f.except, "except", nil, "callers to exempt, such as org=acme (repeatable); org=acme,tier=gold must match both")
}

// reached is what the flags reach.
func (f *ScopeFlags) reached() *correction.Scope {
	f.reach.Attributes, f.apps = append(f.reach.Attributes, term.Apps(f.apps)...), nil
	return &f.reach
}

// Scopes returns what is reached and what is spared (nil: nobody).
func (f *ScopeFlags) Scopes() (correction.Scope, *correction.Scope, error) {
	f.reached()
	if !term.Given(&f.reach) && !f.reach.All {
		return f.reach, nil, errNoScope
	}
	if term.Given(&f.reach) && f.reach.All {
		return f.reach, nil, term.Usagef("Remove either --all or the other conditions.", "You cannot combine --all with other conditions, because --all matches every request.")
	}
	except, err := f.spared()
	return f.reach, except, err
}

// spared is what the flags spare: each --except and --except-when is an
// alternative. Those that name one dimension alone are one list.
func (f *ScopeFlags) spared() (*correction.Scope, error) {
	var all []correction.Scope
	if f.exceptWhen != "" {
		all = append(all, correction.Scope{When: f.exceptWhen})
	}
	for _, text := range f.except {
		one, err := together(text)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	var except *correction.Scope
	for _, one := range all {
		switch same := joined(except, &one); {
		case same != nil:
			*same = append(*same, *only(&one)...)
		case except == nil:
			except = &one
		default:
			except.Or = append(except.Or, one)
		}
	}
	return except, nil
}

// together reads conditions that all have to hold: "org=acme,globex,tier=gold".
func together(text string) (one correction.Scope, err error) {
	var parts []string
	for _, p := range words.SplitList(text) {
		if strings.Contains(p, "=") && !strings.HasPrefix(p, `"`) || len(parts) == 0 {
			parts = append(parts, p)
		} else {
			parts[len(parts)-1] += "," + p // another value of the same
		}
	}
	for _, p := range parts {
		ok, err := term.Pair(strings.TrimSpace(p), &one)
		if err != nil {
			return one, err
		}
		if !ok {
			return one, term.Usagef("--except org=acme", "Andon cannot tell what --except %q refers to. Put its type in front, as in org=NAME.", text)
		}
	}
	return one, nil
}

// joined is the list of an except's alternative that asks for the same dimension
// alone as one does; nil if there is none.
func joined(except, one *correction.Scope) *[]string {
	for _, a := range except.Alternatives() {
		for d := range correction.AllDims.Each() {
			if only(one) == one.Values(d) && only(a) == a.Values(d) && (d != correction.DimAttributes || oneName(slices.Concat(*only(a), *only(one)))) {
				return a.Values(d)
			}
		}
	}
	return nil
}

// oneName tells whether attributes are all of one name: a scope that spares asks
// for each name that it lists.
func oneName(attributes []string) bool {
	first, _, _ := strings.Cut(attributes[0], "=")
	return !slices.ContainsFunc(attributes, func(a string) bool { name, _, _ := strings.Cut(a, "="); return name != first })
}

// only is the list of a scope's one condition; nil if it has others.
func only(s *correction.Scope) (list *[]string) {
	if s.When != "" {
		return nil
	}
	for d := range correction.AllDims.Each() {
		if l := s.Values(d); len(*l) > 0 {
			if list != nil {
				return nil
			}
			list = l
		}
	}
	return list
}
