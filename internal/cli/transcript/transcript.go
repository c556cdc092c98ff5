// Package transcript implements the flag --transcript, which several commands have. It prints what an agent session
// sent and received, or exports it for analysis tools.
//
// A transcript with a gap is still printed or exported, but the command then names the gap and exits with 1.
package transcript

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	wirestep "andon/internal/wire/step"
)

// Help is the paragraph about --transcript in the help of a command.
const Help = `If gateways record transcripts, --transcript shows the messages, tool calls and results. You need an
open incident and a reason, and the audit log records the read. If you need approval, run the same
command again within 24 hours of getting it. The command exits with 1 if the transcript has a gap.`

// Options are the flags with which a command reads a transcript.
type Options struct {
	IsWanted bool

	incident, reason string
	exportDir        string
}

// AddFlags declares the flags. usage is the help of --transcript.
func (o *Options) AddFlags(cmd *cobra.Command, usage string) {
	flags := cmd.Flags()
	flags.BoolVar(&o.IsWanted, "transcript", false, usage)
	flags.StringVar(&o.incident, "incident", "", "`ID` of the open incident for which you need the transcript")
	flags.StringVar(&o.reason, "reason", "", "reason why you need the transcript, recorded in the audit log")
	flags.StringVar(&o.exportDir, "export", "", "write the transcript to this `folder`, as one ATIF 1.6 file for each session")
}

// Check rejects the flags that have no effect without --transcript.
func (o *Options) Check(cmd *cobra.Command) error {
	for _, name := range []string{"export", "incident", "reason"} {
		if cmd.Flags().Changed(name) && !o.IsWanted {
			return term.Usagef("Add --transcript.", "The flag --%s applies only to transcripts.", name)
		}
	}
	if cmd.Flags().Changed("export") && o.exportDir == "" {
		return term.Usagef("Name a folder, such as --export transcripts.", "The value of --export is empty.")
	}
	return nil
}

// Show reads the transcript of a session, a request or an evidence snapshot, and prints or exports it.
func (o *Options) Show(c *term.Command, cmd *cobra.Command, read api.TranscriptRead) error {
	if strings.TrimSpace(o.incident) == "" {
		hint := term.Textf("Add --incident ID. To list the open incidents: %s", term.CommandLine("incidents", "list"))
		return term.Usagef(hint, "You can read a transcript only for an open incident.")
	}
	if err := c.Need(&o.reason, "--reason", "find out what the agent did"); err != nil {
		return err
	}
	read.Incident = o.incident
	read.Reason = o.reason
	client, err := c.Client()
	if err != nil {
		return err
	}
	transcript, raw, err := term.DoWithJSON(cmd.Context(), client, ops.Send(ops.ReadTranscript, read))
	if err != nil {
		return c.RepeatAfterApproval(cmd, err)
	}
	switch {
	case o.exportDir != "":
		err = export(c, &transcript, o.exportDir)
	case c.Output == "json":
		err = c.JSON(raw)
	default:
		printSteps(c, &transcript)
	}
	if err != nil || len(transcript.Missing) == 0 {
		return err
	}
	if c.Output != "json" {
		for _, gap := range transcript.Missing {
			c.PrintWarning("%s", term.Prose(gap.DescribeTranscriptGap()))
		}
	}
	return term.Exits(term.ExitFailed, "the transcript is incomplete")
}

// printSteps prints the steps under a heading for each request.
func printSteps(c *term.Command, t *api.Transcript) {
	if len(t.Steps) == 0 {
		c.Printf("Andon could not read any steps.\n")
		return
	}
	var calls, folded int64
	var previous *api.TranscriptStep
	for i := range t.Steps {
		step := &t.Steps[i]
		if step.Kind == string(wirestep.ToolCall) {
			calls++
		}
		if step.Repeated {
			folded++
			continue
		}
		// After a failover, one request has a withheld response and a served one.
		if step.Session == api.SystemPromptsSession && step.Request == "" {
			c.Printf("%s  First request to %s with this system prompt\n", step.At.Local().Format(time.DateTime), term.Tidy(step.Model))
		} else if previous == nil || step.Request != previous.Request || step.Outcome != previous.Outcome {
			printRequestHeading(c, step, previous == nil)
		}
		c.PrintTranscriptStep(step.Kind, step.Tool, step.Text, describeMarks(step))
		previous = step
	}
	c.Printf("\nThe transcript has %s, including %s.\n", words.Plural(int64(len(t.Steps)), "step"), words.Plural(calls, "tool call"))
	if folded > 0 {
		c.Printf("Andon folded %s. Use -o json or --export to see every step.\n", words.Plural(folded, "exact repeat"))
	}
}

// describeMarks says which rules a tool call matches, and how often the agent made it.
func describeMarks(step *api.TranscriptStep) string {
	var danger string
	if rules := step.ListRules(); len(rules) > 0 {
		danger = "dangerous: " + term.Tidy(strings.Join(rules, ", "))
	}
	return words.Join("; ", danger, api.DescribeRepeats(1, step.Times))
}

func printRequestHeading(c *term.Command, step *api.TranscriptStep, isFirst bool) {
	if !isFirst {
		c.Printf("\n")
	}
	outcome := strings.ReplaceAll(step.Outcome, "_", " ")
	c.Printf("%s  %s  %s  session %q\n", step.At.Local().Format(time.DateTime), term.Tidy(step.Request), term.Status(term.Tidy(outcome)), step.Session)
}
