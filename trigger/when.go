package trigger

import (
	"fmt"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
)

// These are the limits of a When condition.
const (
	maxWhenBytes = 1024
	whenCost     = 10_000 // whenCost limits one evaluation, in CEL's cost units.
)

// whenStrings lists the string variables of a condition. Each has the first result of Signal.Values, or "". The field
// "type" is left out because CEL reserves that name.
var whenStrings = Fields[1:]

var whenEnv = sync.OnceValues(func() (*cel.Env, error) {
	opts := []cel.EnvOption{
		cel.CrossTypeNumericComparisons(true),
		cel.Variable("count", cel.IntType),
		cel.Variable("score", cel.DoubleType),
		cel.Variable("data", cel.MapType(cel.StringType, cel.StringType)),
		cel.Variable("amounts", cel.MapType(cel.StringType, cel.DoubleType)),
	}
	for _, name := range whenStrings {
		opts = append(opts, cel.Variable(name, cel.StringType))
	}
	return cel.NewEnv(opts...)
})

// CheckWhen returns an error if a condition on signals is invalid. A condition is a CEL expression over the strings
// source, severity, title, model, org, user, key, session and network, the numbers count and score, and the maps data
// (strings) and amounts (numbers in whole units). A signal does not count if the condition cannot be evaluated for
// it, for example because it lacks a member of data that the condition reads.
func CheckWhen(expr string) error {
	_, err := compileWhen(expr)
	return err
}

func compileWhen(expr string) (cel.Program, error) {
	if len(expr) > maxWhenBytes {
		return nil, fmt.Errorf("the condition has %d bytes, but at most %d are allowed", len(expr), maxWhenBytes)
	}
	env, err := whenEnv()
	if err != nil {
		return nil, fmt.Errorf("cannot set up the evaluator for trigger conditions: %w", err)
	}
	ast, issues := env.Compile(expr)
	if errs := issues.Errors(); len(errs) > 0 {
		message, _, _ := strings.Cut(errs[0].Message, " (in container")
		if strings.HasPrefix(message, "undeclared reference") {
			message += "; the available fields are " + strings.Join(whenStrings, ", ") +
				", count, score, data.NAME and amounts.NAME"
		}
		return nil, fmt.Errorf("the condition has an error at column %d: %s",
			max(errs[0].Location.Column(), 0)+1, strings.Join(strings.Fields(message), " "))
	}
	if !ast.OutputType().IsExactType(cel.BoolType) {
		return nil, fmt.Errorf("the condition must be true or false, but is of type %s", ast.OutputType())
	}
	program, err := env.Program(ast, cel.EvalOptions(cel.OptOptimize), cel.CostLimit(whenCost))
	if err != nil {
		return nil, fmt.Errorf("the condition cannot be evaluated: %w", err)
	}
	return program, nil
}

// variables provides the fields of a signal to a condition.
type variables struct{ *Signal }

// ResolveName returns the value of a variable.
func (v variables) ResolveName(name string) (any, bool) {
	switch name {
	case "count":
		return types.Int(max(v.Count, 1)), true
	case "score":
		return types.Double(v.Score), true
	case "data":
		return types.NewStringStringMap(types.DefaultTypeAdapter, v.Data), true
	case "amounts":
		wholes := make(map[string]float64, len(v.Amounts))
		for name, n := range v.Amounts {
			wholes[name] = float64(n) / Unit
		}
		return wholes, true
	}
	var one [1]string
	if values := v.Values(name, &one); len(values) > 0 {
		return types.String(values[0]), true
	}
	return types.String(""), true
}

// Parent returns nil, because there is no outer scope.
func (variables) Parent() cel.Activation { return nil }
