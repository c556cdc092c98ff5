package repository

import (
	"go/ast"
	"slices"
	"testing"
)

// TestControlKeepsFilesInTheStore checks that the control plane does not use the disk directly, because the next
// leader may run on another machine.
func TestControlKeepsFilesInTheStore(t *testing.T) {
	watched := []string{"os", "io/ioutil", "path/filepath", "andon/internal/lib/durable", "andon/internal/lib/keyfile"}
	harmless := []string{"os.Hostname", "os.ErrDeadlineExceeded", "durable.Suffix", "durable.Full"}
	local := map[string][]string{ // by package, the declarations that may use a file of this machine
		// These files must outlive a restored store.
		"internal/control/records/reconcile": {"OpenErasures", "findCopyPath", "RecoverPolicy", "writeCopy"},
		"internal/control/state":             {"identifyBuild"}, // It reads the running program.
	}
	for dir, p := range typedPackages(t) {
		if !isUnder(dir, "internal/control", "internal/domain/execution/delivery", "internal/lib/blob") {
			continue
		}
		for _, f := range p.files {
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.FuncDecl:
					return !slices.Contains(local[dir], n.Name.Name)
				case *ast.ValueSpec:
					return !slices.Contains(local[dir], n.Names[0].Name)
				case *ast.SelectorExpr:
					if used := p.info.Uses[n.Sel]; used != nil && used.Pkg() != nil && slices.Contains(watched, used.Pkg().Path()) {
						if name := used.Pkg().Name() + "." + used.Name(); !slices.Contains(harmless, name) {
							t.Errorf("%s uses %s. Keep files in core.Config.Store, and add their names to config.PlacementOf.", dir, name)
						}
					}
				}
				return true
			})
		}
	}
}
