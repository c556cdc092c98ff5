package stage

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"andon/correction"
	"andon/internal/lib/field"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// MaxGate is the length of the longest expression, in bytes. Gates have no loops, so it bounds their time, too.
const MaxGate = 1024

// Role is what a gate is for.
type Role int

// The roles.
const (
	Pass   Role = iota // all of its terms, which && joins, must be true
	Breach             // one of its terms, which || joins, suffices
)

// Gate is a compiled expression. It is safe for concurrent use.
type Gate struct {
	role  Role
	terms []term
}

// term is one operand of the outermost && or ||. Each is evaluated alone, so that operators see what each knows.
type term struct {
	text     string
	program  cel.Program
	reads    []string
	divisors []cel.Program // CEL divides 0.0 by 0.0 without an error, and compares the result
	rates    []float64     // the bounds that it gives to under
	rises    bool          // once true, it stays true while counts grow: finds >= 5
}

const underName = "under"

var environment = sync.OnceValues(func() (*cel.Env, error) {
	opts := []cel.EnvOption{cel.ClearMacros(), cel.CrossTypeNumericComparisons(true),
		cel.Function(underName, cel.Overload("under_int_int_double", []*cel.Type{cel.IntType, cel.IntType, cel.DoubleType}, cel.BoolType, cel.FunctionBinding(callUnder)))}
	for name, t := range variables {
		opts = append(opts, cel.Variable(name, t))
	}
	return cel.NewEnv(opts...)
})

// callUnder answers too few calls with an error, which CEL's && and || treat like an unknown value.
func callUnder(args ...ref.Val) ref.Val {
	k, n, p := int64(args[0].(types.Int)), int64(args[1].(types.Int)), float64(args[2].(types.Double))
	if is := Under(k, n, p); is != Unknown {
		return types.Bool(is == Yes)
	}
	return types.NewErr("too few requests so far: with %d found, showing a rate below %s takes %d requests", k, Percent(p), Enough(k, p))
}

type gateKey struct {
	text string
	role Role
}

// compiled keeps gates, since they are evaluated several times a second. It is cleared when it is full.
var compiled = struct {
	sync.Mutex
	gates map[gateKey]*Gate
}{gates: map[gateKey]*Gate{}}

const maxCompiled = 1024

// Compile checks an expression and prepares it.
func Compile(text string, role Role) (*Gate, error) {
	compiled.Lock()
	g := compiled.gates[gateKey{text, role}]
	compiled.Unlock()
	if g != nil {
		return g, nil
	}
	g, err := compile(text, role)
	if err != nil {
		return nil, err
	}
	compiled.Lock()
	defer compiled.Unlock()
	if len(compiled.gates) == maxCompiled {
		clear(compiled.gates)
	}
	compiled.gates[gateKey{text, role}] = g
	return g, nil
}

func compile(text string, role Role) (*Gate, error) {
	if why := field.Text(text, MaxGate); why != "" {
		return nil, errors.New(why)
	}
	env, err := environment()
	if err != nil {
		return nil, err
	}
	parsed, issues := env.Parse(text)
	if issues.Err() != nil {
		return nil, fmt.Errorf("the gate expression is invalid at column %d: %s", issues.Errors()[0].Location.Column()+1, issues.Errors()[0].Message)
	}
	g, tree := &Gate{role: role}, parsed.NativeRep()
	for _, e := range operands(tree.Expr(), []string{Pass: operators.LogicalAnd, Breach: operators.LogicalOr}[role]) {
		t := term{rises: rises(e)}
		if err := t.walk(e); err != nil {
			return nil, err
		}
		if t.text, err = cel.ExprToString(e, tree.SourceInfo()); err != nil {
			return nil, err
		}
		t.text = strings.Join(strings.Fields(strings.ReplaceAll(t.text, `"`, "'")), " ") // the only texts are keys, which have no quotes or spaces
		checked, issues := env.Compile(t.text)
		if issues.Err() != nil {
			return nil, fmt.Errorf("the condition %s is invalid: %s; write rates and times with a decimal point, as in 2.0, and counts without one", t.text, issues.Errors()[0].Message)
		}
		if !checked.OutputType().IsExactType(cel.BoolType) {
			return nil, fmt.Errorf("the condition %s is a number, but must be true or false; compare it with a value, as in errors < 5", t.text)
		}
		if t.program, err = env.Program(checked, cel.EvalOptions(cel.OptPartialEval)); err != nil {
			return nil, err
		}
		for _, call := range ast.MatchDescendants(ast.NavigateAST(checked.NativeRep()), ast.FunctionMatcher(operators.Divide)) {
			whole := checked.NativeRep()
			divisor, err := env.PlanProgram(ast.NewCheckedAST(ast.NewAST(call.AsCall().Args()[1], whole.SourceInfo()), whole.TypeMap(), whole.ReferenceMap()), cel.EvalOptions(cel.OptPartialEval))
			if err != nil {
				return nil, err
			}
			t.divisors = append(t.divisors, divisor)
		}
		g.terms = append(g.terms, t)
	}
	return g, nil
}

// operands returns the expressions that one operator joins.
func operands(e ast.Expr, operator string) (out []ast.Expr) {
	if e.Kind() != ast.CallKind || e.AsCall().FunctionName() != operator {
		return []ast.Expr{e}
	}
	for _, arg := range e.AsCall().Args() {
		out = append(out, operands(arg, operator)...)
	}
	return out
}

