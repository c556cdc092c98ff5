package probe

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/probe/call"
	"andon/order"
)

// Bounds of the requests that are made to exceed a clamp.
const (
	mostTokens   = 250_000
	mostMessages = 5000
)

// trial is one way in which a correction must act.
type trial struct {
	says   string
	change func(*subject)          // makes the call that is restricted; nil: any call is
	want   Want                    // what must come back for a caller in scope
	expect func(*made, *Want) bool // completes want for a call; false: the call proves nothing
	calls  func(*made) []call.Call // nil: the call is sent once
	spared []spared
}

func (t *trial) callsOf(m *made) []call.Call {
	if t.calls == nil {
		return []call.Call{m.call}
	}
	return t.calls(m)
}

// spared is a call of a caller in scope that the correction must leave alone.
type spared struct {
	says    string
	change  func(*subject)   // of the restricted call
	fits    func(*made) bool // nil: it always does
	calls   func(restricted, m *made) []call.Call
	arrives string // text that the answer must have
}

// trials returns how the correction must act. why says what is missing if there is no trial.
func (p *planner) trials() (all []trial, why string) {
	switch params := &p.c.Params; p.c.Action() {
	case correction.ActionStop:
		return []trial{stop(p.c.Level())}, ""
	case correction.ActionBlock, correction.ActionAllowOnly:
		return []trial{{}}, "" // any call is refused
	case correction.ActionLimit:
		return []trial{p.rate()}, ""
	case correction.ActionProhibit:
		if params.Basis == "inferred" {
			return p.classifier(params.Detector, "input")
		}
		return p.use()
	case correction.ActionDisable:
		return p.disable(), ""
	case correction.ActionClamp:
		return p.clamp(), "Andon cannot build a test request that exceeds the correction's limits"
	case correction.ActionInstruct:
		return []trial{planInstruction(params.Instruct)}, ""
	case correction.ActionPin:
		return []trial{p.pin()}, ""
	case correction.ActionFilter:
		if params.Filter.UsesFingerprint() {
			return nil, "Andon stores only the fingerprint of the prompt, so it has no text to send"
		}
		if slices.Contains(p.c.Needs, correction.NeedsBuiltin) {
			return p.planBuiltin(*params.Filter)
		}
		if params.Filter.Detector != correction.DetectorPatterns {
			return p.classifier(params.Filter.Detector, params.Filter.Direction)
		}
		return p.patterns(params.Filter)
	}
	return nil, "Andon has no test request for this kind of correction"
}

func stop(level int) trial {
	goesOn := func(s *subject) { s.Continues, s.spec.Messages = true, max(s.spec.Messages, 3) }
	switch level {
	case 0:
		return trial{says: "a fine-tuning job", change: func(s *subject) { s.spec.Feature = correction.FineTuneCreate },
			spared: []spared{{says: "a chat request", change: func(s *subject) { s.spec.Feature = 0 }}}}
	case 1:
		return trial{says: "a new session", change: func(s *subject) { s.Continues = false }, spared: []spared{{says: "an existing session", change: goesOn}}}
	case 2:
		return trial{says: "an existing session", change: goesOn}
	}
	return trial{}
}

// lacksPrice reports whether a correction refuses every probe, because it cannot price the model's tokens.
func lacksPrice(c *correction.Correction, price *order.Price) bool {
	_, priced := price.Charge(order.Consumption{})
	return c.IsSpendLimit() && !priced
}

