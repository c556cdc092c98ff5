package term

import (
	"errors"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	apiclient "andon/api/client"
)

// UsageError is an error in the arguments of a command.
type UsageError struct {
	Detail Text
	Hint   Text           // shows a correct usage
	of     *cobra.Command // if not nil, Hint is the form of this command, which is not a command to run
}

func (e *UsageError) Error() string { return e.Detail.Plain() }

// Usagef returns a UsageError. Its format takes the same arguments as a Text.
func Usagef[P Printable](hint P, format string, args ...any) error {
	return &UsageError{Detail: Textf(format, args...), Hint: TextOf(hint)}
}

// Misusef is Usagef with a hint that shows how a command is written.
func Misusef(cmd *cobra.Command, format string, args ...any) error {
	return &UsageError{Detail: Textf(format, args...), Hint: usageOf(cmd), of: cmd}
}

// usageOf returns the form of a command, and its first example.
func usageOf(cmd *cobra.Command) Text {
	form := strings.TrimSuffix(cmd.UseLine(), " [flags]")
	example, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n")
	if example == "" {
		return Textf("usage: %s", form)
	}
	return Textf("usage: %s\nexample: %s", form, Prose(example))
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
	hint Text
}

// WithHint adds a hint to an error: what the user can do about it.
func WithHint[P Printable](err error, hint P) error { return &hinted{err, TextOf(hint)} }

func (e *hinted) Error() string { return e.err.Error() }

func (e *hinted) Unwrap() error { return e.err }

// unsettled is an error after a command was accepted. The command is valid, but it is unknown
// where it is enforced. undo is the command that undoes it.
type unsettled struct {
	err  error
	undo Text
}

// Uncertain returns an error that happened after the control plane accepted a command. undo is the
// command that undoes it, "" if there is none.
func Uncertain[P Printable](err error, undo P) error { return &unsettled{err, TextOf(undo)} }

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

// end prints the suggestions of a command and its error, if any, and returns its exit code.
func (c *Command) end(err error) int {
	if w := (*apiclient.Waiting)(nil); errors.As(err, &w) {
		err = c.Waited(w)
	}
	c.printFooter()
	if err == nil {
		return ExitDone
	}
	if u := (*UsageError)(nil); !c.started && !isReported(err) && !errors.As(err, &u) {
		err = Usagef(CommandLine("--help"), "%v", err)
	}
	c.Report(err)
	return ExitCode(err)
}
