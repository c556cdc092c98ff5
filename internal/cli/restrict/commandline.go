package restrict

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
)

// findCommand returns the command that applies a correction, or nil if no command says exactly that.
func (c *command) findCommand(want *correction.Correction) *words.Action {
	args, ok := arguments(want)
	if !ok || !c.says(args, want) {
		return nil
	}
	return term.CommandLine(args...)
}

// says reads a command the way it will be read, and compares what it would apply.
func (c *command) says(args []string, want *correction.Correction) bool {
	make, ok := map[string]func() *verb{"stop": stopVerb, "block": blockVerb, "allow-only": allowOnlyVerb, "limit": limitVerb, "disable": disableVerb,
		"clamp": clampVerb, "prohibit": prohibitVerb, "filter": filterVerb, "pin": pinVerb}[args[0]]
	if !ok {
		return false
	}
	v := make()
	var o options
	cmd := &cobra.Command{}
	o.add(cmd)
	if v.flags != nil {
		v.flags(cmd)
	}
	if cmd.ParseFlags(args[1:]) != nil {
		return false
	}
	d, err := c.draft(v, &o, cmd.Flags().Args())
	if err != nil {
		return false
	}
	text, err := json.Marshal(d)
	if err != nil {
		return false
	}
	got, err := correction.Parse(text)
	if err != nil {
		return false
	}
	a, err := json.Marshal(got, json.Deterministic(true))
	if err != nil {
		return false
	}
	b, err := json.Marshal(want, json.Deterministic(true))
	return err == nil && string(a) == string(b)
}

// arguments are those of the command that applies a correction, if one can.
func arguments(c *correction.Correction) (args []string, ok bool) {
	scope := c.Scope
	switch p := &c.Params; c.Action() {
	case correction.ActionStop:
		args = []string{"stop", "--level", p.Level}
	case correction.ActionBlock, correction.ActionAllowOnly:
		args = withFlag([]string{c.Command()}, "--linked", csv(p.Linked))
	case correction.ActionProhibit:
		args = useArgs(p)
	case correction.ActionLimit:
		args = rateArgs(p)
	case correction.ActionDisable:
		if plainArgs(p.Disable...) {
			args = append([]string{"disable"}, p.Disable...)
		}
	case correction.ActionClamp:
		args = []string{"clamp"}
		for _, name := range slices.Sorted(maps.Keys(p.Clamp)) {
			args = append(args, name+"="+decimal(p.Clamp[name]))
		}
	case correction.ActionFilter:
		args = filterArgs(p.Filter)
	case correction.ActionPin:
		if len(scope.Models) == 1 && plainArgs(scope.Models[0], p.Pin) {
			args, scope.Models = []string{"pin", scope.Models[0], p.Pin}, nil
		}
	}
	if args == nil {
		return nil, false
	}
	args = append(args, scopeArgs(&scope)...)
	args = withFlag(args, "--incident", c.Incident)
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
	return withFlag([]string{"limit", "--" + strings.ReplaceAll(p.Metric, "_", "-"), value}, "--per", p.Per)
}

func filterArgs(f *correction.Filter) []string {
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
	for _, text := range f.Regexps {
		args = append(args, "--regexp", text)
	}
	if f.Exact {
		args = append(args, "--exact")
	}
	if f.Threshold != 0 {
		args = append(args, "--threshold", decimal(f.Threshold))
	}
	args = withFlag(args, "--in", strings.Join(f.In, ","))
	args = withFlag(args, "--arguments", strings.Join(f.Arguments, ","))
	if f.HoldFor != 0 {
		args = append(args, "--hold-for", f.HoldFor.String())
	}
	args = withFlag(args, "--on-error", f.OnError)
	return append(args, "--action", f.Action)
}

// withFlag appends a flag, unless its value is empty.
func withFlag(args []string, flag, value string) []string {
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

// scopeArgs writes a scope as arguments.
func scopeArgs(s *correction.Scope) (a []string) {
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

// applyByRank returns the command that applies a proposal by its number.
func (s *situation) applyByRank(rank int) *words.Action {
	a := []string{s.Threat}
	scope := s.Scope
	scope.Tools = slices.Concat(s.Tools, scope.Tools)
	if s.UseCase != "" {
		scope.UseCases = []string{s.UseCase}
	}
	a = append(a, scopeArgs(&scope)...)
	for _, f := range []struct{ flag, value string }{{"detector", s.Detector}, {"good-version", s.Version}, {"trusted", csv(s.Trusted)}, {"linked", csv(s.Linked)}, {"incident", s.Incident}} {
		if f.value != "" {
			a = append(a, "--"+f.flag, f.value)
		}
	}
	for _, text := range s.Patterns {
		a = append(a, "--pattern", text)
	}
	reason := cmp.Or(s.Reason, "TEXT")
	return words.Suggest.With(append(a, "--apply", strconv.Itoa(rank), "--reason", reason)...)
}

// csv writes values the way a flag that takes several reads them.
func csv(values []string) string {
	out := make([]string, len(values))
	for i, v := range values {
		if strings.ContainsAny(v, ",\"\n\r") {
			v = `"` + strings.ReplaceAll(v, `"`, `""`) + `"`
		}
		out[i] = v
	}
	return strings.Join(out, ",")
}

// asParams turns parameters into the form in which they go over the wire.
func asParams(p *correction.Params) (term.Params, error) {
	text, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	var out term.Params
	return out, json.Unmarshal(text, &out)
}
