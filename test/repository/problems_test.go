package repository

import (
	"go/ast"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"testing"
)

const (
	problemPackage = "andon/internal/domain/monitoring/problem"
	problemType    = "andon/api.WaitingItem"

	// fallbackProblemFinder serves the operators who may read the gateways, but not the problems.
	fallbackProblemFinder = "internal/cli/status/problems.go"
)

// If a client found a problem by itself, the other clients, the API and the alerts would not know of that problem.
func TestProblems_OnlyTheControlPlaneFindsThem(t *testing.T) {
	t.Parallel()
	found := map[string]int{}
	for dir, p := range typedPackages(t) {
		for _, f := range p.files {
			file := path.Join(dir, filepath.Base(fset.File(f.Pos()).Name()))
			isClient := isUnder(dir, "internal/cli", "internal/console") && file != fallbackProblemFinder
			for _, at := range listProblemFindings(p.info, f) {
				found[file]++
				if isClient {
					t.Errorf("%s: a client finds a problem by itself; find it in internal/control/overview, and show the overview's item", fset.Position(at.Pos()))
				}
			}
		}
	}
	if found[fallbackProblemFinder] != 1 {
		t.Errorf("%s finds problems in %d places, want 1", fallbackProblemFinder, found[fallbackProblemFinder])
	}
	if found["internal/control/overview/gateways.go"] == 0 {
		t.Error("no problem was found in the overview, so this test would miss others too")
	}
}

// listProblemFindings returns the places where a file creates a problem, or uses a function that finds problems.
func listProblemFindings(info *types.Info, f *ast.File) (found []ast.Node) {
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CompositeLit:
			if info.TypeOf(n).String() == problemType && slices.ContainsFunc(n.Elts, setsKindOrText) {
				found = append(found, n)
			}
		case *ast.Ident:
			if isProblemFinder(info.Uses[n]) {
				found = append(found, n)
			}
		}
		return true
	})
	return found
}

func setsKindOrText(element ast.Expr) bool {
	field, isNamed := element.(*ast.KeyValueExpr)
	return isNamed && slices.Contains([]string{"Kind", "Says"}, types.ExprString(field.Key))
}

// isProblemFinder reports whether an object is a function of package problem that returns problems.
func isProblemFinder(object types.Object) bool {
	function, isFunction := object.(*types.Func)
	if !isFunction || function.Pkg() == nil || function.Pkg().Path() != problemPackage {
		return false
	}
	for result := range function.Signature().Results().Variables() {
		if name := result.Type().String(); name == problemType || name == "[]"+problemType {
			return true
		}
	}
	return false
}
