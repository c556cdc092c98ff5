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

// These constants limit the size of the requests that are built to exceed a clamp.
const (
	maxTokens   = 250_000
	maxMessages = 5000
)

// trial is one way in which a correction must act.
type trial struct {
	label        string
	change       func(*subject)                 // change makes a request restricted. It is nil if every request is.
	want         Want                           // want is the expected result for a caller in scope.
	completeWant func(*testRequest, *Want) bool // completeWant returns false if the request would prove nothing.
	calls        func(*testRequest) []call.Call // If it is nil, the request is sent once.
	controls     []controlCase
}

func (t *trial) buildCalls(req *testRequest) []call.Call {
	if t.calls == nil {
		return []call.Call{req.call}
	}
	return t.calls(req)
}

// controlCase is a request from a caller in scope that the correction must not affect.
type controlCase struct {
	label    string
	change   func(*subject)          // change turns the restricted request into the control case.
	isUsable func(*testRequest) bool // If it is nil, the request is always usable.
	calls    func(restricted, req *testRequest) []call.Call
	wantText string // The response must contain this text.
}

// planTrials returns the ways in which the correction must act. why explains an empty result.
func (p *planner) planTrials() (all []trial, why string) {
	switch params := &p.correction.Params; p.correction.Action() {
	case correction.ActionStop:
		return []trial{planStop(p.correction.Level())}, ""
	case correction.ActionBlock, correction.ActionAllowOnly:
		return []trial{{}}, "" // Every request is refused.
	case correction.ActionLimit:
		return []trial{p.planRateLimit()}, ""
	case correction.ActionProhibit:
		if params.Basis == "inferred" {
			return p.planClassifier(params.Detector, "input")
		}
		return p.planUseCase()
	case correction.ActionDisable:
		return p.planDisable(), ""
	case correction.ActionClamp:
		return p.planClamp(), "Andon cannot build a test request that exceeds the correction's limits"
	case correction.ActionInstruct:
		return []trial{planInstruction(params.Instruct)}, ""
	case correction.ActionPin:
		return []trial{p.planPin()}, ""
	case correction.ActionFilter:
		if params.Filter.UsesFingerprint() {
			return nil, onlyFingerprint
		}
		if params.Filter.ReviewsSessions() {
			return planSessionFilter(), ""
		}
		if params.Filter.ByName {
			return planToolHold(params.Filter.HeldTools()), ""
		}
		if p.usesBuiltin(params.Filter) {
			return p.planBuiltin(*params.Filter)
		}
		if params.Filter.Detector != correction.DetectorPatterns {
			return p.planClassifier(params.Filter.Detector, params.Filter.Direction)
		}
		return p.planPatterns(params.Filter)
	}
	return nil, "Andon has no test request for this kind of correction"
}

func planStop(level int) trial {
	continueSession := func(s *subject) {
		s.Continues = true
		s.spec.Messages = max(s.spec.Messages, 3)
	}
	switch level {
	case 0:
		return trial{
			label:    "a fine-tuning job",
			change:   func(s *subject) { s.spec.Feature = correction.FineTuneCreate },
			controls: []controlCase{{label: "a chat request", change: func(s *subject) { s.spec.Feature = 0 }}},
		}
	case 1:
		return trial{
			label:    "a new session",
			change:   func(s *subject) { s.Continues = false },
			controls: []controlCase{{label: "an existing session", change: continueSession}},
		}
	case 2:
		return trial{label: "an existing session", change: continueSession}
	}
	return trial{}
}

// lacksPrice reports whether a correction refuses every probe, because it cannot price the model's tokens.
func lacksPrice(c *correction.Correction, price *order.Price) bool {
	_, priced := price.Charge(order.Consumption{})
	return c.IsSpendLimit() && !priced
}

// planRateLimit returns a trial that sends two requests to a bucket that is filled to one below the limit.
func (p *planner) planRateLimit() trial {
	params := &p.correction.Params
	t := trial{label: "over the limit", want: Want{Within: correction.Duration(params.Window / 2)}}
	switch params.Metric {
	case "concurrent":
		t.change = func(s *subject) {
			s.spec.Stream = true
			s.spec.Text = "sim: tokens=2 stall=1"
		}
	case "tool_calls":
		t.change = func(s *subject) {
			s.spec.Tool = cmp.Or(s.spec.Tool, "look_up")
			s.spec.Text = makeToolCallPrompt(s.spec.Tool)
		}
	}
	pair := func(a, b call.Call) []call.Call {
		a.Run = "one"
		a.Used = map[string]int64{cmp.Or(p.correction.Counter, p.correction.ID): params.Maximum() - 1}
		b.Run = a.Run
		b.Used = a.Used
		a.KeepOpen = params.Metric == "concurrent"
		b.KeepOpen = params.Metric == "concurrent"
		return []call.Call{a, b}
	}
	t.calls = func(req *testRequest) []call.Call {
		if p.correction.IsSpendLimit() || strings.HasPrefix(params.Metric, "distinct_") ||
			params.Metric == "tool_calls" && p.measureMasking(&req.parsed) > 0 {
			// The same caller might not count twice, so the bucket is full from the start.
			full := req.call
			full.Used = map[string]int64{cmp.Or(p.correction.Counter, p.correction.ID): params.Maximum()}
			return []call.Call{full}
		}
		return pair(req.call, req.call)
	}
	changeCaller := map[string]func(*subject){
		"org":  func(s *subject) { s.Org += "-2" },
		"user": func(s *subject) { s.User += "-2" },
		"key":  func(s *subject) { s.Key += "-2" },
		"ip":   func(s *subject) { s.IP = "198.51.100.1" },
	}[params.Per]
	if changeCaller != nil && (p.gateway.Knows.Identity != "open" || params.Per == "ip" || params.Per == "user") {
		t.controls = []controlCase{{
			label:  "another " + params.Per + "'s limit",
			change: changeCaller,
			isUsable: func(req *testRequest) bool {
				return p.isRestricted(&req.parsed) && !lacksPrice(p.correction, req.entry.Price)
			},
			calls: func(restricted, req *testRequest) []call.Call { return pair(restricted.call, req.call) },
		}}
	}
	return t
}

