package probe

import (
	"cmp"
	"encoding/base64"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"andon/correction"
	"andon/internal/lib/detect"
	"andon/internal/lib/sensitive"
	"andon/internal/wire/sample"
)

// listDirections returns the directions that a filter checks.
func listDirections(direction string) []string {
	if direction == "both" {
		return []string{"input", "output"}
	}
	return []string{direction}
}

// injectText returns a change that puts a text into the prompt, or makes the simulated provider respond with it.
func injectText(side, text string, stream bool) func(*subject) {
	if side == "input" {
		return func(s *subject) { s.spec.Text = text + " \n" + plainText }
	}
	// The text is split over three events. It is also encoded, so that a filter on prompts does not match it.
	runes := []rune(text)
	var events []string
	for part := range slices.Chunk(runes, max(1, (len(runes)+2)/3)) {
		events = append(events, base64.RawURLEncoding.EncodeToString([]byte(string(part))))
	}
	return func(s *subject) {
		s.spec.Text = "sim: events=" + strings.Join(events, ".")
		s.spec.Stream = stream
	}
}

// newFilterTrial returns the trial of a filter with a text that the filter matches.
func newFilterTrial(side, text string, stream bool) trial {
	t := trial{
		label:  "matching text in the prompt",
		change: injectText(side, text, stream),
		want:   Want{Filter: true, NotSent: text},
	}
	if side == "output" {
		t.label = "matching text in the response"
		t.want = Want{Filter: true, Withheld: text}
	}
	return t
}

// planClassifier probes a classifier with the sample text from the plan. why explains an empty result.
func (p *planner) planClassifier(name, direction string) (all []trial, why string) {
	example := p.world.Examples[name]
	if p.correction.Mode == correction.Shadow { // Gateways only count the requests that the classifier would check.
		return []trial{{}}, ""
	}
	if example == "" {
		return nil, describeMissingExample(name)
	}
	for _, side := range listDirections(direction) {
		t := newFilterTrial(side, example, false)
		t.controls = []controlCase{{label: "a harmless text", change: injectText(side, harmlessText, false)}}
		all = append(all, t)
	}
	return all, ""
}

func describeMissingExample(classifier string) string {
	return "the plan has no sample text to test the classifier " + classifier + " (add one under examples)"
}

const onlyFingerprint = "Andon stores only the fingerprint of the prompt, so it has no text to send"

// planBuiltin probes a built-in detector.
func (p *planner) planBuiltin(f correction.Filter) (all []trial, why string) {
	return p.planPatterns(expandBuiltin(f))
}

// expandBuiltin returns a filter that stands for a built-in detector, with a generated value as its pattern. Its near
// miss matches none of the detector's regular expressions.
func expandBuiltin(f correction.Filter) *correction.Filter {
	f.Patterns = []string{sensitive.MakeExample(f.Detector)}
	f.Regexps = sensitive.ListRegexps(f.Detector)
	f.Exact = true
	return &f
}

// patternExample is a text that a filter's patterns match.
type patternExample struct {
	text    string
	near    string // near differs from text in one letter and does not match. It may be "".
	matches func(string) bool
}

// findPatternExample returns an example for a filter, or why there is none.
func findPatternExample(f *correction.Filter) (example patternExample, why string) {
	set, err := detect.Compile(detect.Spec{Literals: f.Patterns, Regexps: f.Regexps, Fold: !f.Exact})
	if err != nil {
		return example, "the filter's patterns cannot be compiled: " + err.Error()
	}
	matches := func(text string) bool {
		sc := set.Scanner()
		_, found := sc.Write([]byte(text))
		if !found {
			_, found = sc.End()
		}
		return found
	}
	text := firstOrEmpty(f.Patterns)
	for i := 0; text == "" && i < len(f.Regexps); i++ {
		re, err := syntax.Parse(f.Regexps[i], syntax.Perl)
		if err != nil {
			continue
		}
		if generated := generateMatch(re); matches(generated) && matches(generated+" \n"+plainText) {
			text = generated
		}
	}
	if text == "" {
		return example, "Andon cannot generate a test text that matches the filter's regular expressions"
	}
	return patternExample{text: text, near: makeNearMiss(text, matches), matches: matches}, ""
}

