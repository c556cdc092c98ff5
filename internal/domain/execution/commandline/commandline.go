// Package commandline converts between a correction and the action or command that applies it.
package commandline

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/ready"
	"andon/internal/lib/words"
)

// ListArguments returns the words of NewAction's command, if there is one.
func ListArguments(c *correction.Correction) (args []string, ok bool) {
	action := NewAction(c)
	if action == nil {
		return nil, false
	}
	return action.ListWords(), true
}

// NewAction returns the action that applies a correction, or nil if no command can. It expresses the correction's
// action, parameters, scope, incident and reason, and none of its other fields.
func NewAction(c *correction.Correction) *words.Action {
	var action *words.Action
	scope := c.Scope
	switch p := &c.Params; c.Action() {
	case correction.ActionStop:
		action = startCommand("stop").Flag("level", p.Level)
		if c.IsFailover() {
			action = startCommand("failover")
		}
	case correction.ActionBlock, correction.ActionAllowOnly:
		action = startCommand(c.Command()).ListFlag("linked", p.Linked...)
	case correction.ActionProhibit:
		action = startProhibit(p)
	case correction.ActionLimit:
		action = startLimit(p)
	case correction.ActionDisable:
		if disabled := p.ListDisabled(); plainArgs(disabled...) {
			action = startCommand("disable").Operand("capability", disabled...)
		}
	case correction.ActionClamp:
		action = startCommand("clamp")
		for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
			action = action.Operand("cap", name+"="+decimal(p.Clamp[name]))
		}
	case correction.ActionFilter:
		action = startFilter(p)
	case correction.ActionPin:
		if len(scope.Models) == 1 && plainArgs(scope.Models[0], p.Pin) {
			action = startCommand("pin").Operand("model", scope.Models[0]).Operand("pin", p.Pin)
			scope.Models = nil
		}
	}
	if action == nil {
		return nil
	}
	return addScope(action, &scope).OptionalFlag("incident", c.Incident).Flag("reason", c.Reason)
}

// startCommand returns the action of a command that applies a correction, without further values.
func startCommand(name string) *words.Action {
	return words.ApplyCorrection.New().Operand("command", name)
}

// startProhibit returns the action for a prohibited use without its scope, or nil if no command can express p.
func startProhibit(p *correction.Params) *words.Action {
	if !plainArgs(p.UseCase) {
		return nil
	}
	action := startCommand("prohibit").Operand("use", p.UseCase)
	if p.Basis == "inferred" {
		action = action.Flag("basis", "inferred").Flag("detector", p.Detector)
	}
	if p.Threshold != 0 {
		action = action.Flag("threshold", decimal(p.Threshold))
	}
	if !p.AcknowledgeBy.IsZero() {
		action = action.Flag("acknowledge-by", p.AcknowledgeBy.UTC().Format(time.RFC3339Nano))
	}
	return action
}

// startLimit returns the action for a rate limit without its scope.
func startLimit(p *correction.Params) *words.Action {
	value := cmp.Or(p.Amount, strconv.FormatInt(p.Maximum(), 10))
	if p.Window > 0 {
		value += "/" + p.Window.String()
	}
	return startCommand("limit").Flag(strings.ReplaceAll(p.Metric, "_", "-"), value).OptionalFlag("per", p.Per)
}

// startFilter returns the action for a filter without its scope.
func startFilter(p *correction.Params) *words.Action {
	f := p.Filter
	if f.ByName {
		return startToolHold(f)
	}
	action := startCommand("filter").Flag("direction", f.Direction)
	if f.UsesFingerprint() {
		action = action.Flag("like", f.Like)
	} else if f.Detector != correction.DetectorPatterns {
		action = action.Flag("detector", f.Detector)
	}
	_, regexps := ready.Split(p)
	action = action.Flag("pattern", f.Patterns...).Flag("regexp", regexps...)
	action = action.ListFlag("ready", p.Ready...)
	if f.Exact {
		action = action.Switch("exact")
	}
	if f.Threshold != 0 {
		action = action.Flag("threshold", decimal(f.Threshold))
	}
	action = action.ListFlag("in", f.In...)
	if p.Ready == nil || ready.ListOwnArguments(f) != nil {
		action = action.ListFlag("arguments", f.Arguments...)
	}
	if f.HoldFor != 0 {
		action = action.Flag("hold-for", f.HoldFor.String())
	}
	if f.Lag != 0 {
		action = action.Flag("lag", strconv.Itoa(f.Lag))
	}
	return action.OptionalFlag("on-error", f.OnError).Flag("action", f.Action)
}

// AppendFlag appends a flag, unless its value is empty.
func AppendFlag(args []string, flag, value string) []string {
	if value == "" {
		return args
	}
	return append(args, flag, value)
}

// plainArgs reports whether each value can stand as an argument of its own.
func plainArgs(values ...string) bool {
	return !slices.ContainsFunc(values, func(v string) bool { return strings.ContainsAny(v, "=, \t\n") || strings.HasPrefix(v, "-") })
}

func decimal(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }

// ListScopeArguments writes a scope as arguments.
func ListScopeArguments(s *correction.Scope) []string {
	return addScope(words.ApplyCorrection.New(), s).ListWords()
}

// addScope returns an action with the values of a scope.
func addScope(action *words.Action, s *correction.Scope) *words.Action {
	for d := range correction.AllDims.Each() {
		if d != correction.DimAttributes {
			action = action.Select(d.Flag(), *s.Values(d)...)
			continue
		}
		for _, attribute := range *s.Values(d) { // An argument takes only one attribute.
			action = action.Select(d.Flag(), attribute)
		}
	}
	action = action.OptionalFlag("when", s.When).OptionalFlag("unknown", s.Unknown)
	if s.All {
		action = action.Switch("all")
	}
	return action
}

// startToolHold returns the action for a filter that holds tools by name, without its scope.
func startToolHold(f *correction.Filter) *words.Action {
	action := startCommand("filter").Flag("tool", f.HeldTools()...)
	if f.HoldFor != 0 {
		action = action.Flag("hold-for", f.HoldFor.String())
	}
	return action.Flag("action", f.Action)
}
