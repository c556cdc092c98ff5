package stage

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"

	"andon/internal/lib/words"
	"andon/signaltype"
)

// quantity is a number in a gate, in words.
type quantity struct {
	name     string
	isPlural bool
	format   func(float64) string // writes a value that the quantity is compared with
}

var quantities = map[string]quantity{
	Served:          {"served requests", true, formatNumber},
	Errors:          {"errors", true, formatNumber},
	Cut:             {"responses that are cut off", true, formatNumber},
	Refused:         {"refused requests", true, formatNumber},
	Finds:           {"filter or judge matches", true, formatNumber},
	ErrorRate:       {"the error rate", false, Percent},
	P95:             {"the p95 latency", false, formatMilliseconds},
	BeforeErrorRate: {"the earlier error rate", false, Percent},
	BeforeP95:       {"the earlier p95 latency", false, formatMilliseconds},
}

// comparisons has the verb of each comparison, for a plural and for a singular subject.
var comparisons = map[string][2]string{
	operators.Less:          {"stay below", "stays below"},
	operators.LessEquals:    {"stay at or below", "stays at or below"},
	operators.Greater:       {"exceed", "exceeds"},
	operators.GreaterEquals: {"reach", "reaches"},
	operators.Equals:        {"stay at", "stays at"},
	operators.NotEquals:     {"differ from", "differs from"},
}

var arithmetic = map[string]string{
	operators.Add: "plus", operators.Subtract: "minus", operators.Multiply: "times", operators.Divide: "divided by",
}

func formatNumber(x float64) string       { return strconv.FormatFloat(x, 'f', -1, 64) }
func formatMilliseconds(x float64) string { return formatNumber(x) + " ms" }

// DescribeGate returns a gate, or one of its conditions, in words that can follow "if": "probes succeed, errors stay
// below 5% and no filter or judge matches". A text that words cannot render exactly is returned as it is.
func DescribeGate(expression string) string {
	env, err := environment()
	if err != nil || len(expression) > MaxGate {
		return expression
	}
	parsed, issues := env.Parse(expression)
	if issues.Err() != nil {
		return expression
	}
	return cmp.Or(describeCondition(parsed.NativeRep().Expr()), expression)
}

// describeCondition returns "" if it has no words for a part of the condition.
func describeCondition(e ast.Expr) string {
	name := nameVariable(e)
	of, key := split(name)
	switch {
	case name == Probes:
		return "probes succeed"
	case of == Eval && key != "":
		return "eval " + key + " passes"
	case e.Kind() != ast.CallKind:
		return ""
	}
	call := e.AsCall()
	switch function := call.FunctionName(); function {
	case operators.LogicalAnd, operators.LogicalOr:
		return describeOperands(e, function)
	case underName:
		return describeUnder(call.Args())
	}
	return describeComparison(call)
}

func describeOperands(e ast.Expr, operator string) string {
	var parts []string
	for _, operand := range operands(e, operator) {
		part := describeCondition(operand)
		if part == "" {
			return ""
		}
		if len(operands(operand, operators.LogicalOr)) > 1 {
			part = "(" + part + ")" // "and" binds more tightly than "or".
		}
		parts = append(parts, part)
	}
	if operator == operators.LogicalOr {
		return strings.Join(parts, ", or ")
	}
	return words.And(parts)
}

func describeUnder(args []ast.Expr) string {
	if len(args) != 3 {
		return ""
	}
	part, whole := findQuantity(nameVariable(args[0])), findQuantity(nameVariable(args[1]))
	rate, isNumber := readNumber(args[2])
	if part.name == "" || whole.name == "" || !isNumber {
		return ""
	}
	return fmt.Sprintf("%s are shown to stay below %s of %s", part.name, Percent(rate), whole.name)
}

func describeComparison(call ast.CallExpr) string {
	operator := call.FunctionName()
	verbs, isComparison := comparisons[operator]
	if !isComparison {
		return ""
	}
	name, bound := nameVariable(call.Args()[0]), call.Args()[1]
	subject := findQuantity(name)
	if subject.name == "" {
		return ""
	}
	number, isNumber := readNumber(bound)
	value := describeValue(bound)
	if isNumber {
		value = subject.format(number)
	}
	switch {
	case value == "":
		return ""
	case name == Finds && isNumber && number == 0 && (operator == operators.Equals || operator == operators.LessEquals):
		return "no filter or judge matches"
	case name == ErrorRate && isNumber && operator == operators.Less:
		return "errors stay below " + value
	case subject.isPlural:
		return subject.name + " " + verbs[0] + " " + value
	}
	return subject.name + " " + verbs[1] + " " + value
}

// describeValue words a number, a variable, or one step of arithmetic with them. Otherwise it returns "".
func describeValue(e ast.Expr) string {
	describeSimple := func(e ast.Expr) string {
		number, isNumber := readNumber(e)
		if isNumber {
			return formatNumber(number)
		}
		return findQuantity(nameVariable(e)).name
	}
	if e.Kind() != ast.CallKind || arithmetic[e.AsCall().FunctionName()] == "" {
		return describeSimple(e)
	}
	call := e.AsCall()
	left, right := describeSimple(call.Args()[0]), describeSimple(call.Args()[1])
	if left == "" || right == "" {
		return ""
	}
	return left + " " + arithmetic[call.FunctionName()] + " " + right
}

// nameVariable returns the name of the variable that an expression consists of, as Facts has it, or else "".
func nameVariable(e ast.Expr) string {
	isIndex := e.Kind() == ast.CallKind && e.AsCall().FunctionName() == operators.Index
	if e.Kind() != ast.IdentKind && e.Kind() != ast.SelectKind && !isIndex {
		return ""
	}
	var t term
	if t.walk(e) != nil || len(t.reads) != 1 {
		return ""
	}
	return t.reads[0]
}

// findQuantity returns the zero value if the variable is not a number.
func findQuantity(variable string) quantity {
	of, key := split(variable)
	if of == Signals && key != "" {
		return quantity{signaltype.Many(key), true, formatNumber}
	}
	return quantities[variable]
}

func readNumber(e ast.Expr) (float64, bool) {
	if e.Kind() != ast.LiteralKind {
		return 0, false
	}
	switch value := e.AsLiteral().Value().(type) {
	case int64:
		return float64(value), true
	case float64:
		return value, true
	}
	return 0, false
}

// DescribeValues returns Is in words: "7" if the condition reads one variable, or else "errors: 5, the error rate: 25%".
func (r *Reading) DescribeValues() string {
	pairs := strings.Split(r.Is, ", ")
	var parts []string
	for _, pair := range pairs {
		variable, value, isPair := strings.Cut(pair, " = ")
		if !isPair {
			return r.Is
		}
		q := findQuantity(variable)
		number, err := strconv.ParseFloat(value, 64)
		if err == nil && q.format != nil {
			value = q.format(number)
		}
		value = cmp.Or(map[string]string{"true": string(Yes), "false": string(No)}[value], value)
		if len(pairs) > 1 {
			value = cmp.Or(q.name, DescribeGate(variable)) + ": " + value
		}
		parts = append(parts, value)
	}
	return strings.Join(parts, ", ")
}
