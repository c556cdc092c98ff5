package console

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"andon/internal/lib/slicesx"
	stages "andon/recovery/stage"
)

// gateOption is a condition of a restoration's gate that has a checkbox.
type gateOption struct {
	Name, Label, Value, Unit string
	Eval                     string
	HasValue, Checked        bool

	role       stages.Role
	expression string // without the value
}

// noMatches is how the default gate writes "at most 0 filter matches".
const noMatches, atMostNoMatches = "finds == 0", "finds <= 0"

func listGateOptions(evals []string) []gateOption {
	return append(slicesx.Map(evals, func(name string) gateOption {
		return gateOption{Name: "eval-" + name, Label: "Eval " + name + " passes", Eval: name, Checked: true, expression: stages.Key(stages.Eval, name)}
	}), []gateOption{
		{Name: "probes", Label: "Probes verify that the stage is open", expression: stages.Probes},
		{Name: "pass-errors", Label: "Error rate is below", HasValue: true, Value: "5", Unit: "%", expression: "error_rate < "},
		{Name: "pass-matches", Label: "Filter matches are at most", HasValue: true, Value: "0", expression: "finds <= "},
		{Name: "breach-matches", Label: "Filter matches reach", HasValue: true, Value: "5", role: stages.Breach, expression: "finds >= "},
		{Name: "breach-errors", Label: "Error rate, after 5 errors, exceeds", HasValue: true, Value: "20", Unit: "%",
			role: stages.Breach, expression: "errors >= 5 && error_rate > "},
	}...)
}

// Closes reports whether the condition closes a stage, instead of letting it pass.
func (g gateOption) Closes() bool { return g.role == stages.Breach }

func (g gateOption) formatCondition() (string, error) {
	if !g.HasValue {
		return g.expression, nil
	}
	if g.Unit == "%" {
		share, err := parsePercentage(g.Value)
		return g.expression + strconv.FormatFloat(share, 'f', -1, 64), err
	}
	count, err := strconv.ParseUint(strings.TrimSpace(g.Value), 10, 63)
	if err != nil {
		return "", errors.New("enter a whole number")
	}
	if condition := g.expression + strconv.FormatUint(count, 10); condition != atMostNoMatches {
		return condition, nil
	}
	return noMatches, nil
}

// match returns the value with which the option expresses exactly the given condition.
func (g gateOption) match(condition string) (value string, ok bool) {
	if g.HasValue {
		g.Value = condition[strings.LastIndexByte(condition, ' ')+1:]
	}
	if share, err := strconv.ParseFloat(g.Value, 64); err == nil && g.Unit == "%" {
		g.Value = formatPercentage(share)
	}
	own, err := g.formatCondition()
	return g.Value, err == nil && own == condition
}

// splitGate returns the conditions of a gate. An invalid gate counts as one condition.
func splitGate(expression string, role stages.Role) []string {
	if strings.TrimSpace(expression) == "" {
		return nil
	}
	gate, err := stages.Compile(expression, role)
	if err != nil {
		return []string{expression}
	}
	return slicesx.Map(gate.Evaluate(nil, 0), func(r stages.Reading) string { return r.Text })
}

func joinGate(conditions []string, role stages.Role) string {
	conditions = slices.Clone(conditions)
	for i, condition := range conditions {
		if len(conditions) > 1 && strings.ContainsAny(condition, "|?") {
			conditions[i] = "(" + condition + ")"
		}
	}
	return strings.Join(conditions, []string{stages.Pass: " && ", stages.Breach: " || "}[role])
}

func mergeGates(a, b string, role stages.Role) string {
	return joinGate(slicesx.AppendUnique(splitGate(a, role), splitGate(b, role)...), role)
}

func formatPercentage(share float64) string {
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(100*share, 'f', 12, 64), "0"), ".")
}

// parsePercentage returns a share from 0 to 1. It shifts the exponent, because a division would round twice.
func parsePercentage(text string) (float64, error) {
	share, err := strconv.ParseFloat(strings.Trim(text, " %")+"e-2", 64)
	if err != nil || share < 0 || share > 1 {
		return 0, errors.New("enter a percentage from 0 to 100")
	}
	return share, nil
}
