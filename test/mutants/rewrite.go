package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

const probePackage = "andon/test/mutants/probe"

// The kinds of mutants.
const (
	droppedGuard   = "guard"    // The condition of an if or a case is false.
	droppedError   = "error"    // The same, if the whole condition is err != nil.
	droppedOperand = "operand"  // An operand of && is true, or an operand of || is false.
	reversed       = "reversed" // A condition has the opposite value.
	movedBoundary  = "boundary" // For example, < becomes <=.
)

var kinds = []string{droppedGuard, droppedError, droppedOperand, reversed, movedBoundary}

// boundaries has the probe's function for each comparison, and the operator that it changes to.
var boundaries = map[token.Token]struct{ function, mutated string }{
	token.LSS: {"Less", "<="},
	token.LEQ: {"AtMost", "<"},
	token.GTR: {"Greater", ">="},
	token.GEQ: {"AtLeast", ">"},
}

// A mutant is one change to one condition.
type mutant struct {
	id       int
	name     string // FILE:LINE:COLUMN:KIND
	kind     string
	file     string
	function string
	original string // the whole condition
	mutated  string

	subject  *subject
	reached  bool    // Some test has evaluated the expression.
	triggers []*test // the tests in which the mutant would have changed a value
}

// A rewriter puts all mutants of one file into its source, each as a call of package probe around
// the original expression. The calls keep the order of evaluation, the short circuits and the line numbers.
type rewriter struct {
	file    *token.File
	decls   []ast.Decl
	source  string
	firstID int
	mutants []*mutant

	condition ast.Expr // the outermost condition that is being rewritten
}

// rewriteFile returns the source with all its mutants, which it numbers from firstID.
func rewriteFile(path, source string, firstID int) (string, []*mutant, error) {
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, path, source, parser.SkipObjectResolution)
	if err != nil {
		return "", nil, err
	}
	r := &rewriter{file: files.File(parsed.Pos()), decls: parsed.Decls, source: source, firstID: firstID}
	body := r.rewriteChildren(parsed)
	if len(r.mutants) == 0 {
		return source, nil, nil
	}
	rewritten := r.text(parsed.FileStart, parsed.Pos()) + body + r.text(parsed.End(), parsed.FileEnd)
	afterName := r.file.Offset(parsed.Name.End())
	probeImport := fmt.Sprintf("; import mutantprobe %q", probePackage)
	return rewritten[:afterName] + probeImport + rewritten[afterName:], r.mutants, nil
}

// rewriteChildren returns the source of a node in which every condition below it is rewritten.
func (r *rewriter) rewriteChildren(root ast.Node) string {
	var out strings.Builder
	copied := root.Pos()
	var guards []ast.Expr
	ast.Inspect(root, func(node ast.Node) bool {
		guards = append(guards, listGuards(node)...)
		switch node := node.(type) {
		case *ast.GenDecl:
			return node.Tok != token.CONST // A constant cannot call a function.
		case ast.Expr:
			isGuard := slices.Contains(guards, node)
			if node == root || !isGuard && !isCondition(node) {
				return true
			}
			out.WriteString(r.text(copied, node.Pos()))
			out.WriteString(r.rewriteCondition(node, isGuard))
			copied = node.End()
			return false
		}
		return true
	})
	out.WriteString(r.text(copied, root.End()))
	return out.String()
}

// listGuards returns the conditions with which a statement chooses a branch.
func listGuards(node ast.Node) []ast.Expr {
	var guards []ast.Expr
	switch node := node.(type) {
	case *ast.IfStmt:
		guards = append(guards, node.Cond)
	case *ast.SwitchStmt:
		if node.Tag != nil {
			return nil
		}
		for _, clause := range node.Body.List {
			guards = append(guards, clause.(*ast.CaseClause).List...)
		}
	}
	return guards
}

// isCondition reports whether an expression is a comparison, a conjunction or a disjunction.
func isCondition(expr ast.Expr) bool {
	binary, ok := expr.(*ast.BinaryExpr)
	return ok && binary.Op.Precedence() <= token.EQL.Precedence()
}