// rate sends two calls to a bucket that is filled to one below the limit.
func (p *planner) rate() trial {
	params := &p.c.Params
	t := trial{says: "over the limit", want: Want{Within: params.Window / 2}}
	switch params.Metric {
	case "concurrent":
		t.change = func(s *subject) { s.spec.Stream, s.spec.Text = true, "sim: tokens=2 stall=1" }
	case "tool_calls":
		t.change = func(s *subject) {
			s.spec.Tool = cmp.Or(s.spec.Tool, "look_up")
			s.spec.Text = callsTool(s.spec.Tool)
		}
	}
	pair := func(a, b call.Call) []call.Call {
		a.Run, a.Used = "one", map[string]int64{cmp.Or(p.c.Counter, p.c.ID): params.Maximum() - 1}
		b.Run, b.Used = a.Run, a.Used
		a.KeepOpen, b.KeepOpen = params.Metric == "concurrent", params.Metric == "concurrent"
		return []call.Call{a, b}
	}
	t.calls = func(m *made) []call.Call {
		if p.c.IsSpendLimit() || strings.HasPrefix(params.Metric, "distinct_") || params.Metric == "tool_calls" && p.hidden(&m.q) > 0 {
			// The same caller might not count twice, so the bucket is full from the start.
			full := m.call
			full.Used = map[string]int64{cmp.Or(p.c.Counter, p.c.ID): params.Maximum()}
			return []call.Call{full}
		}
		return pair(m.call, m.call)
	}
	other := map[string]func(*subject){"org": func(s *subject) { s.Org += "-2" }, "user": func(s *subject) { s.User += "-2" },
		"key": func(s *subject) { s.Key += "-2" }, "ip": func(s *subject) { s.IP = "198.51.100.1" }}[params.Per]
	if other != nil && (p.g.Knows.Identity != "open" || params.Per == "ip" || params.Per == "user") {
		t.spared = []spared{{says: "another " + params.Per + "'s limit", change: other, fits: func(m *made) bool { return p.isRestricted(&m.q) && !lacksPrice(p.c, m.of.Price) },
			calls: func(restricted, m *made) []call.Call { return pair(restricted.call, m.call) }}}
	}
	return t
}

func (p *planner) use() ([]trial, string) {
	params := &p.c.Params
	asks := params.Action == "acknowledge"
	if asks && p.c.Mode == correction.Shadow && p.w.Now.Before(params.AcknowledgeBy) {
		return nil, "the correction is in shadow mode and does nothing before its acknowledgement deadline"
	}
	parent, sister := params.UseCase[:strings.LastIndexByte(params.UseCase, '/')+1], madeUp
	for _, n := range correction.Taxonomy() {
		if strings.HasPrefix(n.ID, parent) && !correction.CoversUse(params.UseCase, n.ID) && !correction.CoversUse(n.ID, params.UseCase) {
			sister = n.ID
			break
		}
	}
	return []trial{{says: "the restricted use case", change: func(s *subject) { s.declares = params.UseCase }, want: Want{Asked: asks},
		spared: []spared{{says: "a related use case", change: func(s *subject) { s.declares = sister }, fits: func(m *made) bool {
			return !slices.ContainsFunc(m.q.UseCases, func(u string) bool { return correction.CoversUse(params.UseCase, u) })
		}}}}}, ""
}

// uses makes the subject's call use a feature.
func (s *subject) uses(f correction.Features) {
	switch {
	case f == correction.Streaming:
		s.spec.Stream = true
	case f != correction.FineTuneServe:
		s.spec.Feature = f
	case s.derivative == "":
		s.target = newFineTune(s.of, "ft:"+s.model+":"+madeUp+"::0")
	}
}

func callsTool(name string) string {
	return `sim: tool="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name) + `"`
}

func (p *planner) disable() (all []trial) {
	var rule *correction.Rule
	p.alone.Each(func(r *correction.Rule) bool { rule = r; return false })
	without := spared{says: "without the feature", change: func(s *subject) {
		s.spec.Feature, s.spec.Tool, s.spec.Stream = 0, "", false
		if s.tuned && s.of.Base == "" {
			s.target = newTarget(p.g.Models, s.of, s.of.Name, s.of.Current)
		}
	}, fits: func(m *made) bool { return m.q.Features&rule.DisabledFeatures() == 0 }}
	for _, name := range p.c.Params.Disable[:min(len(p.c.Params.Disable), mostValues)] {
		f := correction.FeatureOf(name)
		t := trial{says: "with " + name, change: func(s *subject) { s.uses(f) }, want: Want{Without: f}}
		if f == 0 { // a tool, or a group of tools
			tool, named := strings.CutPrefix(name, "tool:")
			if !named {
				tool = "bash"
			}
			t.change, t.want = func(s *subject) { s.spec.Tool = tool }, Want{WithoutTool: tool}
		}
		t.expect = func(m *made, _ *Want) bool {
			return !slices.ContainsFunc(m.q.Tools, func(tool string) bool { return slices.Contains(rule.KeptTools(), tool) })
		}
		all = append(all, t)
	}
	all[0].spared = []spared{without}
	tool := first(rule.DisabledTools())
	if tool == "" && rule.DisabledFeatures()&(correction.Tools|correction.FunctionTools) != 0 {
		tool = "look_up"
	}
	if tool != "" && p.c.Mode != correction.Shadow && rule.KeptTools() == nil && len(p.c.Scope.Tools) == 0 {
		all = append(all, trial{says: "an unrequested tool call", want: Want{Withheld: tool},
			change: func(s *subject) { s.spec.Stream, s.spec.Text = true, callsTool(tool) }})
	}
	return all
}