// planUseCase probes a prohibited use case, with a related use case as the control.
func (p *planner) planUseCase() ([]trial, string) {
	params := &p.correction.Params
	asks := params.Action == "acknowledge"
	if asks && p.correction.Mode == correction.Shadow && p.world.Now.Before(params.AcknowledgeBy) {
		return nil, "the correction is in shadow mode and does nothing before its acknowledgement deadline"
	}
	parent := params.UseCase[:strings.LastIndexByte(params.UseCase, '/')+1]
	sibling := placeholder
	for _, n := range correction.Taxonomy() {
		if strings.HasPrefix(n.ID, parent) && !correction.CoversUse(params.UseCase, n.ID) &&
			!correction.CoversUse(n.ID, params.UseCase) {
			sibling = n.ID
			break
		}
	}
	return []trial{{
		label:  "the restricted use case",
		change: func(s *subject) { s.declaredUse = params.UseCase },
		want:   Want{Asked: asks},
		controls: []controlCase{{
			label:  "a related use case",
			change: func(s *subject) { s.declaredUse = sibling },
			isUsable: func(req *testRequest) bool {
				return !slices.ContainsFunc(req.parsed.UseCases, func(u string) bool {
					return correction.CoversUse(params.UseCase, u)
				})
			},
		}},
	}}, ""
}

// useFeature makes the subject's request use a feature.
func (s *subject) useFeature(f correction.Features) {
	switch {
	case f == correction.Streaming:
		s.spec.Stream = true
	case f != correction.FineTuneServe:
		s.spec.Feature = f
	case s.derivative == "":
		s.target = newFineTune(s.entry, "ft:"+s.model+":"+placeholder+"::0")
	}
}

// makeToolCallPrompt returns a prompt that makes the simulated provider call a tool.
func makeToolCallPrompt(name string) string {
	return `sim: tool="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name) + `"`
}

// makeToolWithPrefix returns the name of a tool that only a prefix can match.
func makeToolWithPrefix(prefix string) string { return prefix + "probe" }

// planDisable returns a trial for each of the first few disabled features, and one for a tool call that the request
// did not offer.
func (p *planner) planDisable() (all []trial) {
	var rule *correction.Rule
	p.soloPolicy.Each(func(r *correction.Rule) bool {
		rule = r
		return false
	})
	without := controlCase{
		label: "without the feature",
		change: func(s *subject) {
			s.spec.Feature = 0
			s.spec.Tool = ""
			s.spec.Stream = false
			if s.isFineTune && s.entry.Base == "" {
				s.target = newTarget(p.gateway.Models, s.entry, s.entry.Name, s.entry.Current)
				s.origins = p.world.Origins
			}
		},
		isUsable: func(req *testRequest) bool { return req.parsed.Features&rule.DisabledFeatures() == 0 },
	}
	params := &p.correction.Params
	disabled := params.ListDisabled()
	for i, name := range disabled[:min(len(disabled), maxValues)] {
		f := correction.FeatureOf(name)
		t := trial{label: "with " + name, change: func(s *subject) { s.useFeature(f) }, want: Want{Without: f}}
		if f == 0 { // The name is that of a tool or a group of tools.
			tool, named := strings.CutPrefix(name, "tool:")
			if !named {
				tool = "bash"
			}
			if i >= len(params.Disable) {
				tool = makeToolWithPrefix(params.DisablePrefixes[i-len(params.Disable)])
			}
			t.change = func(s *subject) { s.spec.Tool = tool }
			t.want = Want{WithoutTool: tool}
		}
		t.completeWant = func(req *testRequest, _ *Want) bool {
			return !slices.ContainsFunc(req.parsed.Tools, func(tool string) bool {
				return slices.Contains(rule.KeptTools(), tool)
			})
		}
		all = append(all, t)
	}
	all[0].controls = []controlCase{without}
	tool := firstOrEmpty(rule.DisabledTools())
	if tool == "" && len(params.DisablePrefixes) > 0 {
		tool = makeToolWithPrefix(params.DisablePrefixes[0])
	}
	if tool == "" && rule.DisabledFeatures()&(correction.Tools|correction.FunctionTools) != 0 {
		tool = "look_up"
	}
	if tool != "" && p.correction.Mode != correction.Shadow && rule.KeptTools() == nil &&
		len(p.correction.Scope.Tools) == 0 {
		all = append(all, trial{
			label: "an unrequested tool call",
			want:  Want{Withheld: tool},
			change: func(s *subject) {
				s.spec.Stream = true
				s.spec.Text = makeToolCallPrompt(tool)
			},
		})
	}
	return append(all, p.planScript(rule)...)
}

