package overview

import (
	"regexp"

	"andon/api"
	"andon/internal/domain/monitoring/problem"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// maxUnlisted is how many unlisted models get an item, because callers can invent any number of names.
const maxUnlisted = 3

// plainName matches the names that mean nothing else in a sentence or in YAML.
var plainName = regexp.MustCompile(`^[A-Za-z][\w./-]*(?:[:@][\w.-]+)*$`)

// listUnlisted returns an item for each of the most requested models that are not in the configuration.
func (m *maker) listUnlisted() (out []api.WaitingItem) {
	if m.out.Recent == nil {
		return nil
	}
	all := m.out.Recent.Unlisted
	for _, model := range all[:min(len(all), maxUnlisted)] {
		callers := "Callers"
		if len(model.Orgs) > 0 {
			callers = words.And(slicesx.Map(model.Orgs, quoteUnlessPlain))
		}
		times := "once"
		if model.Requests > 1 {
			times = words.Plural(model.Requests, "time")
		}
		item := api.WaitingItem{Kind: problem.Unlisted.Name, Yours: m.may(ops.RemovePoint.Spec)} // Administrators manage gateways.
		item.Says = callers + " asked " + times + " for " + quoteUnlessPlain(model.Name) + ", which is not in the configuration"
		if others := len(all) - maxUnlisted; others > 0 && len(out) == maxUnlisted-1 {
			item.Says += ". Callers asked for " + words.Plural(int64(others), "other unlisted name") + " too"
		}
		if plainName.MatchString(model.Name) { // Nobody should be told to paste other text of a caller.
			setEffect(&item, item.Says, ". ", "To serve it, add to gateway.models: - {name: "+model.Name+", upstream: UPSTREAM}")
		}
		out = append(out, item)
	}
	return out
}

// quoteUnlessPlain keeps a caller's text from reading like Andon's own.
func quoteUnlessPlain(name string) string {
	if plainName.MatchString(name) {
		return name
	}
	return words.QuoteInput(name)
}