// rises reports whether an expression has the form "count > number" or "count >= number".
func rises(e ast.Expr) bool {
	if e.Kind() != ast.CallKind || !slices.Contains([]string{operators.Greater, operators.GreaterEquals}, e.AsCall().FunctionName()) {
		return false
	}
	left, right := e.AsCall().Args()[0], e.AsCall().Args()[1]
	return right.Kind() == ast.LiteralKind && (left.Kind() == ast.IdentKind || left.Kind() == ast.CallKind && left.AsCall().FunctionName() == operators.Index)
}

// functions are those that keep an unknown value unknown, unless the result does not depend on it.
var functions = []string{operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot, operators.Conditional, operators.Equals, operators.NotEquals,
	operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals, operators.Add, operators.Subtract, operators.Multiply, operators.Divide,
	operators.Negate, "double", "int", underName}

// walk notes what an expression reads, and refuses everything that is not known to be safe.
func (t *term) walk(e ast.Expr) error {
	switch e.Kind() {
	case ast.LiteralKind:
		switch e.AsLiteral().(type) {
		case types.Int, types.Double, types.Bool:
			return nil
		}
	case ast.IdentKind:
		return t.read(e.AsIdent(), "")
	case ast.SelectKind:
		of, name := e.AsSelect().Operand().AsIdent(), e.AsSelect().FieldName()
		if of == Signals || of == Eval {
			return t.read(of, name)
		} else if of != "" {
			return t.read(of+"."+name, "")
		}
	case ast.CallKind:
		return t.call(e.AsCall())
	}
	return errors.New("a gate expression can use only variables, numbers, true and false, as in signals['report.customer'] == 0")
}

func (t *term) call(c ast.CallExpr) error {
	name, args := c.FunctionName(), c.Args()
	switch {
	case name == operators.Has || name == operators.In:
		return fmt.Errorf("a gate expression cannot use %q, because missing data could then pass the gate. Compare the value itself, as in signals['report.customer'] == 0", strings.TrimPrefix(name, "@"))
	case name == operators.Index:
		key, _ := args[1].AsLiteral().(types.String)
		if key == "" || args[0].Kind() != ast.IdentKind {
			return errors.New("the name in brackets must be a quoted string, as in eval['faces']")
		}
		return t.read(args[0].AsIdent(), string(key))
	case c.IsMemberFunction() || !slices.Contains(functions, name):
		return fmt.Errorf("a gate expression cannot use %s; the available functions are under, double and int", words.QuoteInput(strings.Trim(name, "_")))
	case name == underName:
		var p types.Double
		if len(args) == 3 {
			p, _ = args[2].AsLiteral().(types.Double)
		}
		if !(p >= 1e-9 && p < 1) {
			return errors.New("the function under() takes two counts and a rate between 0 and 1, as in under(finds, served, 0.001)")
		}
		t.rates = append(t.rates, float64(p))
	case len(args) == 2:
		if err := checkRate(name, args[0], args[1]); err != nil {
			return err
		}
	}
	for _, arg := range args {
		if err := t.walk(arg); err != nil {
			return err
		}
	}
	return nil
}

// mirrored has, for each comparison, the one that says the same with its operands swapped.
var mirrored = map[string]string{operators.Less: operators.Greater, operators.LessEquals: operators.GreaterEquals, operators.Greater: operators.Less,
	operators.GreaterEquals: operators.LessEquals, operators.Equals: operators.Equals, operators.NotEquals: operators.NotEquals}

// checkRate refuses to compare a rate with a number that was meant as a percentage: error_rate > 20 would
// never be breached, and error_rate < 5 would always pass.
func checkRate(operator string, rate, bound ast.Expr) error {
	if mirrored[operator] == "" {
		return nil
	}
	if rate.Kind() == ast.LiteralKind {
		operator, rate, bound = mirrored[operator], bound, rate
	}
	name := rate.AsIdent()
	if rate.Kind() == ast.SelectKind {
		name = rate.AsSelect().Operand().AsIdent() + "." + rate.AsSelect().FieldName()
	}
	var n float64
	switch v := bound.AsLiteral().(type) {
	case types.Int:
		n = float64(v)
	case types.Double:
		n = float64(v)
	}
	if (name == ErrorRate || name == BeforeErrorRate) && (n > 1 || n == 1 && (operator == operators.Greater || operator == operators.LessEquals)) {
		return fmt.Errorf("the rate %s is never above 1, so this comparison would always have the same result; for %g%%, write %.6g", name, n, n/100)
	}
	return nil
}

func (t *term) read(name, key string) error {
	keyed := name == Signals || name == Eval
	switch {
	case variables[name] == nil:
		names := slices.Sorted(maps.Keys(variables))
		if near := correction.Nearest(name, names); near != "" {
			return fmt.Errorf("there is no variable %s in gate expressions; did you mean %s?", words.QuoteInput(name), near)
		}
		return fmt.Errorf("there is no variable %s in gate expressions; use one of %s", words.QuoteInput(name), strings.Join(names, ", "))
	case keyed && key == "":
		return fmt.Errorf("the variable %s needs a name in brackets, as in %s", name, Key(name, "name"))
	case !keyed && key != "":
		return fmt.Errorf("the variable %s is a single value; remove the brackets after it", name)
	case strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`'"\`, r) }):
		return fmt.Errorf("the name %s is invalid; use only ASCII characters, without spaces, quotes or backslashes", words.QuoteInput(key))
	case name == Eval && field.Label(key) != "":
		return fmt.Errorf("no eval can be named %s, because an eval's name %s", words.QuoteInput(key), field.Label(key))
	case keyed:
		name = Key(name, key)
	}
	t.reads = slicesx.AppendUnique(t.reads, name)
	return nil
}

// Reads returns the variables that the gate reads. Some may occur twice.
func (g *Gate) Reads() (names []string) {
	for i := range g.terms {
		names = append(names, g.terms[i].reads...)
	}
	return names
}
