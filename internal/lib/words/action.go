package words

import (
	"cmp"
	"slices"
)

// Action is something that an operator can do. The CLI renders it as a command, and the console as a button.
type Action struct {
	Verb   Verb         `json:"verb"`
	ID     string       `json:"id,omitempty"`
	Values []NamedValue `json:"values,omitempty"` // Read them with Get, List and Has.
	Args   []string     `json:"args,omitempty"`   // The same values as arguments of the command.
	Roles  []string     `json:"roles,omitempty"`
	Counts *Counts      `json:"counts,omitempty"` // Counts is missing unless Andon has tried the action on recent requests.
}

// Verb names what an action does. It is part of the API and never changes, even if its command is renamed.
type Verb string

// On returns the action of this verb on the record with an ID. args follow the ID in the command. They have no
// names, so pass them only for a command that is just printed. Otherwise, add values as New describes.
func (v Verb) On(id string, args ...string) *Action { return &Action{Verb: v, ID: id, Args: args} }

// With is On for a verb that needs no record.
func (v Verb) With(args ...string) *Action { return &Action{Verb: v, Args: args} }

// Is reports whether there is an action, and it has one of the verbs.
func (a *Action) Is(verbs ...Verb) bool { return a != nil && slices.Contains(verbs, a.Verb) }

// String is Command. It lets go vet accept an action for the verb %s.
func (a *Action) String() string { return a.Command() }

// Command returns the command line of an action. It is empty if a is nil, or if its verb comes from a newer release.
func (a *Action) Command() string { return a.CommandOr("") }

// CommandOr is Command with a fallback: the command that the control plane sent as text.
func (a *Action) CommandOr(text string) string {
	if a == nil || Commands[a.Verb] == nil {
		return text
	}
	return Command(a.ListWords()...)
}

// ListWords returns the words of an action's command line that follow "andon".
func (a *Action) ListWords() []string {
	args := a.Args
	if a.ID != "" {
		args = slices.Concat([]string{a.ID}, args)
	}
	return slices.Concat(Commands[a.Verb], a.dropLegacyFlag(args))
}

// Step is an action with its purpose.
type Step struct {
	Again        string  `json:"again,omitempty"`
	Says         string  `json:"says,omitempty"`
	TerminalSays string  `json:"terminal_says,omitempty"`
	Who          string  `json:"who,omitempty"`
	Repairs      string  `json:"repairs,omitempty"`
	Action       *Action `json:"action,omitempty"`
}

// Line returns the step in one line that ends with its command, such as "a commander: andon lift c-1".
func (s *Step) Line() string { return s.LineOr("") }

// LineOr is Line with a fallback: the line that the control plane sent as text. s may be nil.
func (s *Step) LineOr(text string) string {
	if s == nil || s.Action.Command() == "" {
		return text
	}
	return Join(": ", s.Who, Join("; ", s.Again, cmp.Or(s.TerminalSays, s.Says)), s.Action.Command())
}
