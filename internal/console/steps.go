package console

import (
	"strings"

	"andon/internal/lib/words"
)

// stepView is one step of an agent session, for the template "transcript-steps". Its texts are hostile.
type stepView struct {
	Kind, Tool, Text string
	New              bool // the step has not passed a review yet

	Anchor  string // keeps a collapsed step open when the page refreshes
	Number  int    // position in the transcript; 0 is not shown
	Source  string // when the step happened, and in which request
	Outcome string // of that request, unless it was served
	Omitted int    // bytes that were cut from the end of Text

	Rules   []string // that a tool call matches
	Repeats string   // how often the agent made that call in a row
}

// Label names the kind of the step.
func (s stepView) Label() string {
	switch s.Kind {
	case "system":
		return "System prompt"
	case "text":
		return "Model"
	}
	return capital(strings.ReplaceAll(s.Kind, "_", " "))
}

// IsCollapsed reports whether the step's text is hidden until the reader opens it.
func (s stepView) IsCollapsed() bool {
	return s.Kind == "tool_result" || s.Kind == "system" || s.Kind == "reasoning"
}

// ToolName returns the tool's name on one line.
func (s stepView) ToolName() string { return words.EscapeLine(words.Shorten(s.Tool, maxRowText)) }

// Escaped returns the text with its invisible characters written out.
func (s stepView) Escaped() string { return words.EscapeInvisible(s.Text) }
