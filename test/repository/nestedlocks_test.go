package repository

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

const corePackage = "andon/internal/control/core"

// stateReaders are the functions that call their argument with the state's lock held.
var stateReaders = []string{"(*" + corePackage + ".Core).View", corePackage + ".Read", corePackage + ".ReadPair"}

// TestStateLock_IsNeverNested follows the calls inside View and Read. If one of them takes the lock again while a
// command waits for it, the control plane hangs permanently, and takes no more stops.
func TestStateLock_IsNeverNested(t *testing.T) {
	t.Parallel()
	graph := map[string][]string{}  // the functions that each function calls
	inside := map[string][]string{} // the same for each position of a reader
	for dir, p := range typedPackages(t) {
		if !isUnder(dir, "internal/control", "internal/app") {
			continue
		}
		for _, f := range p.files {
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncDecl:
					if n.Body != nil {
						graph[p.info.Defs[n.Name].(*types.Func).FullName()] = listCalls(p.info, n.Body)
					}
				case *ast.CallExpr:
					if !slices.Contains(stateReaders, nameCallee(p.info, n.Fun)) {
						break
					}
					position := fset.Position(n.Pos()).String()
					if read, isLiteral := n.Args[len(n.Args)-1].(*ast.FuncLit); isLiteral {
						inside[position] = listCalls(p.info, read.Body)
					} else {
						inside[position] = []string{nameCallee(p.info, n.Args[len(n.Args)-1])}
					}
				}
				return true
			})
		}
	}
	if len(inside) < 300 {
		t.Fatalf("only %d readers were found", len(inside))
	}
	for position, calls := range inside {
		if path := findLocking(graph, calls, map[string]bool{}); path != nil {
			t.Errorf("%s: the state is locked again through %s", position, strings.Join(path, ", "))
		}
	}
}

// nameCallee returns the full name of the function that an expression refers to, or "".
func nameCallee(info *types.Info, e ast.Expr) string {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	name, _ := e.(*ast.Ident)
	if function, ok := info.Uses[name].(*types.Func); ok {
		// The probes are the one service that fleet calls through an interface.
		return strings.Replace(function.Origin().FullName(), "(andon/internal/control/platform/fleet.Probes)", "(*andon/internal/control/execution/probes.Service)", 1)
	}
	return ""
}

// listCalls returns the functions that a body calls before it returns. It leaves out what runs in another goroutine,
// and function literals that are stored or returned.
func listCalls(info *types.Info, body *ast.BlockStmt) (calls []string) {
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt, *ast.FuncLit:
			return false
		case *ast.CallExpr:
			callee := nameCallee(info, n.Fun)
			calls = append(calls, callee)
			if startsGoroutine(callee) {
				return false
			}
			for _, e := range append([]ast.Expr{n.Fun}, n.Args...) {
				if literal, ok := e.(*ast.FuncLit); ok {
					calls = append(calls, listCalls(info, literal.Body)...)
				}
			}
		}
		return true
	})
	return calls
}

func startsGoroutine(callee string) bool {
	return slices.ContainsFunc([]string{".Go", ".AfterFunc", ".Core).Background", ".Core).Service"}, func(end string) bool { return strings.HasSuffix(callee, end) })
}

// findLocking returns a chain of calls that ends with taking the state's lock, or nil.
func findLocking(graph map[string][]string, calls []string, visited map[string]bool) []string {
	for _, callee := range calls {
		if slices.Contains(stateReaders, callee) || callee == "(*"+corePackage+".Core).Lock" {
			return []string{callee}
		}
		if visited[callee] {
			continue
		}
		visited[callee] = true
		if path := findLocking(graph, graph[callee], visited); path != nil {
			return append([]string{callee}, path...)
		}
	}
	return nil
}
