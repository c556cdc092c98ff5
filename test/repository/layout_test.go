package repository

import (
	"go/ast"
	"go/token"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/internal/wire/wires"
)

// public lists the folders whose packages other modules can import.
var public = []string{"api", "authority", "correction", "ledger", "order", "plan", "playbook", "recovery", "signaltype", "trigger"}

// importRules says which groups of packages must not import which others. ARCHITECTURE.md explains why.
var importRules = []struct {
	from, never []string
}{
	{
		from:  append([]string{"internal/ops", "internal/domain", "internal/wire", "internal/lib", "internal/sim"}, public...),
		never: []string{"internal/gateway", "internal/control", "internal/cli", "internal/console", "internal/app"},
	},
	{from: []string{"internal/lib", "internal/wire"}, never: []string{"internal/domain", "api", "plan"}},
	{from: []string{"internal/gateway"}, never: []string{"internal/control", "internal/cli", "internal/console", "internal/app"}},
	{from: []string{"internal/control"}, never: []string{"internal/gateway", "internal/cli", "internal/console", "internal/app"}},
	{from: []string{"internal/cli", "internal/console"}, never: []string{"internal/gateway", "internal/control"}},
	{from: append([]string{"cmd", "internal"}, public...), never: []string{"test"}},
}

func TestImports_FollowTheRulesBetweenGroups(t *testing.T) {
	t.Parallel()
	for dir, files := range packages(t) {
		for _, path := range imports(files) {
			imported, ours := strings.CutPrefix(path, "andon/")
			for _, rule := range importRules {
				if ours && isUnder(dir, rule.from...) && isUnder(imported, rule.never...) {
					t.Errorf("%s must not import %s; see the import rules in ARCHITECTURE.md", dir, imported)
				}
			}
		}
	}
}

// lowServices has the services that most others depend on, with the only services that each may import.
var lowServices = map[string][]string{
	"internal/control/platform/registry": nil,
	"internal/control/platform/fleet":    {"internal/control/platform/registry", "internal/control/platform/audit"},
}

func TestImports_RegistryAndFleetStayBelowTheFeatures(t *testing.T) {
	t.Parallel()
	for dir, allowed := range lowServices {
		files := packages(t)[dir]
		if len(files) == 0 {
			t.Errorf("%s has no files; correct lowServices", dir)
		}
		for _, path := range imports(files) {
			imported := strings.TrimPrefix(path, "andon/")
			isService := isUnder(imported, "internal/control") && !isUnder(imported, "internal/control/core", "internal/control/entry", "internal/control/state")
			if isService && !slices.Contains(allowed, imported) {
				t.Errorf("%s must not import %s. Put the new code in a package above it. If a verdict needs the fact, add it to fleet.Dependencies.", dir, imported)
			}
		}
	}
}

func imports(files []*ast.File) []string {
	var paths []string
	for _, f := range files {
		for _, spec := range f.Imports {
			paths = append(paths, strings.Trim(spec.Path.Value, `"`))
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

func TestRoot_HasNoNewFolders(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("git", "-C", root, "ls-files").Output()
	if err != nil {
		t.Skip("this copy of the source is not a git repository")
	}
	known := append([]string{".ci", "cmd", "docs", "internal", "packaging", "test", "tools"}, public...)
	for file := range strings.Lines(string(out)) {
		if folder, _, ok := strings.Cut(file, "/"); ok && !slices.Contains(known, folder) {
			t.Errorf("%s is a new folder at the root; put implementation under internal", folder)
			known = append(known, folder)
		}
	}
}

func TestEveryPackageSaysWhatItPromises(t *testing.T) {
	for dir, files := range packages(t) {
		doc := ""
		for _, f := range files {
			if f.Doc != nil {
				doc = f.Doc.Text()
			}
		}
		name := files[0].Name.Name
		if want := "Package " + name + " "; name != "main" && !strings.HasPrefix(doc, want) {
			t.Errorf("%s: no package comment that starts with %q", dir, want)
		}
		if name == "main" && doc == "" {
			t.Errorf("%s: no comment says what the program does", dir)
		}
		if name == "util" || name == "common" || name == "helpers" || name == "types" {
			t.Errorf("%s: a package is a noun of the domain", dir)
		}
	}
}

// TestOnlyWireKnowsProvidersByName checks that only package wire depends on which provider's
// API is used.
func TestOnlyWireKnowsProvidersByName(t *testing.T) {
	name := regexp.MustCompile("^[\"`](" + strings.Join(wires.Names(), "|") + ")([.][a-zA-Z._]*)?[\"`]$")
	for dir, files := range packages(t) {
		if isUnder(dir, "internal/wire", "internal/sim", "test") {
			continue
		}
		for _, f := range files {
			look := func(compared ...ast.Expr) {
				for _, e := range compared {
					ast.Inspect(e, func(n ast.Node) bool {
						if lit, ok := n.(*ast.BasicLit); ok && name.MatchString(lit.Value) {
							t.Errorf("%s compares something with %s: say in a field of wire.Traits, or in a function of package wires, what is different there", dir, lit.Value)
						}
						return true
					})
				}
			}
			ast.Inspect(f, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.BinaryExpr:
					if n.Op == token.EQL || n.Op == token.NEQ {
						look(n.X, n.Y)
					}
				case *ast.CaseClause:
					look(n.List...)
				case *ast.CallExpr: // strings.HasPrefix, slices.Contains, …
					look(n.Args...)
				}
				return true
			})
		}
	}
}

func TestPurePackagesDoNoIO(t *testing.T) {
	t.Parallel()
	pure := []string{"correction", "recovery", "internal/wire", "internal/domain/effect", "internal/domain/recovery/watch",
		"internal/lib/list", "internal/lib/textfile", "internal/lib/yamlfile"}
	for dir, files := range packages(t) {
		if !isUnder(dir, pure...) && dir != "internal/domain/recovery" {
			continue
		}
		for _, path := range imports(files) {
			switch path {
			case "os", "net", "database/sql", "log/slog", "encoding/json":
				t.Errorf("%s imports %s: the package has to be free of I/O", dir, path)
			}
		}
	}
}

func TestFilesStayReadable(t *testing.T) {
	t.Parallel()
	for _, files := range packages(t) {
		for _, f := range files {
			if file := fset.File(f.Package); file.LineCount() > 500 {
				t.Errorf("%s has %d lines: split it so that each file has one job", file.Name(), file.LineCount())
			}
		}
	}
}
