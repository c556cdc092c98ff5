package repository

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// stateMembers are the fields and methods that hold a correction's state as a string.
var stateMembers = []string{
	"andon/internal/control/state.Record.Gone",
	"andon/internal/control/state.Record.StateAt",
	"andon/api.Correction.State",
	"andon/api.ChangePreview.State",
	"andon/api.DecidedCorrection.State",
	"andon/api.IncidentCorrection.State",
	"andon/api.RunCorrection.State",
	"andon/internal/domain/execution/legalorder.Measure.State",
}

// TestCorrectionState_NotComparedAsString keeps decisions on the typed status. The state "active" also
// covers shadow mode and suspended corrections, which code that compares it tends to forget.
func TestCorrectionState_NotComparedAsString(t *testing.T) {
	t.Parallel()
	const home = "internal/control/state/correction.go" // it turns the state into the status
	foundAtHome := false
	for _, p := range typedPackages(t) {
		for _, f := range p.files {
			for _, e := range stateComparisons(p.info, f) {
				if at := fset.Position(e.Pos()); strings.HasSuffix(filepath.ToSlash(at.Filename), home) {
					foundAtHome = true
				} else {
					t.Errorf("%s: %s is compared as a string; use the correction's status", at, types.ExprString(e))
				}
			}
		}
	}
	if !foundAtHome {
		t.Errorf("no comparison was found in %s, so this test would miss others too", home)
	}
}

func TestCorrectionState_NotComparedInConsolePages(t *testing.T) {
	t.Parallel()
	comparison := regexp.MustCompile(`\b(eq|ne) \S*\.State( "\w+")* "(active|scheduled|lifted)"`)
	pages, err := filepath.Glob(filepath.Join(root, "internal/console/pages/*.html"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages were found: %v", err)
	}
	for _, name := range pages {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range comparison.FindAll(text, -1) {
			t.Errorf("%s: {{%s}} compares a string; use the correction's status", name, found)
		}
	}
}

// stateComparisons returns the operands of comparisons and switches that are a correction's state, or a
// variable that was assigned one.
func stateComparisons(info *types.Info, f *ast.File) (found []ast.Expr) {
	copies := map[types.Object]bool{}
	isState := func(e ast.Expr) bool {
		if call, ok := e.(*ast.CallExpr); ok {
			e = call.Fun
		}
		switch e := ast.Unparen(e).(type) {
		case *ast.Ident:
			return copies[info.ObjectOf(e)]
		case *ast.SelectorExpr:
			return info.Selections[e] != nil && slices.Contains(stateMembers, declaredName(info.Selections[e]))
		}
		return false
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if assign, ok := n.(*ast.AssignStmt); ok {
			for i, value := range assign.Rhs {
				if name, ok := assign.Lhs[i].(*ast.Ident); ok && name.Name != "_" && isState(value) {
					copies[info.ObjectOf(name)] = true
				}
			}
		}
		return true
	})
	ast.Inspect(f, func(n ast.Node) bool {
		var operands []ast.Expr
		if b, ok := n.(*ast.BinaryExpr); ok && (b.Op == token.EQL || b.Op == token.NEQ) {
			operands = []ast.Expr{b.X, b.Y}
		} else if s, ok := n.(*ast.SwitchStmt); ok && s.Tag != nil {
			operands = []ast.Expr{s.Tag}
		}
		found = append(found, slices.DeleteFunc(operands, func(e ast.Expr) bool { return !isState(e) })...)
		return true
	})
	return found
}

// declaredName returns a selected member as "package.Type.Member". For a promoted member, Type is the embedded type.
func declaredName(sel *types.Selection) string {
	owner := func(t types.Type) types.Type {
		if p, ok := t.(*types.Pointer); ok {
			t = p.Elem()
		}
		return types.Unalias(t)
	}
	t, path := owner(sel.Recv()), sel.Index()
	for _, i := range path[:len(path)-1] {
		s, ok := t.Underlying().(*types.Struct)
		if !ok {
			return ""
		}
		t = owner(s.Field(i).Type())
	}
	return t.String() + "." + sel.Obj().Name()
}
