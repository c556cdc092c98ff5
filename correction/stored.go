package correction

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/slicesx"
)

// Releases up to 0.7 stored parts of corrections that were meant for gateways of still earlier releases. These parts
// have no effect, but they are signed and hashed, so this file must keep computing the same values.

// deriveNeeds returns Needs as an order has it. A replay of the ledger gives other hashes if a name, a condition or
// their order changes.
func (c *Correction) deriveNeeds() []string {
	needs := setMember(c.Needs, "returned", len(c.Returned) > 0)
	needs = setMember(needs, "user.exact_pseudonym", c.usesExactPseudonyms())
	needs = setMember(needs, "returned.judges", c.hasJudges())
	needs = setMember(needs, "returned.except_orgs", c.hasExceptedOrgs())
	return setMember(needs, "returned.names", c.returnsByName())
}

// hasRulesWithoutPatterns reports whether a filter has built-in rules, but not the copy of their patterns that release 0.7
// stored with them, and that its gateways need.
func (c *Correction) hasRulesWithoutPatterns() bool {
	return c.Params.Ready != nil && !slices.Contains(c.Needs, "filter.ready")
}

// setMember returns names with or without one name. It does not write to names.
func setMember(names []string, name string, isMember bool) []string {
	at := slices.Index(names, name)
	switch {
	case at < 0 && isMember:
		return append(slices.Clip(names), name)
	case at < 0 || isMember:
		return names
	case len(names) == 1:
		return nil
	}
	return slices.Concat(names[:at], names[at+1:])
}

// DropDoubles returns the corrections of an emergency order without their doubles. Releases up to 0.7 signed each
// correction for a model twice, and the second one named the model in an expression.
func DropDoubles(corrections []Correction) (kept []Correction) {
	for i := range corrections {
		if i == 0 || !isDouble(corrections[i], corrections[i-1]) {
			kept = append(kept, corrections[i])
		}
	}
	return kept
}

// isDouble reports whether second is the double that those releases derived from first.
func isDouble(second, first Correction) bool {
	models := first.Scope.Models
	if len(models) == 0 || first.Params.Pin != "" {
		return false
	}
	versions := slices.Clone(models)
	for _, name := range models {
		date := dateOf(name)
		if date != "" && date != name {
			versions = append(versions, strings.TrimSuffix(name, date)+"latest")
		}
	}
	when := "(derivative in " + quoteList(models) + " || version in " + quoteList(spellings(versions)) + ")"
	if first.Scope.When != "" {
		when = "(" + first.Scope.When + ") && " + when
	}
	first.ID = second.ID
	first.Scope.Models = nil
	first.Scope.All = false
	first.Scope.When = when
	return reflect.DeepEqual(first, second)
}

// nameModelsOfExpression lets the title of a stored emergency order name its models, which those releases moved into
// an expression if a name had digits. It returns c itself if its expression is anything else.
func nameModelsOfExpression(c *Correction) *Correction {
	list, _, _ := strings.Cut(c.Scope.When, "] || ")
	if len(c.Scope.Models) > 0 || !strings.HasPrefix(list, "(model in [") {
		return c
	}
	const form = `(model in LIST || derivative in LIST || LIST.exists(m, derivative.startsWith("ft:" + m + ":")) || version in LIST)`
	if c.Scope.When != strings.ReplaceAll(form, "LIST", strings.TrimPrefix(list, "(model in ")+"]") {
		return c
	}
	named := *c
	named.Scope.When = ""
	for _, quoted := range quotedTexts.FindAllString(list, -1) {
		model, _ := strconv.Unquote(quoted)
		named.Scope.Models = append(named.Scope.Models, model)
	}
	return &named
}

func quoteList(values []string) string {
	return "[" + strings.Join(slicesx.Map(values, strconv.Quote), ", ") + "]"
}