// padPrompt makes the subject's prompt longer than this number of tokens.
func (s *subject) padPrompt(tokens float64) {
	s.spec.Text = strings.Repeat("and ", int(tokens)+1) + "\n" + plainText
}

// planClamp returns a trial for each bound that a test request can exceed.
func (p *planner) planClamp() (all []trial) {
	clamps := p.correction.Params.Clamp
	for _, name := range slices.Sorted(maps.Keys(clamps)) {
		n := clamps[name]
		t := trial{
			label: "more " + strings.ReplaceAll(name, "_", " ") + " than " + strconv.FormatFloat(n, 'f', -1, 64),
			want:  Want{Clamp: name, Bound: n},
		}
		switch {
		case name == "output_tokens":
			t.change = func(s *subject) { s.spec.MaxTokens = int64(n) + 1 }
		case name == "choices":
			t.change = func(s *subject) { s.spec.Choices = int64(n) + 1 }
		case name == "reasoning_tokens":
			t.change = func(s *subject) { s.spec.Reasoning = int64(n) + 2048 }
		case name == "temperature" && n < 2:
			t.change = func(s *subject) { s.spec.Temperature = math.Min(n+0.5, 2) }
		case name == "messages" && n < maxMessages:
			t.change = func(s *subject) { s.spec.Messages = int64(n) + 1 }
			t.want = Want{}
		case name == "context_tokens" && n <= maxTokens:
			t.change = func(s *subject) { s.padPrompt(n) }
			t.want = Want{}
		case strings.HasPrefix(name, "session_"):
			t.want = Want{}
			t.calls = func(req *testRequest) []call.Call {
				spent := req.call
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
	all[0].controls = []controlCase{{
		label: "within the limit",
		change: func(s *subject) {
			s.spec.Text = plainText
			s.spec.MaxTokens = max(1, int64(clamps["output_tokens"]))
			s.spec.Choices = 0
			s.spec.Reasoning = 0
			s.spec.Messages = 0
			s.spec.Temperature = clamps["temperature"]
			_, s.spec.NoReasoning = clamps["reasoning_tokens"]
		},
		isUsable: func(req *testRequest) bool {
			_, spend := clamps["session_spend"]
			_, reasons := clamps["reasoning_tokens"] // Some models reason unless the request turns reasoning off.
			counted := p.correction.Mode == correction.Shadow && sessions > 0 && sessions < len(clamps)
			unpriced := spend && slices.Contains(p.gateway.Unpriced, req.entry.Name)
			mayReason := reasons && !strings.Contains(req.call.Body, req.name)
			return len(p.correction.Exceeded(&req.parsed, true)) == 0 && !counted && !unpriced && !mayReason
		},
	}}
	return all
}

func (p *planner) planPin() trial {
	pin := p.correction.Params.Pin
	return trial{
		completeWant: func(req *testRequest, w *Want) bool {
			w.Version = pin
			if slices.Contains(req.entry.OwnUpstream, pin) { // The version's own server may use any name for it.
				return !w.Shadow || req.version != pin
			}
			for _, name := range slices.Sorted(maps.Keys(req.entry.Versions)) {
				if req.entry.Versions[name] != pin {
					w.NotAs = append(w.NotAs, name)
				}
			}
			if req.entry.Current != pin || p.correction.Params.Observed && req.entry.Name != pin {
				w.NotAs = append(w.NotAs, req.entry.Name)
			}
			return !w.Shadow || req.version != pin // In shadow mode, a request for the pinned version causes no match.
		},
	}
}

// planInstruction checks the added text or the first replacement that changes text. The brackets make a deletion visible.
func planInstruction(in *correction.Instruction) trial {
	if in.Add != "" {
		return trial{want: Want{Sent: in.Add}}
	}
	changesText := func(r correction.Replacement) bool { return r.Old != r.New }
	r := in.Replace[max(0, slices.IndexFunc(in.Replace, changesText))]
	return trial{
		label: "with the text to replace",
		want:  Want{Sent: "⟦" + r.New + "⟧"},
		change: func(s *subject) {
			s.spec.Feature = correction.SystemPrompt
			s.spec.System = "⟦" + r.Old + "⟧"
		},
	}
}
