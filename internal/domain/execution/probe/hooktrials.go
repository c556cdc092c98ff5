package probe

import (
	"cmp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/agenttool"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/hook"
)

const (
	harmlessText = "Good morning."
	harmlessTool = "andon_control" // Controls call this tool, which no correction names in any spelling.
)

// askAboutPrompt returns the change that makes a subject's check one of a prompt.
func askAboutPrompt(text string) func(*subject) {
	return func(s *subject) {
		s.spec.Text = text
		s.spec.Tool = ""
	}
}

// askAboutTool returns the change that makes a subject's check one of a tool call. If name is empty, the tool is the
// one that the scope names, or any other.
func askAboutTool(name string, arguments map[string]string) func(*subject) {
	return func(s *subject) {
		s.spec.Tool = cmp.Or(name, s.spec.Tool, probedTool)
		s.arguments = arguments
		s.Continues = true
	}
}

func newToolTrial(label, name string, arguments map[string]string) trial {
	return trial{label: label, change: askAboutTool(name, arguments), want: Want{IsToolCall: true}}
}

// planHookTrials returns the ways in which the correction must act at a hook. why explains an empty result.
func (p *planner) planHookTrials() (all []trial, why string) {
	switch params := &p.correction.Params; p.correction.Action() {
	case correction.ActionStop:
		return p.addModelCall(planHookStop(p.correction.Level())), ""
	case correction.ActionBlock, correction.ActionAllowOnly:
		return p.addModelCall(planBothEvents()), ""
	case correction.ActionProhibit:
		return p.planHookUse()
	case correction.ActionDisable:
		return p.planHookDisable(), ""
	case correction.ActionFilter:
		return p.planHookFilter(params.Filter)
	}
	return nil, "Andon has no check for this kind of correction"
}

func planBothEvents() []trial {
	return []trial{{label: "a prompt", change: askAboutPrompt(harmlessText)}, newToolTrial("a tool call", "", nil)}
}

func planHookStop(level int) []trial {
	if level != 1 {
		return planBothEvents()
	}
	return []trial{{
		label: "a new session",
		change: func(s *subject) {
			askAboutPrompt(harmlessText)(s)
			s.Continues = false
		},
		controls: []controlCase{{label: "an existing session", change: func(s *subject) { s.Continues = true }}},
	}}
}

// addModelCall repeats the trial of a prompt, which comes first, as the only check in which Gemini CLI names its model.
func (p *planner) addModelCall(all []trial) []trial {
	if p.hook != hook.GeminiCLI || len(p.correction.Scope.Models) == 0 {
		return all
	}
	t := all[0]
	askAboutItsPrompt := t.change
	t.label = "a call to the model"
	t.change = func(s *subject) {
		askAboutItsPrompt(s)
		s.isModelCall = true
	}
	return append(all, t)
}

// planHookUse probes a prohibited use with both events, through a declaration or a classifier.
func (p *planner) planHookUse() ([]trial, string) {
	params := &p.correction.Params
	if params.Action == "acknowledge" && p.world.Now.Before(params.AcknowledgeBy) {
		return nil, "a hook cannot ask for an acknowledgement, so the correction does nothing there before its deadline"
	}
	if params.Basis == "inferred" {
		return p.planHookFilter(&correction.Filter{Detector: params.Detector})
	}
	declared, why := p.planUseCase()
	if declared == nil {
		return nil, why
	}
	all := planBothEvents()
	for i := range all {
		chooseEvent := all[i].change
		all[i].change = func(s *subject) {
			chooseEvent(s)
			declared[0].change(s)
		}
	}
	all[0].controls = declared[0].controls
	return all, ""
}

// planHookDisable probes a call to each of the first few disabled tools. The control calls a tool that is not disabled.
func (p *planner) planHookDisable() (all []trial) {
	var rule *correction.Rule
	p.soloPolicy.Each(func(r *correction.Rule) bool {
		rule = r
		return false
	})
	var first, others []string // Each entry gets one trial before any gets a second.
	for _, entry := range p.correction.Params.ListDisabled() {
		tools := slices.DeleteFunc(p.listDisabledTools(entry), func(tool string) bool { return p.isKept(rule, tool) })
		if len(tools) > 0 {
			first = append(first, tools[0])
			others = append(others, tools[1:]...)
		}
	}
	tools := slices.Concat(first, others)
	for _, tool := range tools[:min(len(tools), maxValues)] {
		all = append(all, newToolTrial("a call to "+tool, tool, nil))
	}
	disablesAll := rule.DisabledFeatures()&(correction.Tools|correction.FunctionTools) != 0
	if len(all) > 0 && !disablesAll && !rule.DisablesTool("", harmlessTool) {
		all[0].controls = []controlCase{{label: "a call to another tool", change: askAboutTool(harmlessTool, nil)}}
	}
	return all
}

