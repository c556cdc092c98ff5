// Package commandline writes a correction as the arguments of the command that applies it.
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

// ListArguments returns the arguments of the command that applies a correction, if one can. They express its action,
// parameters, scope, incident and reason, and none of its other fields.
func ListArguments(c *correction.Correction) (args []string, ok bool) {
	scope := c.Scope
	switch p := &c.Params; c.Action() {
	case correction.ActionStop:
		args = []string{"stop", "--level", p.Level}
		if c.IsFailover() {
			args = []string{"failover"}
		}
	case correction.ActionBlock, correction.ActionAllowOnly:
		args = AppendFlag([]string{c.Command()}, "--linked", JoinValues(p.Linked))
	case correction.ActionProhibit:
		args = useArgs(p)
	case correction.ActionLimit:
		args = rateArgs(p)
	case correction.ActionDisable:
		if disabled := p.ListDisabled(); plainArgs(disabled...) {
			args = append([]string{"disable"}, disabled...)
		}
	case correction.ActionClamp:
		args = []string{"clamp"}
		for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
			args = append(args, name+"="+decimal(p.Clamp[name]))
		}
	case correction.ActionFilter:
		args = filterArgs(p)
	case correction.ActionPin:
		if len(scope.Models) == 1 && plainArgs(scope.Models[0], p.Pin) {
			args, scope.Models = []string{"pin", scope.Models[0], p.Pin}, nil
		}
	}
	if args == nil {
		return nil, false
	}
	args = append(args, ListScopeArguments(&scope)...)
	args = AppendFlag(args, "--incident", c.Incident)
	return append(args, "--reason", c.Reason), true
}

// useArgs returns nil if no command can express p.
func useArgs(p *correction.Params) []string {
	if !plainArgs(p.UseCase) {
		return nil
	}
	args := []string{"prohibit", p.UseCase}
	if p.Basis == "inferred" {
		args = append(args, "--basis", "inferred", "--detector", p.Detector)
	}
	if p.Threshold != 0 {
		args = append(args, "--threshold", decimal(p.Threshold))
	}
	if !p.AcknowledgeBy.IsZero() {
		args = append(args, "--acknowledge-by", p.AcknowledgeBy.UTC().Format(time.RFC3339Nano))
	}
	return args
}

func rateArgs(p *correction.Params) []string {
	value := cmp.Or(p.Amount, strconv.FormatInt(p.Maximum(), 10))
	if p.Window > 0 {
		value += "/" + p.Window.String()
	}
	return AppendFlag([]string{"limit", "--" + strings.ReplaceAll(p.Metric, "_", "-"), value}, "--per", p.Per)
}

func filterArgs(p *correction.Params) []string {
	f := p.Filter
	if f.ByName {
		return toolHoldArgs(f)
	}
	args := []string{"filter", "--direction", f.Direction}
	if f.UsesFingerprint() {
		args = append(args, "--like", f.Like)
	} else if f.Detector != correction.DetectorPatterns {
		args = append(args, "--detector", f.Detector)
	}
	for _, text := range f.Patterns {
		args = append(args, "--pattern", text)
	}
	_, regexps := ready.Split(p)
	for _, text := range regexps {
		args = append(args, "--regexp", text)
	}
	args = AppendFlag(args, "--ready", strings.Join(p.Ready, ","))
	if f.Exact {
		args = append(args, "--exact")
	}
	if f.Threshold != 0 {
		args = append(args, "--threshold", decimal(f.Threshold))
	}
	args = AppendFlag(args, "--in", strings.Join(f.In, ","))
	if p.Ready == nil || ready.ListOwnArguments(f) != nil {
		args = AppendFlag(args, "--arguments", strings.Join(f.Arguments, ","))
	}
	if f.HoldFor != 0 {
		args = append(args, "--hold-for", f.HoldFor.String())
	}
	if f.Lag != 0 {
		args = append(args, "--lag", strconv.Itoa(f.Lag))
	}
	args = AppendFlag(args, "--on-error", f.OnError)
	return append(args, "--action", f.Action)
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
func ListScopeArguments(s *correction.Scope) (a []string) {
	for d := range correction.AllDims.Each() {
		if values := *s.Values(d); d == correction.DimAttributes { // An argument takes only one attribute.
			for _, attribute := range values {
				a = append(a, words.Flag(d.Flag(), attribute)...)
			}
		} else if len(values) > 0 {
			a = append(a, words.Flag(d.Flag(), values...)...)
		}
	}
	if s.When != "" {
		a = append(a, "--when", s.When)
	}
	if s.Unknown != "" {
		a = append(a, "--unknown", s.Unknown)
	}
	if s.All {
		a = append(a, "--all")
	}
	return a
}

// JoinValues writes values the way a flag that takes several reads them.
func JoinValues(values []string) string {
	out := make([]string, len(values))
	for i, v := range values {
		if strings.ContainsAny(v, ",\"\n\r") {
			v = `"` + strings.ReplaceAll(v, `"`, `""`) + `"`
		}
		out[i] = v
	}
	return strings.Join(out, ",")
}

// toolHoldArgs returns the beginning of the command for a filter that holds tools by name.
func toolHoldArgs(f *correction.Filter) []string {
	args := []string{"filter"}
	for _, name := range f.HeldTools() {
		args = append(args, "--tool", name)
	}
	if f.HoldFor != 0 {
		args = append(args, "--hold-for", f.HoldFor.String())
	}
	return append(args, "--action", f.Action)
}
