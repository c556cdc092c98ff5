package term

import (
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

// App is the flag and the short form for an application. A caller belongs to one by the attribute
// app, so app=reader is the same as attribute=app=reader.
const App = "app"

// Apps returns the attributes of callers that belong to applications.
func Apps(names []string) []string {
	return slicesx.Map(names, func(name string) string { return App + "=" + name })
}

// dimensionName returns the name of a dimension for any of its spellings: use-case for use_cases.
func dimensionName(name string) string {
	name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
	if name == "countries" {
		return "country"
	}
	return strings.TrimSuffix(name, "s")
}

// IsDimension reports whether a name, in any of its spellings, is a condition of a scope.
func IsDimension(name string) bool { return slices.Contains(conditions(), dimensionName(name)) }

// conditions are the names of all conditions that an argument can have.
func conditions() []string {
	out := []string{App}
	for d := range correction.AllDims.Each() {
		out = append(out, d.Flag())
	}
	return out
}

// Pair reads the short form dimension=value into a scope. ok is false if s is not of that form. A
// name that is not a dimension is an error.
func Pair(s string, scope *correction.Scope) (ok bool, err error) {
	written, value, found := strings.Cut(s, "=")
	if !found {
		return false, nil
	}
	name := dimensionName(written)
	if !IsDimension(name) {
		hint := "Use one of " + strings.Join(conditions(), "=…, ") + "=…"
		if near := correction.Nearest(name, conditions()); near != "" {
			hint = near + "=" + value
		}
		return false, Usagef(hint, "Cannot use %q in a scope, because there is no condition named %q.", s, written)
	}
	if strings.Trim(value, ", \t") == "" { // a variable of the shell is not set
		return false, Usagef(name+"=VALUE", "The condition %q has no value after the equals sign.", s)
	}
	if name == "attribute" && len(words.SplitList(value)) == 1 && strings.HasPrefix(value, `"`) {
		values, err := Values(s, value)
		scope.Attributes = append(scope.Attributes, values...)
		return err == nil, err
	}
	if name == "attribute" { // attribute=plan=free: the rest is one name=value
		scope.Attributes = append(scope.Attributes, value)
		return true, nil
	}
	values, err := Values(s, value)
	if err != nil {
		return false, err
	}
	for _, v := range words.SplitList(value) {
		if other, _, is := strings.Cut(v, "="); is && IsDimension(strings.TrimSpace(other)) {
			return false, Usagef(strings.ReplaceAll(s, ",", " "), "%q contains two conditions. Separate them with a space instead of a comma. A request must match both.", s)
		}
	}
	if name == App {
		scope.Attributes = append(scope.Attributes, Apps(values)...)
		return true, nil
	}
	for d := range correction.AllDims.Each() {
		if d.Flag() == name {
			*scope.Values(d) = append(*scope.Values(d), values...)
		}
	}
	return true, nil
}

// Unnamed returns the error for args[i], which is no condition. It suggests the likeliest: after a word such
// as "key", that one with the next argument; for the id of a key, key=; else each of names.
func Unnamed(args []string, i int, names ...string) error {
	a := args[i]
	if IsDimension(a) && i+1 < len(args) && !strings.Contains(args[i+1], "=") {
		return Usagef(dimensionName(a)+"="+args[i+1], "Join %q and %q with an equals sign to form a condition.", a, args[i+1])
	}
	return Usagef(Conditions(a, names...), "Andon cannot tell what %q refers to. Put its type in front, as in org=NAME.", a)
}

// Conditions lists the conditions that a value may be meant as, the likeliest first: "org=a, user=a or key=a".
func Conditions(value string, names ...string) string {
	var out []string
	for _, name := range names {
		if name == "key" && slices.Contains(findKinds(value), kinds.APIKey) {
			out = slices.Insert(out, 0, words.Quote(words.Condition(name, value)))
		} else {
			out = append(out, words.Quote(words.Condition(name, value)))
		}
	}
	return words.Either(out)
}

// Given reports whether a scope has any condition.
func Given(s *correction.Scope) bool { return s.When != "" || s.Has(correction.AllDims) }