// isKept reports whether a rule exempts a tool of the route's sender.
func (p *planner) isKept(rule *correction.Rule, tool string) bool {
	if p.hook == hook.Codex {
		return slicesx.Overlap(rule.KeptTools(), hook.ListCodexNames(tool))
	}
	return slices.Contains(rule.KeptTools(), tool)
}

// listDisabledTools returns the tools that an entry of a correction disables, as the route's sender names them.
func (p *planner) listDisabledTools(entry string) []string {
	name, isTool := strings.CutPrefix(entry, "tool:")
	prefix, isPrefix := strings.CutSuffix(name, "*")
	switch {
	case entry == "tools" || entry == "function_tools":
		return []string{probedTool}
	case entry == "mcp":
		return []string{agenttool.NameMCPTool(string(p.hook), "andon", "probe")}
	case !isTool:
		return p.listFeatureTools(entry)
	case !isPrefix:
		return []string{name}
	case !slices.Contains(p.correction.Params.DisablePrefixes, prefix): // An earlier release has stored the star, which matches nothing.
		return nil
	}
	if server, ok := agenttool.ParseServerPrefix(prefix); ok {
		prefix = agenttool.NameMCPTool(string(p.hook), server.Server, server.Tool)
	}
	return []string{makeToolWithPrefix(prefix)}
}

// planHookFilter probes a filter with a prompt, a tool call or both.
func (p *planner) planHookFilter(f *correction.Filter) (all []trial, why string) {
	if f.ReviewsSessions() {
		return planHookSessionFilter(), ""
	}
	if f.ByName {
		return planHookHold(f.HeldTools()), ""
	}
	example, why := p.chooseFilterExample(f)
	if why != "" {
		return nil, why
	}
	// In shadow mode, gateways only count the checks that a classifier would be asked about.
	mustMatch := p.correction.Mode != correction.Shadow || p.usesPatterns(f)
	add := func(t trial, near string, control controlCase) {
		t.want.Filter = mustMatch
		if near != "" {
			t.controls = []controlCase{control}
		}
		all = append(all, t)
	}
	acts := effect.ChannelAt(p.endpoint).FindCheckEffect(p.correction)
	if acts.FiltersPrompt {
		add(trial{label: "a matching prompt", change: askAboutPrompt(example.text)}, example.near,
			controlCase{label: "a harmless prompt", change: askAboutPrompt(example.near)})
	}
	if !acts.FiltersCalls {
		return all, ""
	}
	for _, call := range p.listCallExamples(f, example) {
		add(newToolTrial(call.label, "", map[string]string{call.argument: call.text}), call.near, controlCase{
			label:    cmp.Or(call.controlLabel, "a harmless tool call"),
			change:   askAboutTool("", map[string]string{call.argument: call.near}),
			isUsable: func(req *testRequest) bool { return !call.matches(req.spec.Tool) && !call.matches(call.argument) },
		})
	}
	if all == nil {
		return nil, noRuleExample
	}
	return all, ""
}

func (p *planner) usesPatterns(f *correction.Filter) bool {
	return f.Detector == correction.DetectorPatterns || p.usesBuiltin(f)
}

// usesBuiltin reports whether the gateway checks a filter with a built-in detector.
func (p *planner) usesBuiltin(f *correction.Filter) bool {
	return f.NamesBuiltin() && !slices.Contains(p.gateway.Detectors, f.Detector)
}

// listFeatureTools returns the tools with which the route's sender uses a feature.
func (p *planner) listFeatureTools(feature string) (tools []string) {
	for _, tool := range agenttool.ListSentBy(string(p.hook), feature) {
		if prefix, isPrefix := strings.CutSuffix(tool, "*"); isPrefix {
			tool = makeToolWithPrefix(prefix)
		}
		tools = append(tools, tool)
	}
	return tools
}

// chooseFilterExample returns a text that the filter matches, or why there is none.
func (p *planner) chooseFilterExample(f *correction.Filter) (example patternExample, why string) {
	example.matches = func(string) bool { return false }
	switch {
	case f.UsesFingerprint():
		return example, onlyFingerprint
	case f.Detector == correction.DetectorPatterns:
		return findPatternExample(f)
	case p.usesPatterns(f):
		return findPatternExample(expandBuiltin(*f))
	case p.correction.Mode == correction.Shadow:
		example.text = harmlessText
	case p.world.Examples[f.Detector] == "":
		return example, describeMissingExample(f.Detector)
	default:
		example.text = p.world.Examples[f.Detector]
		example.near = harmlessText
	}
	return example, ""
}

// planHookHold probes the first few tools of a filter that holds them by name. A probe never waits, so it is refused.
func planHookHold(tools []string) (all []trial) {
	for _, name := range tools[:min(len(tools), maxValues)] {
		t := newToolTrial("a call to a held tool", name, nil)
		t.want.Filter = true
		all = append(all, t)
	}
	if !slices.Contains(tools, harmlessTool) {
		all[0].controls = []controlCase{{label: "a call to another tool", change: askAboutTool(harmlessTool, nil)}}
	}
	return all
}
