// Package internalmodel keeps the names of unreleased models out of messages. A model is internal if the plan offers it
// only on internal surfaces.
package internalmodel

import (
	"regexp"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

// Unnamed stands for the name of an internal model.
const Unnamed = "an internal model"

// Hide replaces the names of internal models in a text, except those of the allowed models. p may be nil.
func Hide(p *plan.Plan, text string, allowed ...string) string {
	secret := slices.DeleteFunc(p.ListInternalNames(), func(name string) bool {
		return slices.ContainsFunc(allowed, p.FindOwner(name).Called)
	})
	if len(secret) == 0 {
		return text
	}
	names := slices.Concat(secret, p.ModelNames()) // A longer name of another model must stay whole.
	pattern := regexp.MustCompile(`(?i)\b(?:` + strings.Join(slicesx.Map(names, regexp.QuoteMeta), "|") + `)\b`)
	pattern.Longest()
	hidden := pattern.ReplaceAllStringFunc(text, func(found string) string {
		if slices.ContainsFunc(secret, func(name string) bool { return strings.EqualFold(name, found) }) {
			return Unnamed
		}
		return found
	})
	return removeDoubledNouns(hidden)
}

// removeDoubledNouns removes the noun that stood before a hidden name, as in the title "Model NAME stopped".
func removeDoubledNouns(text string) string {
	return strings.NewReplacer(
		"Model "+Unnamed, words.Capital(Unnamed),
		"Models "+Unnamed, words.Capital(Unnamed),
		"The model "+Unnamed, words.Capital(Unnamed),
		"the model "+Unnamed, Unnamed,
	).Replace(text)
}
