package correction

import (
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// Limits of an instruction.
const (
	MaxInstructionBytes = 4096 // of each text
	MaxReplacements     = 32
)

// Instruction changes the system prompt of requests. It has either Add or Replace.
type Instruction struct {
	Add     string        `json:"add,omitempty"`     // text that goes after the application's own system prompt; at most 4 KiB
	Replace []Replacement `json:"replace,omitempty"` // changes to the application's own system prompt; at most 32
	Unseen  string        `json:"unseen,omitempty"`  // for requests whose system prompt cannot be changed: block (default) | pass
}

// Replacement replaces every occurrence of a text in a system prompt.
type Replacement struct {
	Old string `json:"old"` // matched exactly; at most 4 KiB
	New string `json:"new"` // at most 4 KiB; an empty text deletes the old one
}

// PromptAccess says whether a gateway can change the system prompt of a request.
type PromptAccess uint8

// The kinds of access to a system prompt.
const (
	PromptEditable PromptAccess = iota // it can, provided that the request generates output
	PromptUnseen                       // a model writes text, but the request cannot carry an instruction
	PromptNone                         // no system prompt is involved, as with images, speech and stored responses
)

// PassesUnseen reports whether requests that cannot carry the instruction are served without it.
func (in *Instruction) PassesUnseen() bool { return in.Unseen == "pass" }

// affects reports whether the instruction changes or refuses a request in its scope. Running requests
// can finish, except for realtime sessions, which would keep starting responses without the instruction.
func (in *Instruction) affects(q *Request) bool {
	if q.Prompt == PromptUnseen {
		return !in.PassesUnseen() && (!q.Live || q.Features&Realtime != 0)
	}
	return q.Prompt == PromptEditable && q.Generates && !q.Live
}

func (in *Instruction) check() *FieldError {
	const field = "params.instruct"
	if in.Unseen != "" {
		if err := oneOf(field+".unseen", "value for unseen", in.Unseen, onErrors); err != nil {
			return err
		}
	}
	switch {
	case in.Add != "" && in.Replace != nil:
		return wrong(field, "An instruction cannot both add and replace text. Create a separate correction for each.")
	case len(in.Replace) == 0 && strings.TrimSpace(in.Add) == "":
		return wrong(field, "The instruction is empty. Give a text to add to the system prompt, or a text to replace.")
	case len(in.Replace) == 0:
		return checkName(field+".add", in.Add, MaxInstructionBytes)
	case len(in.Replace) > MaxReplacements:
		return wrong(field+".replace", fmt.Sprintf("The instruction has %d replacements, but the maximum is %d.", len(in.Replace), MaxReplacements))
	}
	for i, r := range in.Replace {
		at := fmt.Sprintf("%s.replace[%d]", field, i)
		if err := checkName(at+".old", r.Old, MaxInstructionBytes); err != nil {
			return err
		}
		if err := checkName(at+".new", r.New, MaxInstructionBytes); err != nil && r.New != "" {
			return err
		}
		if slices.ContainsFunc(in.Replace[:i], func(earlier Replacement) bool { return earlier.Old == r.Old }) {
			return wrong(at+".old", words.QuoteInput(r.Old)+" is replaced twice. Remove one of the replacements.")
		}
	}
	return nil
}

func instructionSchema() object {
	replacement := object{"type": "object", "additionalProperties": false, "required": []string{"old"},
		"properties": object{"old": textSchema(MaxInstructionBytes), "new": object{"type": "string", "maxLength": MaxInstructionBytes}}}
	return object{
		"type": "object", "additionalProperties": false,
		"oneOf": []any{object{"required": []string{"add"}}, object{"required": []string{"replace"}}},
		"properties": object{
			"add":     textSchema(MaxInstructionBytes),
			"replace": listSchema(replacement, MaxReplacements),
			"unseen":  object{"type": "string", "enum": onErrors, "default": onErrors[0]},
		},
	}
}

// sortOldestFirst sorts rules by their age and removes duplicates.
func sortOldestFirst(rules []*Rule) []*Rule {
	slices.SortFunc(rules, func(a, b *Rule) int { return laterPin(b, a) })
	return slices.Compact(rules)
}
