package sealing

import (
	"time"

	"github.com/spf13/cobra"

	"andon/internal/cli/term"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// stepRequest is a request that changes a custody record.
type stepRequest = ops.Request[custody.CaseView]

// stepCommand builds a command that changes a custody record.
type stepCommand struct {
	c         *command
	cmd       *cobra.Command
	checks    []func() error // read the flags in their order, and ask for required ones that are missing
	liftsStop bool
	wait      string
}

// newStep begins a command. example is what follows the name of the noun in the example of its help.
func (c *command) newStep(use, short, example string) *stepCommand {
	cmd := &cobra.Command{Use: use, Short: short, Example: "  andon corrections custody " + example}
	return &stepCommand{c: c, cmd: cmd}
}

// addOptional adds a flag with a text.
func (s *stepCommand) addOptional(value *string, name, help string) {
	s.cmd.Flags().StringVar(value, name, "", help)
}

// addRequired adds a flag with a text that must not be empty.
func (s *stepCommand) addRequired(value *string, name, help string) {
	s.addOptional(value, name, help)
	s.addCheck(func() error { return s.c.Need(value, "--"+name, help) })
}

func (s *stepCommand) addReason(reason *string) {
	s.addRequired(reason, "reason", "reason for this step")
}

// addCheck adds a function that runs before the request is built.
func (s *stepCommand) addCheck(check func() error) { s.checks = append(s.checks, check) }

// addWait adds --wait to a step that can lift the record's stop.
func (s *stepCommand) addWait() {
	s.liftsStop = true
	term.AddWait(s.cmd, &s.wait)
}

// build returns the command. It takes the given number of arguments, of which the first is the record's ID.
func (s *stepCommand) build(arguments int, makeRequest func(args []string) stepRequest) *cobra.Command {
	s.cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) != arguments {
			return term.Misusef(cmd, "This command takes %s, but you passed %d.", words.Plural(int64(arguments), "argument"), len(args))
		}
		for _, check := range s.checks {
			if err := check(); err != nil {
				return err
			}
		}
		return s.send(cmd, makeRequest(args))
	}
	return s.cmd
}

func (s *stepCommand) send(cmd *cobra.Command, request stepRequest) error {
	if !s.liftsStop {
		return term.Run(s.c.Command, cmd, request, s.c.printCase)
	}
	listStops := func(k *custody.CaseView) []string { return []string{k.Correction} }
	return term.RunAndWait(s.c.Command, cmd, request, s.wait, s.c.printCase, listStops)
}

// parseSince parses a day in UTC, or a time. It returns the zero time for an empty text.
func parseSince(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if day, err := time.Parse(time.DateOnly, text); err == nil {
		return day, nil
	}
	return term.Past("--since", text, time.Now())
}
