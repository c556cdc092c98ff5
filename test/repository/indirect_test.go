package repository

import (
	"go/ast"
	"strings"
	"testing"
)

// mayReachControl has the clients that depend on packages of the control plane, with the reason for each.
var mayReachControl = map[string]string{
	"internal/cli":        "it assembles all commands, including those of cli/record",
	"internal/cli/record": "andon ledger read folds an exported ledger with the control plane's own state",
}

// A change to the control plane must not recompile the commands and pages that only call its API.
func TestImports_ClientsDoNotReachTheControlPlane(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for dir := range all {
		if !isUnder(dir, "internal/cli", "internal/console", "internal/app/config") {
			continue
		}
		chain := findChainToControl(all, dir, map[string]bool{})
		if chain != "" && mayReachControl[dir] == "" {
			t.Errorf("%s must not depend on the control plane, but it does: %s", dir, chain)
		}
	}
	for dir := range mayReachControl {
		if findChainToControl(all, dir, map[string]bool{}) == "" {
			t.Errorf("%s no longer depends on the control plane; remove it from mayReachControl", dir)
		}
	}
}

// findChainToControl returns imports that lead from a package to one of the control plane; "" if there are none.
func findChainToControl(all map[string][]*ast.File, dir string, visited map[string]bool) string {
	if isUnder(dir, "internal/control") {
		return dir
	}
	visited[dir] = true
	for _, path := range imports(all[dir]) {
		imported, ours := strings.CutPrefix(path, "andon/")
		if !ours || visited[imported] {
			continue
		}
		if rest := findChainToControl(all, imported, visited); rest != "" {
			return dir + " → " + rest
		}
	}
	return ""
}
