package correction

import (
	"fmt"
	"strings"

	"andon/internal/lib/words"
)

// filterVerbs has the verb and the past participle for each action of a filter.
var filterVerbs = map[string][2]string{
	"block":   {"block", "blocked"},
	"redact":  {"redact", "redacted"},
	"cut":     {"cut off", "cut off"},
	"reroute": {"reroute", "rerouted"},
	"hold":    {"hold", "held"},
}

// describeFilter says what a filter does to which texts. rest names the models and the callers. It leaves out the
// patterns, because they are what must not be shown.
func (d describer) describeFilter(rest string) Wording {
	f := d.Params.Filter
	verbs, isKnown := filterVerbs[f.Action]
	if !isKnown {
		verbs = [2]string{"filter", "filtered"}
	}
	verb, past := verbs[0], verbs[1]
	conjugate := func(object, rest string) Wording {
		w := conjugateVerb(verb, past, object, rest)
		if f.Action == "hold" { // "Held" would read as if some had already arrived.
			w.Result = "Started holding " + object + rest
		}
		return w
	}
	texts, condition := d.describeMatchingTexts()
	switch {
	case f.ReviewsSessions() && f.Action == "hold":
		w := conjugateVerb("pause", "paused", texts, rest+condition)
		w.Result = "Started pausing " + texts + rest + condition
		return w
	case f.UsesFingerprint():
		w := conjugate(describeCopies(f, f.namePrompt()), rest)
		w.Imperative = verb + " " + describeCopies(f, "this prompt") + rest
		return w
	case f.Action == redact:
		return conjugate(d.describeMatches(), " in "+f.describeTexts()+rest)
	}
	return conjugate(texts, rest+condition)
}

// namePrompt tells the filters for several prompts apart, by the record that each started from.
func (f *Filter) namePrompt() string {
	if f.Like == "" || f.Like == LikeText {
		return "a prompt"
	}
	return "the prompt of " + f.Like
}

func describeCopies(f *Filter, prompt string) string {
	if f.Exact {
		return "exact copies of " + prompt
	}
	return prompt + " and its variants"
}

// hasOnlyBuiltinRules reports whether a filter has none of the operator's own patterns.
func (d describer) hasOnlyBuiltinRules() bool {
	return d.context.ReadyMade || d.Params.Ready != nil && d.Params.Filter.countPatterns() == 0
}

// describeMatches names what a filter finds inside a text, such as "secrets".
func (d describer) describeMatches() string {
	f := d.Params.Filter
	switch {
	case d.hasOnlyBuiltinRules():
		return "dangerous commands"
	case d.Params.Ready != nil:
		return "matches of built-in rules or patterns"
	case f.countPatterns() > 0:
		return "matches of " + describePatterns(f.countPatterns())
	case f.NamesBuiltin():
		return strings.ReplaceAll(f.Detector, "-", " ")
	}
	return "matches of detector " + f.Detector
}

// describeMatchingTexts names the texts that a filter acts on, such as "prompts that match a pattern". A classifier's
// decision is a separate condition, which follows the verb: "prompts blocked if detector guard flags them".
func (d describer) describeMatchingTexts() (texts, condition string) {
	f := d.Params.Filter
	texts = f.describeTexts()
	switch {
	case f.HeldTools() != nil:
		return "calls to " + nameValues("tool", f.HeldTools()), ""
	case f.ByName:
		return "calls to " + nameValues("tool", f.HeldTools()), ""
	case d.hasOnlyBuiltinRules() && f.ChecksOnlyToolCalls():
		return "dangerous tool calls", ""
	case d.hasOnlyBuiltinRules():
		return texts + " with dangerous commands", ""
	case d.Params.Ready != nil:
		return texts + " that match built-in rules or patterns", ""
	case f.countPatterns() > 0:
		return texts + " that match " + describePatterns(f.countPatterns()), ""
	case f.NamesBuiltin():
		return texts + " with " + d.describeMatches(), ""
	case f.Threshold > 0:
		return texts, fmt.Sprintf(" if detector %s scores them at %v or more", f.Detector, f.Threshold)
	}
	return texts, " if detector " + f.Detector + " flags them"
}

// describeTexts names the texts that a filter checks.
func (f *Filter) describeTexts() string {
	responses := f.describeParts() + "responses"
	switch {
	case f.ReviewsSessions() && f.Action == "hold":
		responses = "sessions"
	case f.ReviewsSessions():
		responses = "steps of sessions"
	case len(f.In) == 1 && f.In[0] == InToolCalls:
		responses = "tool calls"
	}
	switch f.Direction {
	case "input":
		return "prompts"
	case "output":
		return responses
	}
	return "prompts and " + responses
}

// ChecksOnlyToolCalls reports whether every match of the filter is in a tool call. f may be nil.
func (f *Filter) ChecksOnlyToolCalls() bool {
	return f != nil && f.Direction == "output" && len(f.In) == 1 && f.In[0] == InToolCalls
}

func (f *Filter) countPatterns() int { return len(f.Patterns) + len(f.Regexps) }

func describePatterns(count int) string {
	if count == 1 {
		return "a pattern"
	}
	return "any of " + words.Number(int64(count)) + " patterns"
}
