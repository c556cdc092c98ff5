package correction

import (
	"slices"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
)

// whenOf maps each dimension to the variables that have its values.
var whenOf = map[string][]string{
	"models": {"model"}, "versions": {"version"}, "surfaces": {"surface"}, "orgs": {"org"}, "users": {"user", "users"}, "keys": {"key"}, "tiers": {"tier"},
	"ips": {"ip"}, "countries": {"country"}, "attributes": {"attributes"}, "tools": {"tools"}, "use_cases": {"use_cases"},
	"requests": {"features", "stream", "tools_offered", "generates", "continues", "output_tokens", "input_tokens", "messages", "choices", "reasoning_tokens", "temperature"},
}

// whenAST parses and checks an expression; nil if it is not valid.
func whenAST(expr string) *cel.Ast {
	if expr == "" || len(expr) > MaxWhenBytes {
		return nil
	}
	env, err := whenEnv()
	if err != nil {
		return nil
	}
	a, iss := env.Compile(expr)
	if iss.Err() != nil {
		return nil
	}
	return a
}

// WhenAsks reports whether an expression uses a dimension, given by its name in a scope, such
// as "tiers"; "requests" stands for what a request asks for. An invalid expression uses none.
func WhenAsks(expr, dimension string) bool {
	a := whenAST(expr)
	return a != nil && asksFor(a, whenOf[dimension])
}

// asksFor reports whether an expression has one of the variables.
func asksFor(a *cel.Ast, variables []string) (asks bool) {
	ast.PreOrderVisit(a.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		asks = asks || e.Kind() == ast.IdentKind && slices.Contains(variables, e.AsIdent())
	}))
	return asks
}

// WhenUnknown evaluates an expression for a request whose value of the dimension is unknown.
// sure is false if the result depends on other values of the request.
func WhenUnknown(expr, dimension string) (holds, sure bool) {
	env, err := whenEnv()
	a := whenAST(expr)
	if err != nil || a == nil {
		return false, false
	}
	prg, err := env.Program(a, cel.EvalOptions(cel.OptPartialEval), cel.CostLimit(whenCost))
	if err != nil {
		return false, false
	}
	empty, others := map[string]any{}, []*cel.AttributePatternType(nil)
	for _, v := range whenVars {
		if slices.Contains(whenOf[dimension], v.name) {
			empty[v.name] = v.get(&Request{})
		} else {
			others = append(others, cel.AttributePattern(v.name))
		}
	}
	vars, err := cel.PartialVars(empty, others...)
	if err != nil {
		return false, false
	}
	val, _, err := prg.Eval(vars)
	b, ok := val.(types.Bool)
	return err == nil && ok && bool(b), err == nil && ok
}

// WhenValues returns the texts that an expression compares each variable with, by ==, != and
// in: for org == "acme", "org" has "acme". An invalid expression has none.
func WhenValues(expr string) map[string][]string {
	a := whenAST(expr)
	if a == nil {
		return nil
	}
	values := map[string][]string{}
	ast.PreOrderVisit(a.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() != ast.CallKind || len(e.AsCall().Args()) != 2 {
			return
		}
		if f := e.AsCall().FunctionName(); f != operators.Equals && f != operators.NotEquals && f != operators.In {
			return
		}
		args := e.AsCall().Args()
		for i, arg := range args {
			if arg.Kind() != ast.IdentKind || !slices.Contains(whenNames, arg.AsIdent()) {
				continue
			}
			name := arg.AsIdent()
			for _, v := range literalTexts(args[1-i]) {
				if !slices.Contains(values[name], v) {
					values[name] = append(values[name], v)
				}
			}
		}
	}))
	return values
}

// literalTexts returns the texts of a literal or a list of literals.
func literalTexts(e ast.Expr) (out []string) {
	switch e.Kind() {
	case ast.LiteralKind:
		if s, ok := e.AsLiteral().(types.String); ok {
			out = append(out, string(s))
		}
	case ast.ListKind:
		for _, x := range e.AsList().Elements() {
			out = append(out, literalTexts(x)...)
		}
	}
	return out
}