// rewriteCondition rewrites a whole condition, and then its parts.
func (r *rewriter) rewriteCondition(condition ast.Expr, isGuard bool) string {
	outer := r.condition
	r.condition = condition
	defer func() { r.condition = outer }()

	original := r.text(condition.Pos(), condition.End())
	id := r.addMutant(reversed, condition.Pos(), condition.End(), "!("+original+")")
	rewritten := callProbe("Not", id, r.rewritePart(condition))
	if !isGuard {
		return rewritten
	}
	kind := droppedGuard
	if original == "err != nil" {
		kind = droppedError
	}
	id = r.addMutant(kind, condition.Pos(), condition.End(), "false")
	return callProbe("False", id, rewritten)
}

// rewritePart rewrites the operands and the comparisons within a condition.
func (r *rewriter) rewritePart(expr ast.Expr) string {
	switch expr := expr.(type) {
	case *ast.ParenExpr:
		return r.text(expr.Pos(), expr.X.Pos()) + r.rewritePart(expr.X) + r.text(expr.X.End(), expr.End())
	case *ast.UnaryExpr:
		return r.text(expr.Pos(), expr.X.Pos()) + r.rewritePart(expr.X)
	case *ast.BinaryExpr:
		if expr.Op == token.LAND || expr.Op == token.LOR {
			left := r.rewriteOperand(expr.X, expr.Op)
			right := r.rewriteOperand(expr.Y, expr.Op)
			return left + r.text(expr.X.End(), expr.Y.Pos()) + right
		}
		if boundary, ok := boundaries[expr.Op]; ok {
			operatorEnd := expr.OpPos + token.Pos(len(expr.Op.String()))
			id := r.addMutant(movedBoundary, expr.OpPos, operatorEnd, boundary.mutated)
			arguments := r.rewriteChildren(expr.X) + "," + r.text(operatorEnd, expr.Y.Pos()) + r.rewriteChildren(expr.Y)
			return callProbe(boundary.function, id, arguments)
		}
	}
	return r.rewriteChildren(expr)
}

// rewriteOperand rewrites one side of && or ||. A chain such as a && b && c has three operands.
func (r *rewriter) rewriteOperand(operand ast.Expr, operator token.Token) string {
	if chain, ok := operand.(*ast.BinaryExpr); ok && chain.Op == operator {
		return r.rewritePart(chain)
	}
	neutral := "False"
	if operator == token.LAND {
		neutral = "True"
	}
	id := r.addMutant(droppedOperand, operand.Pos(), operand.End(), strings.ToLower(neutral))
	return callProbe(neutral, id, r.rewritePart(operand))
}

// addMutant declares a mutant that replaces a part of the current condition, and returns its number.
func (r *rewriter) addMutant(kind string, from, to token.Pos, replacement string) int {
	start := r.condition.Pos()
	end := r.condition.End()
	m := &mutant{
		id:       r.firstID + len(r.mutants),
		name:     fmt.Sprintf("%s:%s", r.file.Position(from), kind),
		kind:     kind,
		file:     r.file.Name(),
		function: r.findFunction(from),
		original: joinLines(r.text(start, end)),
		mutated:  joinLines(r.text(start, from) + replacement + r.text(to, end)),
	}
	r.mutants = append(r.mutants, m)
	return m.id
}

// findFunction returns the name of the function around a position, or "var" outside functions.
func (r *rewriter) findFunction(pos token.Pos) string {
	for _, decl := range r.decls {
		function, ok := decl.(*ast.FuncDecl)
		if ok && function.Pos() <= pos && pos < function.End() {
			return function.Name.Name
		}
	}
	return "var"
}

func (r *rewriter) text(from, to token.Pos) string {
	return r.source[r.file.Offset(from):r.file.Offset(to)]
}

func callProbe(function string, id int, arguments string) string {
	return fmt.Sprintf("mutantprobe.%s(%d, %s)", function, id, arguments)
}

func joinLines(text string) string {
	return strings.Join(strings.Fields(text), " ")
}
