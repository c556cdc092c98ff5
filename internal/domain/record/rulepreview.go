package record

import (
	"slices"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/order"
)

// rulePlan prepares the preview of a filter with built-in rules. A row has the names of the rules that its tool
// calls matched, so the preview needs no arguments.
type rulePlan struct {
	sets           []string
	hasOwnPatterns bool // They may match any tool call.
	checksTexts    bool // Patterns may match any prompt or response.
}

// planRules returns nil unless the rows can show what a correction's built-in rules match.
func planRules(params *correction.Params) *rulePlan {
	f := params.Filter
	sets, regexps := ready.Split(params)
	if sets == nil || ready.ListOwnArguments(f) != nil { // Rows have the result for the default arguments.
		return nil
	}
	return &rulePlan{sets: sets, hasOwnPatterns: len(f.Patterns)+len(regexps) > 0, checksTexts: !f.ChecksOnlyToolCalls()}
}

// judgeTools returns the effect of built-in rules on a request that is undecided so far, and counts its tool calls.
func (w *worker) judgeTools(s *segment, x *row, p *profile) impact {
	plan := w.p.rules
	tools := s.readTools(x)
	// A guardrail records a request before it sees the response.
	isUnseen := p.hook == "" && w.p.channelOf(p).NoInspect && p.req.Features&correction.Tools != 0
	lacksCalls := isUnseen || tools.Incomplete || int(x.calls) > len(tools.Calls)
	var found order.RulePreview
	for _, tool := range tools.Calls {
		rules, isKnown := plan.listRules(tool)
		if !isKnown {
			lacksCalls = true
			continue
		}
		found.Checked++
		found.Matched += int64(flag(rules != nil))
		for _, name := range rules {
			count := order.RuleCount{Rule: name, Calls: 1, Last: time.Unix(0, x.at).UTC()}
			if x.call != 0 {
				count.Request = s.id(x)
			}
			found.Rules = append(found.Rules, count)
		}
	}
	if found.Matched > 0 && !w.p.knowsScope(p, x) {
		w.rules.Unchecked++
		return undecided
	}
	found.Unchecked = int64(flag(lacksCalls))
	w.addRules(&found)
	switch {
	case found.Matched > 0:
		return refused
	case lacksCalls, plan.checksTexts, plan.hasOwnPatterns && len(tools.Calls) > 0:
		return undecided
	}
	return reached
}

// addRules skips the sorting for the many requests without a match.
func (w *worker) addRules(found *order.RulePreview) {
	if found.Matched > 0 {
		w.rules.Merge(found)
		return
	}
	w.rules.Checked += found.Checked
	w.rules.Unchecked += found.Unchecked
}

// listRules returns the rules of the filter's sets that a call has matched. isKnown is false if the record cannot tell.
func (plan *rulePlan) listRules(tool order.CalledTool) (rules []string, isKnown bool) {
	for _, name := range tool.Rules {
		if rule := ready.FindRule(name); rule != nil && slices.Contains(plan.sets, rule.Set) {
			rules = append(rules, name)
		}
	}
	// Another release has recorded the call if it matched one of the sets, but none of today's rules.
	isOfOtherRelease := slices.ContainsFunc(tool.Matched, func(set string) bool { return slices.Contains(plan.sets, set) })
	return rules, rules != nil || !tool.Unchecked && !isOfOtherRelease
}

// knowsScope reports whether a row has all that it takes to tell whether the correction applies to it.
func (p *plan) knowsScope(of *profile, x *row) bool {
	lacksUsers := x.flags&flagCut != 0 && p.cutUsers
	lacksNames := of.cut && p.names
	return p.possible == nil && !lacksUsers && !lacksNames
}
