package respond

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// sinceFlag adds --since. The function that it returns gives its value as the API takes it; "" if it is not set.
func (c *command) sinceFlag(cmd *cobra.Command, help string) func() (string, error) {
	text := cmd.Flags().String("since", "", help)
	return func() (string, error) {
		if *text == "" {
			return "", nil
		}
		t, err := term.Past("--since", *text, c.Now())
		return t.UTC().Format(time.RFC3339), err
	}
}

// countedSince returns a command that shows the answer of a request that counts signals since a time.
func countedSince[T any](c *command, cmd *cobra.Command, request ops.Request[T], show func(*T) error) *cobra.Command {
	since := c.sinceFlag(cmd, "count signals since this `time`, such as 2h or yesterday (default: 30d)")
	cmd.Args = cobra.NoArgs
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		from, err := since()
		if err != nil {
			return err
		}
		return term.Run(c.Command, cmd, request.With("since", from), show)
	}
	return cmd
}

func (c *command) signalTypesCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "types", Short: "List signal types with their senders, fields and counts",
		Example: "  andon signals types --since 7d",
	}
	return countedSince(c, cmd, ops.Call(ops.ListSignalTypes), c.printSignalTypes)
}

func (c *command) printSignalTypes(v *api.SignalTypeList) error {
	for _, t := range v.Types {
		seen := "none received"
		if t.Count > 0 {
			seen = fmt.Sprintf("%d received, last %s", t.Count, words.Until(t.LastAt, c.Now()))
		}
		c.Printf("%-21s %s\n", t.Name, seen)
		says := cmp.Or(t.Says, "Declared in the plan.")
		if t.Known == "unknown" {
			says = "This type is neither built in nor declared under signals in the plan."
			if t.Nearest != "" {
				says += " Did you mean " + t.Nearest + "?"
			}
		}
		for _, part := range [][2]string{{"from", t.Sender}, {"fields", strings.Join(t.Fields, ", ")}, {"amounts", strings.Join(t.Amounts, ", ")}, {"triggers", strings.Join(t.Triggers, ", ")}} {
			if part[1] != "" {
				says += "; " + part[0] + ": " + part[1]
			}
		}
		c.Wrapped("    ", "    ", c.renderProse(says))
	}
	return nil
}

func (c *command) signalSourcesCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "sources", Short: "List signal sources with their delays and lost signals",
		Example: "  andon signals sources --since 2h",
	}
	return countedSince(c, cmd, ops.Call(ops.ListSignalSources), c.printSignalSources)
}

func (c *command) printSignalSources(v *api.SignalSources) error {
	number := func(n int64) string { return strconv.FormatInt(n, 10) }
	var warnings []string
	rows := [][]string{{"SOURCE", "TYPE", "COUNT", "LAST SEEN", "DELAY"}}
	for _, s := range v.Sources {
		rows = append(rows, []string{c.Cut(s.Source, 24), c.Cut(s.Type, 24), number(s.Count), words.Until(s.LastAt, c.Now()), lateness(&s)})
		if s.Warning != "" {
			warnings = append(warnings, s.Source+" ("+s.Type+"): "+s.Warning)
		}
	}
	if len(v.Sources) == 0 {
		c.Printf("No signals have been received since %s.\n", c.Clock(v.Since))
	} else {
		term.Table(c.Stdout, rows)
	}
	rows = [][]string{{"GATEWAY", "STATE", "COMPLETE UP TO", "LOST", "UNATTRIBUTED"}}
	for _, g := range v.Gateways {
		rows = append(rows, []string{g.Name, g.State, words.Until(g.Complete, c.Now()), number(g.Lost), number(g.Unnamed)})
		if g.Warning != "" {
			warnings = append(warnings, g.Name+": "+g.Warning)
		}
	}
	if len(v.Gateways) > 0 {
		c.Printf("\n")
		term.Table(c.Stdout, rows)
	}
	c.Printf("\nThe signal log has data since %s.\n", c.Clock(v.LogSince))
	for _, g := range v.Gaps {
		c.Printf("Data from %s is incomplete for %s starting at %s: %s.\n", cmp.Or(g.Gateway, "signal log"), words.Span(g.To.Sub(g.From)), c.Clock(g.From), missing(&g))
	}
	for _, text := range warnings {
		c.PrintWarning("%s", term.Prose(text))
	}
	return nil
}

// lateness returns the largest delay of a source's signals, or how far ahead they were dated.
func lateness(s *api.SignalSource) string {
	switch {
	case s.MaxLateMS >= 1000:
		return "up to " + words.Span(time.Duration(s.MaxLateMS)*time.Millisecond)
	case s.MinLateMS <= -1000:
		return words.Span(time.Duration(-s.MinLateMS)*time.Millisecond) + " ahead"
	}
	return "-"
}

// missing says what a gap lacks, and why.
func missing(g *api.SignalGap) string {
	var parts []string
	kind := cmp.Or(g.Type, "signals")
	if g.Lost > 0 {
		parts = append(parts, fmt.Sprintf("%d %s lost", g.Lost, kind))
	}
	if g.Unnamed > 0 {
		parts = append(parts, fmt.Sprintf("%d %s counted without caller IDs", g.Unnamed, kind))
	}
	return cmp.Or(strings.Join(parts, ", "), kind+" may be missing") + " (" + g.Cause + ")"
}

// about returns whom a signal is about, the narrowest first: "user ~01…", "key k-1", "org acme".
func about(v *api.Signal) (parts []string) {
	x := &v.Subject
	for _, of := range []struct {
		name   string
		values []string
	}{{"user", x.Users}, {"key", x.Keys}, {"org", x.Orgs}, {"model", x.Models}, {"session", x.Sessions}, {"network", x.Networks}} {
		if len(of.values) > 0 {
			parts = append(parts, of.name+" "+strings.Join(of.values, ", "))
		}
	}
	return parts
}