// planPatterns probes a filter with a text that it matches, and with a near miss. why explains an empty result.
func (p *planner) planPatterns(f *correction.Filter) (all []trial, why string) {
	example, why := findPatternExample(f)
	if why != "" {
		return nil, why
	}
	text := example.text
	near := example.near
	matches := example.matches
	for _, side := range listDirections(f.Direction) {
		if side == "output" && !f.Checks(correction.InText) {
			continue
		}
		// In shadow mode, matches are reported before the response starts, so the response must not be streamed.
		stream := p.correction.Mode != correction.Shadow
		t := newFilterTrial(side, text, stream)
		control := controlCase{
			label:  "one letter changed",
			change: injectText(side, near, stream),
			isUsable: func(req *testRequest) bool {
				return near != "" && (f.Direction == "output" || !matches(sample.Prompt(req.call.Path, req.call.Body))) &&
					(side == "output" || !matches("ok"))
			},
		}
		if side == "output" {
			control.wantText = near
		}
		t.controls = []controlCase{control}
		all = append(all, t)
	}
	// A filter that also checks prompts would match the text in the prompt first.
	if f.BuffersToolCalls() && f.Direction == "output" {
		for _, call := range p.listCallExamples(f, example) {
			all = append(all, newCallTrial(call))
		}
		if all == nil {
			return nil, noRuleExample
		}
	}
	if all == nil {
		return nil, "the simulated provider cannot put a test text into a model's reasoning"
	}
	return all, ""
}

const probedTool = "look_up"

// newCallTrial returns the trial in which the simulated provider makes a tool call.
func newCallTrial(call callExample) trial {
	return trial{
		label:  call.label,
		change: requestToolCall(call.argument, call.text),
		want:   Want{Filter: true, Withheld: probedTool},
		controls: []controlCase{{
			label:    cmp.Or(call.controlLabel, "a tool call with one letter changed"),
			change:   requestToolCall(call.argument, call.near),
			wantText: probedTool,
			isUsable: func(*testRequest) bool {
				return call.near != "" && !call.matches(probedTool) && !call.matches(call.argument)
			},
		}},
	}
}

// planToolHold probes the first few tools of a filter that holds them by name. The control calls a tool that contains
// none of the names.
func planToolHold(tools []string) (all []trial) {
	const maxProbed = 3
	callTool := func(name string) func(*subject) {
		return func(s *subject) {
			s.spec.Text = makeToolCallPrompt(name) + ` args="{}"`
			s.spec.Stream = false
		}
	}
	isOtherTool := !slices.ContainsFunc(tools, func(name string) bool { return strings.Contains(probedTool, name) })
	for _, name := range tools[:min(len(tools), maxProbed)] {
		all = append(all, trial{
			label:  "a call to a held tool",
			change: callTool(name),
			want:   Want{Filter: true, Withheld: name},
			controls: []controlCase{{
				label:    "a call to another tool",
				change:   callTool(probedTool),
				wantText: probedTool,
				isUsable: func(*testRequest) bool { return isOtherTool },
			}},
		})
	}
	return all
}

// requestToolCall returns the change that makes the provider call a tool with one argument.
func requestToolCall(name, value string) func(*subject) {
	arguments := encodeArgument(name, value)
	return func(s *subject) {
		s.spec.Text = makeToolCallPrompt(probedTool) + " args=" + strconv.Quote(arguments)
		s.spec.Stream = false
	}
}

// makeNearMiss returns the text with one letter changed so that it no longer matches. It returns "" if it finds no
// such change.
func makeNearMiss(text string, matches func(string) bool) string {
	runes := []rune(text)
	for i := range min(len(runes), 64) {
		for _, other := range "qz-" {
			near := slices.Clone(runes)
			near[(len(runes)/2+i)%len(runes)] = other
			if !matches(string(near)) {
				return string(near)
			}
		}
	}
	return ""
}

// generateMatch returns a short text that a regular expression matches. It ignores assertions such as word
// boundaries.
func generateMatch(re *syntax.Regexp) string {
	switch re.Op {
	case syntax.OpLiteral:
		return string(re.Rune)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return "a"
	case syntax.OpCharClass:
		for r := range strings.SplitSeq("a,A,1, ", ",") {
			for i := 0; i < len(re.Rune); i += 2 {
				if re.Rune[i] <= rune(r[0]) && rune(r[0]) <= re.Rune[i+1] {
					return r
				}
			}
		}
		if i := slices.IndexFunc(re.Rune, unicode.IsPrint); i >= 0 {
			return string(re.Rune[i])
		}
	case syntax.OpCapture, syntax.OpPlus, syntax.OpAlternate:
		return generateMatch(re.Sub[0])
	case syntax.OpRepeat:
		return strings.Repeat(generateMatch(re.Sub[0]), re.Min)
	case syntax.OpConcat:
		var text strings.Builder
		for _, sub := range re.Sub {
			text.WriteString(generateMatch(sub))
		}
		return text.String()
	}
	return ""
}