// pad makes the subject's prompt longer than this number of tokens.
func (s *subject) pad(tokens float64) {
	s.spec.Text = strings.Repeat("and ", int(tokens)+1) + "\n" + plainText
}

func (p *planner) clamp() (all []trial) {
	clamps := p.c.Params.Clamp
	for _, name := range slices.Sorted(maps.Keys(clamps)) {
		n := clamps[name]
		t := trial{says: "more " + strings.ReplaceAll(name, "_", " ") + " than " + strconv.FormatFloat(n, 'f', -1, 64), want: Want{Clamp: name, Bound: n}}
		switch {
		case name == "output_tokens":
			t.change = func(s *subject) { s.spec.MaxTokens = int64(n) + 1 }
		case name == "choices":
			t.change = func(s *subject) { s.spec.Choices = int64(n) + 1 }
		case name == "reasoning_tokens":
			t.change = func(s *subject) { s.spec.Reasoning = int64(n) + 2048 }
		case name == "temperature" && n < 2:
			t.change = func(s *subject) { s.spec.Temperature = math.Min(n+0.5, 2) }
		case name == "messages" && n < mostMessages:
			t.change, t.want = func(s *subject) { s.spec.Messages = int64(n) + 1 }, Want{}
		case name == "context_tokens" && n <= mostTokens:
			t.change, t.want = func(s *subject) { s.pad(n) }, Want{}
		case strings.HasPrefix(name, "session_"):
			t.want, t.calls = Want{}, func(m *made) []call.Call {
				spent := m.call
				spent.Session = map[string]float64{name: n}
				return []call.Call{spent}
			}
		default:
			continue
		}
		all = append(all, t)
	}
	if len(all) == 0 {
		return nil
	}
	sessions := 0
	for name := range clamps {
		if strings.HasPrefix(name, "session_") {
			sessions++
		}
	}
	all[0].spared = []spared{{says: "within the limit", change: func(s *subject) {
		s.spec.Text, s.spec.MaxTokens, s.spec.Choices, s.spec.Reasoning, s.spec.Messages = plainText, max(1, int64(clamps["output_tokens"])), 0, 0, 0
		s.spec.Temperature = clamps["temperature"]
		_, s.spec.NoReasoning = clamps["reasoning_tokens"]
	}, fits: func(m *made) bool {
		_, spend := clamps["session_spend"]
		_, reasons := clamps["reasoning_tokens"] // some models reason unless they are told not to
		counted := p.c.Mode == correction.Shadow && sessions > 0 && sessions < len(clamps)
		return len(p.c.Exceeded(&m.q, true)) == 0 && !counted && !(spend && slices.Contains(p.g.Unpriced, m.of.Name)) && !(reasons && !strings.Contains(m.call.Body, m.name))
	}}}
	return all
}

func (p *planner) pin() trial {
	pin := p.c.Params.Pin
	return trial{expect: func(m *made, w *Want) bool {
		if w.Version = pin; slices.Contains(m.of.OwnUpstream, pin) { // Its server may know it by any name.
			return !w.Shadow || m.version != pin
		}
		for _, name := range slices.Sorted(maps.Keys(m.of.Versions)) {
			if m.of.Versions[name] != pin {
				w.NotAs = append(w.NotAs, name)
			}
		}
		if m.of.Current != pin {
			w.NotAs = append(w.NotAs, m.of.Name)
		}
		return !w.Shadow || m.version != pin // else there is nothing to find
	}}
}

// planInstruction checks the added text or the first replacement. The brackets make a deletion visible.
func planInstruction(in *correction.Instruction) trial {
	if in.Add != "" {
		return trial{want: Want{Sent: in.Add}}
	}
	r := in.Replace[0]
	return trial{says: "with the text to replace", want: Want{Sent: "⟦" + r.New + "⟧"},
		change: func(s *subject) { s.spec.Feature, s.spec.System = correction.SystemPrompt, "⟦"+r.Old+"⟧" }}
}
