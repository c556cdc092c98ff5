package repository

import (
	"go/ast"
	"path/filepath"
	"slices"
	"testing"
)

// readsOwnFiles lists the files of commands that read only what Andon has written itself.
var readsOwnFiles = []string{
	"internal/cli/backup/gateways.go", "internal/cli/drills/fallback.go", "internal/cli/term/loginfile.go", "internal/cli/term/trust.go",
}

// TestCommands_LimitWhatTheyRead checks that a wrong file or an endless input cannot exhaust a command's memory.
func TestCommands_LimitWhatTheyRead(t *testing.T) {
	for dir, files := range packages(t) {
		if !isUnder(dir, "internal/cli") && !isUnder(dir, "cmd") {
			continue
		}
		for _, f := range files {
			name := dir + "/" + filepath.Base(fset.Position(f.Pos()).Filename)
			ast.Inspect(f, func(n ast.Node) bool {
				readsFile := isCallOf(n, "os", "ReadFile") && !slices.Contains(readsOwnFiles, name)
				readsAll := isCallOf(n, "io", "ReadAll") && !isCallOf(n.(*ast.CallExpr).Args[0], "io", "LimitReader")
				if readsFile || readsAll {
					t.Errorf("%s reads without a size limit; use bounded.ReadFile or bounded.ReadAll", fset.Position(n.Pos()))
				}
				return true
			})
		}
	}
}

func isCallOf(n ast.Node, pkg, function string) bool {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	selector, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	id, ok := selector.X.(*ast.Ident)
	return ok && id.Name == pkg && selector.Sel.Name == function
}
