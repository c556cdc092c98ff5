package verdict

import (
	"andon/correction"
	"andon/internal/lib/words"
)

// mostValues is how many values of a scope a proposed command names.
const mostValues = 8

// Reroute says what to do about a surface that is bypassed.
const Reroute = "point the public address at a gateway, or revoke the provider API key that is used there, and then test again"

// Next returns what to do about a verdict on a correction that belongs to an incident, or to none (""). For
// one that is ineffective it is the next stronger restriction: a block of the same callers, then a stop of
// the same models.
func Next(c *correction.Correction, state, incident string) words.Step {
	look := words.Probe.On(c.ID)
	switch {
	case state == Bypassed:
		return words.Step{Says: Reroute, Action: look}
	case state == TooWide && refusesFailedReviews(c):
		says := "detector " + c.Params.Filter.Detector + " failed, so the filter refuses every tool call. " +
			"Check the detector's url, model, key and timeout in each gateway's configuration"
		return words.Step{Says: says, Action: words.ShowCorrection.On(c.ID)}
	case state == TooWide:
		return words.Step{Says: "see which callers the correction restricts by mistake, and on which gateways", Action: look}
	case c.Mode == correction.Shadow:
		return words.Step{Says: "see on which gateways the correction fails to match", Action: look}
	case c.IsOfAgents() && (c.Level() >= 3 || len(c.Scope.Sessions) > mostValues):
		return words.Step{Says: "see which gateways still serve " + c.NameAgents(), Action: look}
	case c.Level() >= 3:
		return words.Step{Says: "no stronger correction exists, so find the gateways that still serve the model and take them out of service, or revoke the provider's API key", Action: look}
	}
	s := &c.Scope
	dimensions := correction.CallerDims &^ (correction.DimAttributes | correction.DimSessions)
	addCallers := func(action *words.Action) *words.Action {
		for d := range dimensions.Each() {
			action = action.Conditions(d.Flag(), *s.Values(d)...)
		}
		return action
	}
	block := addCallers(words.Block.New())
	hasFewCallers := len(block.Values) > 0 && len(block.Values) <= mostValues
	step := words.Step{Says: "stop the affected models", Action: words.Stop.New().Conditions("model", s.Models...)}
	switch {
	case c.IsOfAgents():
		step.Says = "stop " + c.NameAgents()
		step.Action = addCallers(words.Stop.New().Condition("session", s.Sessions...))
	case len(s.Models) > mostValues:
		return words.Step{Says: "stop the models that the correction names", Action: words.ShowRecord.On(c.ID)}
	case c.Kind != correction.Access && c.Kind != correction.Stop && hasFewCallers:
		step.Says = "block the affected callers"
		step.Action = block.Conditions("model", s.Models...)
	case c.Action() != correction.ActionAllowOnly && hasFewCallers:
		step.Says = "stop the models for the affected callers"
		step.Action = addCallers(step.Action)
	case len(s.Models) == 0:
		step.Says = "stop all models"
		step.Action = step.Action.Switch("all")
	}
	if c.Except != nil || c.Share > 0 && c.Share < 1 {
		step.Says += ", including callers that the correction exempts"
	}
	step.Action = step.Action.OptionalFlag("incident", incident).Flag("reason", c.ID+" is ineffective")
	return step
}

// refusesFailedReviews reports whether c is a session filter that refuses tool calls while its detector fails.
// Probes then find it too wide.
func refusesFailedReviews(c *correction.Correction) bool {
	filter := c.Params.Filter
	return filter.ReviewsSessions() && filter.OnError != "pass" && c.Mode != correction.Shadow
}
