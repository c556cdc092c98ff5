package term

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// Text is a format with its arguments. It is formatted only when it is printed, so the actions in it get the flags
// of the running command, and its typed values get their color. The zero value is empty.
//
// The type of an argument says how it is printed:
//
//	*words.Action      a command line, with the flags that it needs
//	Prose              a sentence of the control plane, whose commands get those flags too
//	Status, Alarm, Caution, Faint, Heading, incident.Severity
//	                   in color, on a terminal
//	Text, Lines        with their line breaks
//
// In any other argument, each further line is marked as quoted.
type Text struct {
	format string
	args   []any
	style  style
}

// Printable is what a hint or the value of a row can be. A string must not contain a command.
type Printable interface {
	string | Lines | Prose | Status | incident.Severity | *words.Action | Text
}

// Textf returns a Text.
func Textf(format string, args ...any) Text {
	if false {
		_ = fmt.Sprintf(format, args...) // This makes go vet check the formats of all callers.
	}
	return Text{format: format, args: args}
}

// TextOf returns a Text with one value.
func TextOf[P Printable](value P) Text { return Text{format: "%s", args: []any{value}} }

// JoinTexts puts a separator between the texts that are not empty.
func JoinTexts(separator string, texts ...Text) Text {
	var args []any
	for _, text := range texts {
		if !text.IsEmpty() {
			args = append(args, Lines(separator), text)
		}
	}
	if len(args) == 0 {
		return Text{}
	}
	return Text{format: strings.Repeat("%s", len(args)-1), args: args[1:]}
}

// Plain returns the text as JSON output has it: without added flags, color or marks.
func (t Text) Plain() string { return renderer{}.render(t) }

// IsEmpty reports whether the text prints nothing.
func (t Text) IsEmpty() bool { return t.Plain() == "" }

// Printf prints a Text on standard output.
func (c *Command) Printf(format string, args ...any) { c.PrintfFor(You, format, args...) }

// Runner says who runs a printed command.
type Runner bool

const (
	You    Runner = false
	Others Runner = true // they have no use for your data folder, with your token
)

// PrintfFor is Printf for a text whose commands may be run by another person.
func (c *Command) PrintfFor(who Runner, format string, args ...any) {
	c.print(c.Stdout, who, Textf(format, args...))
}

// Eprintf is Printf for standard error.
func (c *Command) Eprintf(format string, args ...any) { c.Fprintf(c.Stderr, format, args...) }

// Fprintf is Printf for any writer.
func (c *Command) Fprintf(w io.Writer, format string, args ...any) {
	c.print(w, You, Textf(format, args...))
}

// PrintWarning prints a line with the label "warning:" on standard output.
func (c *Command) PrintWarning(format string, args ...any) {
	c.Printf("%s %s\n", Warning, Textf(format, args...))
}

// Render returns a text with complete commands but without color, for a cell of a table or for Wrapped.
func (c *Command) Render(text Text) string { return c.newRenderer(You).render(text) }

func (c *Command) print(w io.Writer, who Runner, text Text) {
	r := c.newRenderer(who)
	r.escapes = true
	r.colors = hasColor(w)
	_, _ = io.WriteString(w, r.render(text))
}

// renderer turns a Text into a string. The zero value adds nothing.
type renderer struct {
	command      *Command // whose connection flags the printed commands repeat; may be nil
	who          Runner
	placeholders bool // commands get a placeholder for each required flag that they lack
	escapes      bool // control characters are replaced, and the further lines of arguments are marked
	colors       bool
}

func (c *Command) newRenderer(who Runner) renderer {
	if c.root == nil || c.Output == "json" {
		return renderer{}
	}
	return renderer{command: c, who: who, placeholders: !c.Interactive}
}

func (r renderer) render(t Text) string {
	args := slices.Clone(t.args)
	for i, arg := range args {
		if _, mayBeWidth := arg.(int); !mayBeWidth {
			args[i] = argument{r, arg}
		}
	}
	return r.paint(t.style, fmt.Sprintf(r.escape(t.format), args...))
}

func (r renderer) escape(text string) string {
	if !r.escapes {
		return text
	}
	return replaceControls(text)
}

func (r renderer) quote(text string) string {
	if !r.escapes {
		return text
	}
	return markLines(replaceControls(text))
}

// argument formats one argument of a Text by its type.
type argument struct {
	renderer
	value any
}

func (a argument) Format(f fmt.State, verb rune) {
	format := func(value any) string { return fmt.Sprintf(fmt.FormatString(f, verb), value) }
	var text string
	switch value := a.value.(type) {
	case Text:
		text = format(a.render(value))
	case Lines:
		text = a.escape(format(value))
	case *words.Action:
		text = format(a.formatCommand(commandLine{action: value}))
	case commandLine:
		text = format(a.formatCommand(value))
	case Prose:
		text = a.completeProse(a.quote(format(value)))
	default:
		text = a.paint(styleOf(value), a.quote(format(value)))
	}
	_, _ = io.WriteString(f, text)
}
