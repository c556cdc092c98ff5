package console

import (
	"cmp"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/domain/execution/commandline"
	"andon/internal/lib/words"
)

// Command returns the CLI command that sends the same request. If no command can, it returns that for the action's help.
func (s *correctionSummary) Command() string {
	c := &correction.Correction{Kind: s.Kind, Params: s.Params, Scope: s.Scope, Incident: s.Incident, Reason: cmp.Or(s.Reason, "TEXT")}
	c.Scope.Tools = nil // A filter would read --tool as the tool to hold.
	args, ok := commandline.ListArguments(c)
	if c.Params.Instruct != nil {
		args = listInstructArguments(c)
	} else if !ok {
		return words.Command(c.Command(), "--help")
	}
	if len(s.Scope.Tools) > 0 {
		args = append(args, words.Condition("tool", s.Scope.Tools...))
	}
	return words.Command(slices.Concat(args, s.listOptionFlags())...)
}

// listInstructArguments is commandline.ListArguments for a change of the system prompt, which only this form proposes.
func listInstructArguments(c *correction.Correction) []string {
	instruction := c.Params.Instruct
	args := commandline.AppendFlag([]string{c.Command()}, "--add", instruction.Add)
	for _, r := range instruction.Replace {
		args = append(args, "--replace", strings.ReplaceAll(r.Old, "=", `\=`)+"="+r.New)
	}
	args = commandline.AppendFlag(args, "--unseen", instruction.Unseen)
	args = append(args, commandline.ListScopeArguments(&c.Scope)...)
	args = commandline.AppendFlag(args, "--incident", c.Incident)
	return append(args, "--reason", c.Reason)
}

// listOptionFlags returns the flags for the values that commandline.ListArguments leaves out.
func (s *correctionSummary) listOptionFlags() (args []string) {
	addText := func(flag, value string) { args = commandline.AppendFlag(args, flag, value) }
	addIf := func(applies bool, flag ...string) {
		if applies {
			args = append(args, flag...)
		}
	}
	for _, except := range s.Except.Alternatives() {
		for dimension := range correction.AllDims.Each() {
			addIf(except.Has(dimension), "--except", words.Condition(dimension.Flag(), *except.Values(dimension)...))
		}
	}
	addIf(s.Prompt.Common, "--common")
	addIf(s.Share > 0, "--share", formatDecimal(s.Share))
	addIf(s.Shadow(), "--shadow")
	addIf(s.Quiet, "--quiet")
	addIf(s.AcknowledgeIn > 0, "--acknowledge-by", s.AcknowledgeIn.String())
	addIf(s.StartIn > 0, "--start", s.StartIn.String())
	addIf(s.For > 0, "--for", s.For.String())
	addText("--instead-of", s.InsteadOf)
	addText("--on-exceed", s.Params.OnExceed)
	if s.asCorrection().IsFailover() {
		addText("--to", s.Fallback)
	} else {
		addText("--fallback", s.Fallback)
	}
	addText("--ticket", s.Ticket)
	addText("--public-reason", s.PublicReason)
	return args
}
