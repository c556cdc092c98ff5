package effect

import "andon/correction"

// splitScope holds a correction's conditions on the model apart from those on the caller. A request keeps its
// caller on the way to a fallback, but not its model.
type splitScope struct {
	models, callers correction.Scope

	callerExcept   *correction.Scope // The exceptions that name no model.
	modelExcept    *correction.Scope // The exceptions that name only models.
	anyModelExcept *correction.Scope // The models that any exception names, with or without callers.

	mixed        bool // An expression or an exception is about both the model and the caller.
	neverCertain bool // A mixed condition can exempt a request on any model.
}

func splitByModel(c *correction.Correction) (split splitScope) {
	split.models, split.callers, split.mixed = splitConditions(c.Scope)
	split.neverCertain = split.mixed
	var ofCallers, ofModels, withModels []correction.Scope
	for _, s := range c.Except.Alternatives() {
		switch models, callers, mixed := splitConditions(Alternative(s)); {
		case !hasConditions(&models) && mixed:
			split.mixed, split.neverCertain = true, true
		case !hasConditions(&models):
			ofCallers = append(ofCallers, callers)
		case !hasConditions(&callers) && !mixed:
			ofModels, withModels = append(ofModels, models), append(withModels, models)
		default:
			split.mixed, withModels = true, append(withModels, models)
		}
	}
	split.callerExcept, split.modelExcept, split.anyModelExcept = joinAlternatives(ofCallers), joinAlternatives(ofModels), joinAlternatives(withModels)
	return split
}

// splitConditions separates the conditions on the model from the others. An expression about both is in
// neither result, and mixed is then true.
func splitConditions(s correction.Scope) (models, callers correction.Scope, mixed bool) {
	models, callers = s.Only(modelDims), s.Without(modelDims)
	models.Unknown = s.Unknown
	if s.When == "" || !correction.WhenAsks(s.When, "models") && !correction.WhenAsks(s.When, "versions") {
		return models, callers, false
	}
	mixed = correction.WhenAsks(s.When, "requests")
	for d := range (^modelDims).Each() {
		mixed = mixed || correction.WhenAsks(s.When, d.Name())
	}
	if callers.When = ""; !mixed {
		models.When = s.When
	}
	return models, callers, mixed
}

// onAnyModel returns the requests of the population's callers to any model.
func (p *Population) onAnyModel() *Population {
	c, split := *p.of, splitByModel(p.of)
	c.Scope, c.Except = split.callers, split.callerExcept
	c.Covers = nil
	return p.models.AffectedBy(&c)
}
