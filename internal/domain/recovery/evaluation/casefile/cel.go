package casefile

import (
	"errors"
	"fmt"
	"sync"

	"cel.dev/cel-go/cel"

	"andon/internal/wire/sample"
)

// celCost limits one evaluation, in CEL's cost units.
const celCost = 1_000_000

const variables = "answer, tools, arguments, refused and request"

var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(cel.Variable("answer", cel.StringType), cel.Variable("tools", cel.ListType(cel.StringType)), cel.Variable("arguments", cel.StringType),
		cel.Variable("refused", cel.BoolType), cel.Variable("request", cel.IntType), cel.ASTValidators(cel.ValidateRegexLiterals()))
})

func compile(text string) (cel.Program, error) {
	env, err := environment()
	if err != nil {
		return nil, err
	}
	ast, issues := env.Compile(text)
	if issues.Err() != nil {
		e := issues.Errors()[0]
		return nil, fmt.Errorf("the CEL expression is invalid at character %d: %s; the available variables are %s", e.Location.Column()+1, e.Message, variables)
	}
	if ast.OutputType() != cel.BoolType {
		return nil, errors.New("the CEL expression returns a " + ast.OutputType().String() + ", but must return true for a bad response and false otherwise")
	}
	return env.Program(ast, cel.CostLimit(celCost))
}

// Fails judges the answer to the request with an index, for a file with a CEL judge. An error quotes nothing
// of the answer.
func (f *File) Fails(request int, s sample.Said) (bool, error) {
	out, _, err := f.program.Eval(map[string]any{"answer": s.Text, "tools": s.Tools, "arguments": s.Arguments, "refused": s.Refused, "request": request})
	if err != nil {
		return false, errors.New("the CEL expression that judges responses failed or timed out; check judge.cel in the eval file")
	}
	return out.Value() == true, nil
}
