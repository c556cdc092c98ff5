package effect

import (
	"slices"

	"andon/correction"
)

// CheckEffect is what a correction does to the checks in its scope. An agent sends a check to a hook before each
// prompt and tool call.
type CheckEffect struct {
	// Refuses is set if prompts and tool calls are refused. A precheck passes if a fallback would serve the request,
	// which its Channel.Constraints allow for. Other hooks cannot use a fallback.
	Refuses bool

	RefusesTools  bool // Calls to the disabled tools are refused.
	FiltersPrompt bool // A match in the prompt is refused or held, also if the filter would redact or reroute it.
	FiltersCalls  bool // A match in the name or the arguments of a tool call is refused or held.

	// Omits is the part of the correction that nothing enforces for these agents, as words that follow "cannot".
	// It is empty for a precheck, which leaves that part to the proxy.
	Omits string
}

// Acts reports whether the correction can do anything to a check.
func (e CheckEffect) Acts() bool {
	return e.Refuses || e.RefusesTools || e.FiltersPrompt || e.FiltersCalls
}

// FindCheckEffect returns what a correction does to checks on a hook's channel. It is the only source of that for
// gateways, probes, previews and gaps. It does not allocate.
func (c Channel) FindCheckEffect(cor *correction.Correction) CheckEffect {
	full := findFullCheckEffect(cor)
	if !c.Precheck {
		return full
	}
	action := cor.Action()
	isStopOrBlock := action == correction.ActionStop || action == correction.ActionBlock
	return CheckEffect{Refuses: full.Refuses && isStopOrBlock, RefusesTools: full.RefusesTools}
}

func findFullCheckEffect(cor *correction.Correction) CheckEffect {
	switch cor.Action() {
	case correction.ActionStop:
		// L0 refuses only new fine-tunes, which no check creates. A failover only moves requests, and forbids nothing.
		return CheckEffect{Refuses: cor.Level() != 0 && !cor.IsFailover()}
	case correction.ActionBlock, correction.ActionAllowOnly:
		return CheckEffect{Refuses: true}
	case correction.ActionProhibit:
		isInferred := cor.Params.Basis == "inferred"
		return CheckEffect{Refuses: !isInferred, FiltersPrompt: isInferred, FiltersCalls: isInferred}
	case correction.ActionDisable:
		return findDisableEffect(&cor.Params)
	case correction.ActionFilter:
		return findFilterEffect(cor.Params.Filter)
	case correction.ActionLimit:
		return CheckEffect{Omits: "count requests, tokens or spend"}
	case correction.ActionClamp:
		return CheckEffect{Omits: "clamp a request or a session"}
	case correction.ActionPin:
		return CheckEffect{Omits: "choose a model's version"}
	case correction.ActionInstruct:
		return CheckEffect{Omits: "change a system prompt"}
	}
	return CheckEffect{Omits: "apply this kind of correction"}
}

// calledFeatures are the features that an agent uses by calling a tool.
const calledFeatures = toolFeatures | correction.ImageOutput

func findDisableEffect(p *correction.Params) CheckEffect {
	e := CheckEffect{RefusesTools: len(p.DisablePrefixes) > 0}
	for _, name := range p.Disable {
		feature := correction.FeatureOf(name)
		if feature == 0 || feature&calledFeatures != 0 {
			e.RefusesTools = true
		} else {
			e.Omits = "disable a feature that is not a tool"
		}
	}
	return e
}

func findFilterEffect(f *correction.Filter) CheckEffect {
	e := CheckEffect{FiltersPrompt: f.Direction != "output"}
	if f.Direction == "input" {
		return e
	}
	e.FiltersCalls = f.Checks(correction.InToolCalls) || f.ReviewsSessions()
	if f.Checks(correction.InText) || f.Checks(correction.InReasoning) {
		e.Omits = "filter a response's text or reasoning"
	}
	return e
}

// keepCheckRules reduces a verdict to the rules that act on a check. A check counts toward no limit and no stage of a
// restoration, so those go too.
func (c Channel) keepCheckRules(v *correction.Verdict) {
	isSkipped := func(r *correction.Rule) bool { return c.Skips(r.Correction) }
	for _, rules := range [...]*[]*correction.Rule{&v.Refused, &v.Strips, &v.Guards, &v.Filters, &v.Acknowledge, &v.Shadow} {
		*rules = slices.DeleteFunc(*rules, isSkipped)
	}
	for _, rules := range [...]*[]*correction.Rule{&v.Limits, &v.Clamps, &v.Sessions, &v.Pins, &v.Instructions} {
		*rules = (*rules)[:0]
	}
	v.Returned = v.Returned[:0]
}
