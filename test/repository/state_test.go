package repository

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// TestOnlyFoldsChangeTheState looks for assignments to fields of package state's types in
// other packages. The state must only depend on the ledger.
func TestOnlyFoldsChangeTheState(t *testing.T) {
	t.Parallel()
	checked := 0
	for dir, p := range typedPackages(t) {
		if !strings.HasPrefix(dir, "internal/control/") || isUnder(dir, "internal/control/state", "internal/control/entry") {
			continue
		}
		info, files := p.info, p.files
		written := func(e ast.Expr) {
			sel, ok := ast.Unparen(e).(*ast.SelectorExpr)
			if !ok || info.Selections[sel] == nil {
				return
			}
			checked++
			if f := info.Selections[sel].Obj(); f.Pkg() != nil && folded(f.Pkg().Path()) && !copied(info, sel.X) && !drafted(info, sel.X) {
				t.Errorf("%s: %s is changed outside of package state", fset.Position(sel.Pos()), types.ExprString(sel))
			}
		}
		for _, f := range files {
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.AssignStmt:
					if n.Tok != token.DEFINE {
						for _, e := range n.Lhs {
							written(e)
						}
					}
				case *ast.IncDecStmt:
					written(n.X)
				}
				return true
			})
		}
	}
	if checked < 100 {
		t.Errorf("only %d assignments were looked at", checked)
	}
}

// folded reports whether a package has a part of the state.
func folded(path string) bool {
	return isUnder(path, "andon/internal/control/state") && !isUnder(path, "andon/internal/control/state/open", "andon/internal/control/state/permit")
}

// drafted reports whether an expression is part of an entry that is not written yet, or of
// a request's caller.
func drafted(info *types.Info, e ast.Expr) bool {
	t := info.TypeOf(e)
	if p, ok := t.Underlying().(*types.Pointer); ok {
		t = p.Elem()
	}
	if n, ok := t.(*types.Named); ok && (strings.HasSuffix(n.Obj().Name(), "Body") || n.Obj().Name() == "Caller") {
		return true
	}
	sel, ok := ast.Unparen(e).(*ast.SelectorExpr)
	return ok && drafted(info, sel.X)
}

// copied reports whether an expression is a local variable or part of one, so that
// assignments to it change nothing else.
func copied(info *types.Info, e ast.Expr) bool {
	if _, pointer := info.TypeOf(e).Underlying().(*types.Pointer); pointer {
		return false
	}
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return true
	case *ast.SelectorExpr:
		return copied(info, e.X)
	}
	return false
}
