package repository

import (
	"go/ast"
	"go/types"
	"path/filepath"
	"strings"
	"testing"
)

const wordsFolder = "internal/lib/words"

// selectsFromWords reports whether an expression selects the field or method of package words that has a name.
func selectsFromWords(info *types.Info, node ast.Node, name string) bool {
	selector, ok := node.(*ast.SelectorExpr)
	if !ok || selector.Sel.Name != name {
		return false
	}
	selected := info.Uses[selector.Sel]
	return selected != nil && selected.Pkg() != nil && selected.Pkg().Path() == "andon/"+wordsFolder
}

func TestActions_OnlyLegacyFilesReadTheirWords(t *testing.T) {
	t.Parallel()
	allowed := 0
	for dir, p := range typedPackages(t) {
		for _, file := range p.files {
			mayRead := dir == wordsFolder || strings.HasPrefix(filepath.Base(fset.Position(file.Pos()).Filename), "legacy")
			for node := range ast.Preorder(file) {
				switch {
				case !selectsFromWords(p.info, node, "Args"):
				case mayRead:
					allowed++
				default:
					t.Errorf("%s: read the action's values by name, with Get, List or Has", fset.Position(node.Pos()))
				}
			}
		}
	}
	if allowed == 0 {
		t.Error("the test finds no use of Args, not even in package words")
	}
}

func TestActions_OfTheControlPlaneHaveNamedValues(t *testing.T) {
	t.Parallel()
	for dir, p := range typedPackages(t) {
		if dir != "api" && dir != wordsFolder && !strings.HasPrefix(dir, "internal/control") && !strings.HasPrefix(dir, "internal/domain") {
			continue
		}
		for _, file := range p.files {
			ast.Inspect(file, func(node ast.Node) bool {
				call, isCall := node.(*ast.CallExpr)
				if !isCall {
					return true
				}
				if selectsFromWords(p.info, call.Fun, "With") && len(call.Args) > 0 || selectsFromWords(p.info, call.Fun, "On") && len(call.Args) > 1 {
					t.Errorf("%s: add the action's values by name, with methods such as Flag and Operand", fset.Position(call.Pos()))
				}
				return !selectsFromWords(p.info, call.Fun, "Command") // Such an action is only printed.
			})
		}
	}
}
