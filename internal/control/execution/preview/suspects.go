package preview

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
)

// If a condition has several values, a request that matches proves only one of them. This file finds the values that
// look like a mistake.

// maxSuspects limits the suspects of one correction, because each takes a question to the gateways.
const maxSuspects = 8

// Suspect is a value in a scope that seems mistyped, unless a request has had it.
type Suspect struct {
	Scope correction.Scope // has only that value
	Text  string           // of the doubt
}

// NamesSeveralValues reports whether a correction can have suspects.
func NamesSeveralValues(cor *correction.Correction) bool {
	return max(len(cor.Scope.Orgs), len(cor.Scope.Keys), len(cor.Scope.Models), len(cor.Scope.Tiers), len(cor.Scope.Attributes)) > 1
}

// ListSuspects returns the organizations, API keys, models, tiers and attributes that a correction names beside others,
// and that the control plane does not know. The caller must not hold the core's lock.
func (c *Service) ListSuspects(cor *correction.Correction) []Suspect {
	keys := c.KeyIndex()
	var unknownOrgs []string
	var keysAndModels []Suspect
	c.View(func(s *state.State) {
		unknownOrgs = slicesx.Filter(cor.Scope.Orgs, func(org string) bool { return !keys.Has(state.KeyOrg, org) && !s.HasHookOrg(org) })
		keysAndModels = slices.Concat(listSuspectKeys(s, cor.Scope.Keys), c.listSuspectModels(cor.Scope.Models))
	})
	suspects := slices.Concat(listSuspectOrgs(keys, cor.Scope.Orgs, unknownOrgs), keysAndModels,
		listSuspectTiers(keys, cor.Scope.Tiers), listSuspectAttributes(keys, cor.Scope.Attributes))
	return suspects[:min(len(suspects), maxSuspects)]
}

// listSuspectOrgs returns the organizations without an API key whose name resembles that of a customer outside the
// scope. Without such a customer there is no sign of a mistake, because a block can name organizations in advance.
func listSuspectOrgs(keys *state.KeyIndex, orgs, unknown []string) (suspects []Suspect) {
	if len(orgs) < 2 || len(unknown) == 0 {
		return nil
	}
	outside := listOtherValues(keys, state.KeyOrg, orgs)
	for _, org := range unknown[:min(len(unknown), maxSuspects)] {
		meant := correction.Nearest(org, outside)
		if meant == "" {
			continue
		}
		text := fmt.Sprintf("No API key and no recent request belongs to organization %q. Did you mean %q?", api.Short(org), api.Short(meant))
		suspects = append(suspects, Suspect{correction.Scope{Orgs: []string{org}}, text})
	}
	return suspects
}

// listSuspectKeys returns the IDs that belong to no API key, if another ID does. Otherwise a proxy may supply them all.
func listSuspectKeys(s *state.State, ids []string) (suspects []Suspect) {
	for _, id := range ids {
		if s.Keys[id] == nil {
			text := fmt.Sprintf("There is no API key %q, and no recent request has had that ID. Compare it with the list of API keys.", api.Short(id))
			suspects = append(suspects, Suspect{correction.Scope{Keys: []string{id}}, text})
		}
	}
	if len(suspects) == len(ids) {
		return nil
	}
	return suspects
}

// listSuspectTiers returns the tiers that look like a misspelling of an API key's tier.
func listSuspectTiers(keys *state.KeyIndex, tiers []string) (suspects []Suspect) {
	for _, m := range findMisspellings(keys, state.KeyTier, tiers) {
		suspects = append(suspects, Suspect{correction.Scope{Tiers: []string{m.typed}}, m.describe("tier")})
	}
	return suspects
}

// listSuspectAttributes returns the attributes that look like a misspelling of an API key's attribute.
func listSuspectAttributes(keys *state.KeyIndex, attributes []string) (suspects []Suspect) {
	for _, m := range findMisspellings(keys, state.KeyAttribute, attributes) {
		suspects = append(suspects, Suspect{correction.Scope{Attributes: []string{m.typed}}, m.describe("attribute")})
	}
	return suspects
}

// misspelling is a value that no API key has, with the value that was probably meant.
type misspelling struct {
	typed string
	meant string
}

// describe returns the text of the doubt. what is the kind of value.
func (m misspelling) describe(what string) string {
	return fmt.Sprintf("No API key and no recent request has the %s %q. Did you mean %q?", what, api.Short(m.typed), api.Short(m.meant))
}

// findMisspellings compares the values of a condition that no API key has with those that the condition leaves out.
func findMisspellings(keys *state.KeyIndex, field state.KeyField, values []string) (found []misspelling) {
	unknown := slicesx.Filter(values, func(value string) bool { return !keys.Has(field, value) })
	if len(values) < 2 || len(unknown) == 0 {
		return nil
	}
	outside := listOtherValues(keys, field, values)
	for _, typed := range unknown[:min(len(unknown), maxSuspects)] {
		i := slices.IndexFunc(outside, func(meant string) bool { return isMisspelling(typed, meant) })
		if i >= 0 {
			found = append(found, misspelling{typed, outside[i]})
		}
	}
	return found
}

// listOtherValues returns the values that API keys have and a condition does not name, sorted.
func listOtherValues(keys *state.KeyIndex, field state.KeyField, named []string) []string {
	isNamed := map[string]bool{}
	for _, value := range named {
		isNamed[value] = true
	}
	return slicesx.SortUnique(slicesx.Filter(keys.ListValues(field), func(value string) bool { return !isNamed[value] }))
}

// spelledWord matches a word, as opposed to a number or a short code.
var spelledWord = regexp.MustCompile(`\pL{3,}`)

// isMisspelling reports whether two values differ only in case, or by one typing mistake within a word. Numbers and short
// codes must be equal, because tier-2 and tier-3, or region=uk and region=us, differ on purpose.
func isMisspelling(typed, meant string) bool {
	typed = strings.ToLower(typed)
	meant = strings.ToLower(meant)
	slips, isAlike := correction.Slips(typed, meant)
	return isAlike && slips <= 1 && spelledWord.ReplaceAllString(typed, "") == spelledWord.ReplaceAllString(meant, "")
}

// listSuspectModels returns the models that only a check at a hook could name. The caller holds the core's lock.
func (c *Service) listSuspectModels(models []string) (suspects []Suspect) {
	if len(models) < 2 {
		return nil
	}
	for _, model := range models {
		scope := correction.Scope{Models: []string{model}}
		if c.fleet.NamesUnlistedModels(&correction.Correction{Scope: scope}) {
			suspects = append(suspects, Suspect{scope, describeUnseenModels(scope.Models)})
		}
	}
	return suspects
}

// HasRequests reports whether a gateway has recorded a request in a scope. isFinal is false if asking again can change
// the result, because a gateway has not answered. The caller must not hold the core's lock.
func (c *Service) HasRequests(ctx context.Context, scope correction.Scope) (hasRequests, isFinal bool) {
	block := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: scope, Reason: "look for requests"}
	v, err := c.PreviewAtGateways(ctx, &block)
	if err != nil {
		return false, false
	}
	return hasCallers(&v), hasCallers(&v) || hasAllAnswers(&v)
}
