package correction

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/words"
)

// The parts of a response that Filter.In can name.
const (
	InText      = "text" // everything that is neither reasoning nor a tool call
	InReasoning = "reasoning"
	InToolCalls = "tool-calls"
)

// The default and the maximum of Filter.HoldFor.
const (
	DefaultHoldFor = 2 * time.Minute
	MaxHoldFor     = time.Hour
)

const maxArguments = 100 // names in Filter.Arguments

var filterParts = []string{InText, InReasoning, InToolCalls, InSession}

// Checks reports whether the filter checks this part of a response.
func (f *Filter) Checks(part string) bool { return f.In == nil || slices.Contains(f.In, part) }

// BuffersToolCalls reports whether the filter checks each tool call once it is complete.
func (f *Filter) BuffersToolCalls() bool {
	return f.Arguments != nil || slices.Contains(f.In, InToolCalls)
}

// HoldTime returns how long a held request waits for a decision.
func (f *Filter) HoldTime() time.Duration { return cmp.Or(time.Duration(f.HoldFor), DefaultHoldFor) }

// describeParts returns a prefix such as "tool calls in ", or "" if the whole response is checked.
func (f *Filter) describeParts() string {
	if f.In == nil {
		return ""
	}
	return strings.ReplaceAll(words.And(f.In), "-", " ") + " in "
}

func (f *Filter) checkParts() *FieldError {
	if err := f.checkSessionFilter(); err != nil {
		return err
	}
	switch wait := time.Duration(f.HoldFor); {
	case wait != 0 && f.Action != "hold":
		return wrong("params.filter.hold_for", "A hold time applies only to the action hold. Remove it, or use that action.")
	case wait != 0 && (wait < time.Second || wait > MaxHoldFor):
		return refuseHoldTime(f.HoldFor)
	case f.In != nil && !f.locatesMatches() && !f.ReviewsSessions():
		return wrong("params.filter.in", "A classifier checks either the whole response or the session. Use patterns to check only a part of a response.")
	case f.Arguments != nil && !f.locatesMatches():
		return wrong("params.filter.arguments", "A classifier always checks the whole response. Use patterns to check only some arguments.")
	case f.In != nil && f.Direction == "input":
		return wrong("params.filter.in", "A filter can be limited only to parts of a response, but this one checks prompts. Use the direction output.")
	case f.In != nil && len(f.In) == 0:
		return wrong("params.filter.in", "The list is empty. Add a value, or omit the field.", filterParts...)
	case f.Arguments != nil && (f.Direction == "input" || !f.Checks(InToolCalls)):
		return wrong("params.filter.arguments", "Argument names apply only to tool calls in responses, which this filter does not check. Remove the names, or check tool-calls.")
	case f.Arguments != nil && len(f.Arguments) == 0, len(f.Arguments) > maxArguments:
		return wrong("params.filter.arguments", fmt.Sprintf("Specify 1 to %d argument names, or omit the field to check all arguments.", maxArguments))
	}
	for i, part := range f.In {
		field := fmt.Sprintf("params.filter.in[%d]", i)
		if err := oneOf(field, "part of a response", part, filterParts); err != nil {
			return err
		}
		if slices.Contains(f.In[:i], part) {
			return wrong(field, words.QuoteInput(part)+" is listed twice. Remove the duplicate.")
		}
	}
	for i, name := range f.Arguments {
		if err := checkName(fmt.Sprintf("params.filter.arguments[%d]", i), name, MaxValueBytes); err != nil {
			return err
		}
	}
	return f.checkByName()
}

func refuseHoldTime(d Duration) *FieldError {
	return wrong("params.filter.hold_for", "A hold time of "+d.String()+" is out of range. Use 1s to 1h, or omit it to wait 2m.")
}
