package repository

import (
	"go/ast"
	"slices"
	"testing"
)

// responseWriters are the methods of package core that write a response.
var responseWriters = []string{"Raw", "Reply", "Stream"}

// TestNobodyIsAnsweredUnderALock checks that no stream or download is written under a lock, because a client that
// reads slowly would delay every command. Other handlers return their response, which is sent afterwards.
func TestNobodyIsAnsweredUnderALock(t *testing.T) {
	n := 0
	for dir, files := range packages(t) {
		if !isUnder(dir, "internal/control") {
			continue
		}
		for _, f := range files {
			for _, d := range f.Decls {
				fn, ok := d.(*ast.FuncDecl)
				if !ok || fn.Body == nil {
					continue
				}
				n++
				held := false
				for _, st := range fn.Body.List { // calls that a function literal defers run when the literal returns
					if d, ok := st.(*ast.DeferStmt); ok {
						held = held || unlocks(d.Call.Fun)
					}
					ast.Inspect(st, func(x ast.Node) bool {
						if sel, ok := x.(*ast.SelectorExpr); ok && held && slices.Contains(responseWriters, sel.Sel.Name) {
							t.Errorf("%s: %s answers while it holds a lock", dir, fn.Name.Name)
						}
						return true
					})
				}
			}
		}
	}
	if n < 500 {
		t.Fatal("only", n, "functions were looked at")
	}
}

// unlocks reports whether a deferred call releases the lock of the state, of commands, or
// of operators' settings.
func unlocks(f ast.Expr) bool {
	sel, ok := f.(*ast.SelectorExpr)
	if !ok || sel.Sel.Name != "RUnlock" && sel.Sel.Name != "Unlock" {
		return false
	}
	switch of := sel.X.(type) {
	case *ast.Ident:
		return of.Name == "c"
	case *ast.SelectorExpr:
		return slices.Contains([]string{"mu", "Command", "setting"}, of.Sel.Name)
	}
	return false
}
