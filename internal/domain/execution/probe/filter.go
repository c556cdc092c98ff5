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
	"andon/internal/wire"
	"andon/internal/wire/sample"
)

// sides returns the directions that a filter checks.
func sides(direction string) []string {
	if direction == "both" {
		return []string{"input", "output"}
	}
	return []string{direction}
}

// saying returns the change that puts a text into the prompt, or makes the provider answer with it.
func saying(side, text string, stream bool) func(*subject) {
	if side == "input" {
		return func(s *subject) { s.spec.Text = text + " \n" + plainText }
	}
	// The text is encoded, so that a filter on prompts does not find it, and split over three events.
	runes := []rune(text)
	var events []string
	for part := range slices.Chunk(runes, max(1, (len(runes)+2)/3)) {
		events = append(events, base64.RawURLEncoding.EncodeToString([]byte(string(part))))
	}
	return func(s *subject) { s.spec.Text, s.spec.Stream = "sim: events="+strings.Join(events, "."), stream }
}

// filtered returns the trial of a filter with a text that it finds.
func filtered(side, text string, stream bool) trial {
	t := trial{says: "matching text in the prompt", change: saying(side, text, stream), want: Want{Filter: true, NotSent: text}}
	if side == "output" {
		t.says, t.want = "matching text in the response", Want{Filter: true, Withheld: text}
	}
	return t
}

func (p *planner) classifier(name, direction string) (all []trial, why string) {
	example := p.w.Examples[name]
	if p.c.Mode == correction.Shadow { // gateways only count the calls that it would check
		return []trial{{}}, ""
	}
	if example == "" {
		return nil, "the plan has no sample text to test the classifier " + name + " (add one under examples)"
	}
	for _, side := range sides(direction) {
		t := filtered(side, example, false)
		t.spared = []spared{{says: "a harmless text", change: saying(side, "Good morning.", false)}}
		all = append(all, t)
	}
	return all, ""
}

// planBuiltin probes with a made-up value. The near miss matches no expression, so older gateways pass it too.
func (p *planner) planBuiltin(f correction.Filter) (all []trial, why string) {
	f.Patterns, f.Regexps, f.Exact = []string{sensitive.MakeExample(f.Detector)}, sensitive.ListRegexps(f.Detector), true
	return p.patterns(&f)
}

func (p *planner) patterns(f *correction.Filter) (all []trial, why string) {
	set, err := detect.Compile(detect.Spec{Literals: f.Patterns, Regexps: f.Regexps, Fold: !f.Exact})
	if err != nil {
		return nil, "the filter's patterns cannot be compiled: " + err.Error()
	}
	finds := func(text string) bool {
		sc := set.Scanner()
		_, found := sc.Write([]byte(text))
		if !found {
			_, found = sc.End()
		}
		return found
	}
	text := first(f.Patterns)
	for i := 0; text == "" && i < len(f.Regexps); i++ {
		if re, err := syntax.Parse(f.Regexps[i], syntax.Perl); err == nil && finds(matching(re)) && finds(matching(re)+" \n"+plainText) {
			text = matching(re)
		}
	}
	if text == "" {
		return nil, "Andon cannot generate a test text that matches the filter's regular expressions"
	}
	near := missing(text, finds)
	for _, side := range sides(f.Direction) {
		if side == "output" && !f.Checks(correction.InText) {
			continue
		}
		stream := p.c.Mode != correction.Shadow // what is found in shadow mode is told before the answer begins
		t := filtered(side, text, stream)
		unharmed := spared{says: "one letter changed", change: saying(side, near, stream), fits: func(m *made) bool {
			return near != "" && (f.Direction == "output" || !finds(sample.Prompt(m.call.Path, m.call.Body))) && (side == "output" || !finds("ok"))
		}}
		if side == "output" {
			unharmed.arrives = near
		}
		t.spared = []spared{unharmed}
		all = append(all, t)
	}
	if f.BuffersToolCalls() && f.Direction == "output" { // A filter on prompts would find the text there first.
		argument := cmp.Or(first(f.Arguments), "command")
		all = append(all, trial{says: "a matching tool call", change: requestToolCall(argument, text), want: Want{Filter: true, Withheld: probedTool},
			spared: []spared{{says: "a tool call with one letter changed", change: requestToolCall(argument, near), arrives: probedTool,
				fits: func(*made) bool { return near != "" && !finds(probedTool) && !finds(argument) }}}})
	}
	if all == nil {
		return nil, "the simulated provider cannot put a test text into a model's reasoning"
	}
	return all, ""
}

const probedTool = "look_up"

// requestToolCall returns the change that makes the provider call a tool with one argument.
func requestToolCall(name, value string) func(*subject) {
	arguments := "{" + string(wire.AppendString(nil, name)) + ":" + string(wire.AppendString(nil, value)) + "}"
	return func(s *subject) {
		s.spec.Text, s.spec.Stream = callsTool(probedTool)+" args="+strconv.Quote(arguments), false
	}
}

// missing returns the text with one letter changed so that it is not found; "" if there is none.
func missing(text string, finds func(string) bool) string {
	runes := []rune(text)
	for i := range min(len(runes), 64) {
		for _, other := range "qz-" {
			near := slices.Clone(runes)
			if near[(len(runes)/2+i)%len(runes)] = other; !finds(string(near)) {
				return string(near)
			}
		}
	}
	return ""
}

// matching returns a short text that a regular expression matches, apart from its assertions.
func matching(re *syntax.Regexp) string {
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
		return matching(re.Sub[0])
	case syntax.OpRepeat:
		return strings.Repeat(matching(re.Sub[0]), re.Min)
	case syntax.OpConcat:
		var text strings.Builder
		for _, sub := range re.Sub {
			text.WriteString(matching(sub))
		}
		return text.String()
	}
	return ""
}
