package term

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	apiclient "andon/api/client"
	"andon/internal/lib/words"
	"andon/order"
)

// UsageError is an error in the arguments of a command. Hint shows a correct usage.
type UsageError struct {
	Detail, Hint string
	of           *cobra.Command // if not nil, Hint is the form of this command, which is not a command to run
}

func (e *UsageError) Error() string { return e.Detail }

func Usagef(hint, format string, args ...any) error {
	return &UsageError{Detail: fmt.Sprintf(format, args...), Hint: hint}
}

// Misusef is Usagef with a hint that shows how a command is written.
func Misusef(cmd *cobra.Command, format string, args ...any) error {
	form, example := usageOf(cmd)
	return &UsageError{Detail: fmt.Sprintf(format, args...), Hint: form + example, of: cmd}
}

// usageOf returns the two parts of a hint: the form of a command, and its first example.
func usageOf(cmd *cobra.Command) (form, example string) {
	if first, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n"); first != "" {
		example = "\nexample: " + first
	}
	return "usage: " + strings.TrimSuffix(cmd.UseLine(), " [flags]"), example
}

// reported is an error that was already printed and only sets the exit code.
type reported struct {
	code int
	what string
}

func (e *reported) Error() string { return e.what }

// Exits returns an error that only sets the exit code, since the command has printed the result.
func Exits(code int, what string) error { return &reported{code, what} }

func isReported(err error) bool {
	var r *reported
	return errors.As(err, &r)
}

// hinted is an error with a hint.
type hinted struct {
	err  error
	hint string
}

// WithHint adds a hint to an error: what the user can do about it.
func WithHint(err error, hint string) error { return &hinted{err, hint} }

func (e *hinted) Error() string { return e.err.Error() }

func (e *hinted) Unwrap() error { return e.err }

// unsettled is an error after a command was accepted. The command is valid, but it is unknown
// where it is enforced. undo is the command that undoes it.
type unsettled struct {
	err  error
	undo string
}

// Uncertain returns an error that happened after the control plane accepted a command. undo is the
// command that undoes it, "" if there is none.
func Uncertain(err error, undo string) error { return &unsettled{err, undo} }

func (e *unsettled) Error() string { return e.err.Error() }

func (e *unsettled) Unwrap() error { return e.err }

// Problem is an error in the answer of the control plane or of a gateway.
type Problem = apiclient.Problem

func ExitCode(err error) int {
	var (
		u *UsageError
		r *reported
		p *Problem
		a *unsettled
	)
	switch {
	case err == nil:
		return ExitDone
	case errors.As(err, &a): // the command was accepted, so it is in force
		return ExitPending
	case errors.As(err, &r):
		return r.code
	case errors.As(err, &u):
		return ExitUsage
	case errors.As(err, &p):
		if p.Code == "not_independent" { // another person has to do it
			return ExitRefused
		}
		switch p.Status {
		case http.StatusForbidden:
			return ExitRefused
		case http.StatusBadRequest, http.StatusUnprocessableEntity:
			return ExitUsage // invalid input, whether found here or by the control plane
		}
	}
	return ExitFailed
}

// end prints the error of a command, if any, and returns its exit code.
func (c *Command) end(err error) int {
	if err == nil {
		return ExitDone
	}
	if w := (*apiclient.Waiting)(nil); errors.As(err, &w) {
		err = c.Waited(w)
	}
	if u := (*UsageError)(nil); !c.started && !isReported(err) && !errors.As(err, &u) {
		err = Usagef("andon --help", "%v", err)
	}
	c.Report(err)
	return ExitCode(err)
}

// Report prints an error, with the field, the allowed values and a hint.
func (c *Command) Report(err error) {
	if isReported(err) {
		return
	}
	var (
		u *UsageError
		p *Problem
		h *hinted
		a *unsettled
	)
	if errors.As(err, &a) && a.undo != "" && c.Output != "json" {
		defer c.Printf("undo: %s\n", a.undo)
	}
	if c.Output == "json" {
		out := struct {
			Error *Problem `json:"error"`
			Exit  int      `json:"exit"`
		}{Error: &Problem{Detail: order.HideSecrets(err.Error())}, Exit: ExitCode(err)}
		switch {
		case errors.As(err, &p):
			out.Error = p
		case errors.As(err, &u):
			out.Error.Code, out.Error.Hint = "usage", u.Hint
		case errors.As(err, &h):
			out.Error.Code, out.Error.Hint = "unreached", cmp.Or(folderHint(c, err), h.hint)
		default:
			out.Error.Hint = folderHint(c, err)
		}
		if b, jerr := json.Marshal(out); jerr == nil {
			fmt.Fprintf(c.Stderr, "%s\n", EscapeJSON(b))
			return
		}
	}
	w, said, usage := Clean(c.Stderr), strings.Builder{}, ""
	switch {
	case errors.As(err, &p):
		said.WriteString(problemLines(p, order.HideSecrets(c.Named(err.Error()))))
	case errors.As(err, &u):
		said.WriteString(errorLine(order.HideSecrets(err.Error())))
		if u.of != nil {
			form, example := usageOf(u.of)
			usage = form + c.Again(example) + "\n"
		} else {
			said.WriteString(hintLine(order.HideSecrets(u.Hint)))
		}
	default:
		hint := folderHint(c, err)
		if hint == "" && errors.As(err, &h) {
			hint = h.hint
		}
		said.WriteString(errorLine(err.Error()) + hintLine(hint))
	}
	fmt.Fprint(w, c.Again(c.lacking(said.String())), usage, unquoted(c.Args, said.String()))
}

func errorLine(text string) string { return "error: " + words.Sentence(text) + "\n" }

// hintLine labels a hint as advice if it is a sentence, and otherwise as something to type.
func hintLine(hint string) string {
	switch sentence := words.Sentence(hint); {
	case hint == "":
		return ""
	case startsSentence.MatchString(sentence):
		return "hint: " + sentence + "\n"
	}
	return "try: " + hint + "\n"
}

var startsSentence = regexp.MustCompile(`^[A-Z][A-Za-z']*,? `)

// problemLines returns the text of a problem with its field, the allowed values and a hint.
func problemLines(p *Problem, text string) string {
	var said strings.Builder
	f := p.Where()
	if f != "" && (strings.HasPrefix(text, "is ") || strings.HasPrefix(text, "has ")) {
		text = f + " " + text // the field is the subject of the sentence
	}
	said.WriteString(errorLine(markLines(text)))         // It may quote a caller or a provider.
	closing := p.Code == "out_of_order" && f == "reason" // the state is wrong, not the argument
	if f != "" && !closing && !strings.Contains(text, f) && !strings.Contains(p.Hint, "--"+strings.ReplaceAll(f, "_", "-")) {
		fmt.Fprintf(&said, "field: %s\n", f)
	}
	if len(p.Allowed) > 0 {
		what := "allowed"
		if p.Code == "run_state" { // Allowed lists the open steps and criteria of the run
			what = "open"
		} else if p.Code == "not_recovered" {
			what = "left to review"
		} else if closing || p.Code == "out_of_order" && f == "" {
			what = "do first" // Allowed lists what is left to do
		}
		fmt.Fprintf(&said, "%s: %s\n", what, WrapWords(p.Allowed))
	}
	near := p.Near
	if p.Code == "not_recovered" { // a similar id is another restriction, which may need the opposite command
		near = "To list the corrections that are left to review, run: andon backups adopt"
	}
	said.WriteString(hintLine(markLines(cmp.Or(p.Action.CommandOr(p.Hint), near))))
	return said.String()
}
