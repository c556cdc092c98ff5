package repository

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// linkFiles build links between accounts. Those look like conditions but are not arguments of a command.
var linkFiles = []string{"linked.go", "terms.go", "subjects.go"}

// A value that is appended to "user=" is split at its commas when the command is pasted.
func TestConditions_AreNotConcatenated(t *testing.T) {
	t.Parallel()
	endsInCondition := regexp.MustCompile(`[" ](user|org|key|session|tier|ip)="$`)
	for dir, files := range packages(t) {
		if !isUnder(dir, "internal/cli", "internal/console", "internal/control", "internal/domain", "internal/lib/words") {
			continue
		}
		for _, f := range files {
			ast.Inspect(f, func(n ast.Node) bool {
				if text, ok := n.(*ast.BasicLit); ok && text.Kind == token.STRING && endsInCondition.MatchString(text.Value) && isAppendedTo(f, text) {
					if at := fset.Position(text.Pos()); !slices.Contains(linkFiles, filepath.Base(at.Filename)) {
						t.Errorf("%s: a value is appended to %s; use words.Condition", at, text.Value)
					}
				}
				return true
			})
		}
	}
}

// isAppendedTo reports whether a literal stands before a +.
func isAppendedTo(f *ast.File, text *ast.BasicLit) (found bool) {
	ast.Inspect(f, func(n ast.Node) bool {
		sum, ok := n.(*ast.BinaryExpr)
		found = found || ok && sum.Op == token.ADD && sum.X.End() == text.End()
		return !found
	})
	return found
}

func TestSuggestedReasons_UseThePlaceholderTEXT(t *testing.T) {
	t.Parallel()
	other := regexp.MustCompile(`--reason (why\b|"?…)`)
	for dir, files := range packages(t) {
		if !isUnder(dir, "internal/cli", "internal/console", "internal/control", "internal/domain") {
			continue
		}
		for _, f := range files {
			afterFlag := token.NoPos // where the argument after "--reason" begins
			ast.Inspect(f, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok {
					if method, ok := call.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Need" {
						return false // Its arguments are a flag and the question that asks for it.
					}
				}
				if text, ok := n.(*ast.BasicLit); ok {
					if other.MatchString(text.Value) || text.Pos() == afterFlag && (text.Value == `"why"` || text.Value == `"…"`) {
						t.Errorf("%s: write --reason TEXT", fset.Position(text.Pos()))
					}
					if text.Value == `"--reason"` {
						afterFlag = text.End() + token.Pos(len(", "))
					}
				}
				return true
			})
		}
	}
}
