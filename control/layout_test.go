package control

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// layers lists the packages of the control plane, the lowest first. Each may only import
// those before it.
var layers = []string{
	"entry", "open", "permit", "past", "certs", "signing", "concern", "disclosure", "mention", "state", "core", "operators", "audit", "fleet", "signallog", "traffic", "namedlist", "probes", "related", "trust", "sessions", "monitors", "preview", "callers", "correct", "readiness", "casework", "intake", "reports", "appeals", "legalorders", "statuspages", "measures", "drills", "evaluations",
	"runs", "triggers", "decide", "sealing", "evidence", "retention", "reconcile", "afteractions", "approvals", "restorations", "alerts", "notices", "paging", "overview",
}

// mostLines is how many lines a package may have, without tests.
const mostLines = 5000

func sources(t *testing.T, dir string) (fset *token.FileSet, files []*ast.File) {
	t.Helper()
	fset = token.NewFileSet()
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	must(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(fset, name, nil, parser.SkipObjectResolution)
		must(t, err)
		files = append(files, f)
	}
	return fset, files
}

func TestPackagesStaySmallAndInOrder(t *testing.T) {
	dirs, err := os.ReadDir(".")
	must(t, err)
	for _, d := range dirs {
		if d.IsDir() && d.Name() != "testdata" && !slices.Contains(layers, d.Name()) {
			t.Errorf("control/%s has no place among the layers", d.Name())
		}
	}
	for at, name := range layers {
		fset, files := sources(t, name)
		lines := 0
		for _, f := range files {
			lines += fset.File(f.Package).LineCount()
			for _, imp := range f.Imports {
				path := strings.Trim(imp.Path.Value, `"`)
				if other, ours := strings.CutPrefix(path, "andon/control/"); ours && !slices.Contains(layers[:at], other) || path == "andon/control" {
					t.Errorf("control/%s imports %s, which stands above it", name, path)
				}
			}
		}
		if lines > mostLines {
			t.Errorf("control/%s has %d lines: more than %d", name, lines, mostLines)
		}
	}
}

// TestOnlyFoldsChangeTheState looks for assignments to fields of package state's types in
// other packages. The state must only depend on the ledger.
func TestOnlyFoldsChangeTheState(t *testing.T) {
	out, err := exec.Command("go", "list", "-export", "-deps", "-f", "{{if .Export}}{{.ImportPath}} {{.Export}}{{end}}", ".").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	checked := 0
	for _, name := range layers[slices.Index(layers, "state")+1:] {
		fset, files := sources(t, name)
		conf := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })}
		info := types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}, Types: map[ast.Expr]types.TypeAndValue{}, Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}
		if _, err := conf.Check("andon/control/"+name, fset, files, &info); err != nil {
			t.Fatal(err)
		}
		written := func(e ast.Expr) {
			sel, ok := ast.Unparen(e).(*ast.SelectorExpr)
			if !ok || info.Selections[sel] == nil {
				return
			}
			checked++
			if f := info.Selections[sel].Obj(); f.Pkg() != nil && folded(f.Pkg().Path()) && !copied(&info, sel.X) && !drafted(&info, sel.X) {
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
	name, _ := strings.CutPrefix(path, "andon/control/")
	return slices.Contains(layers[slices.Index(layers, "permit")+1:slices.Index(layers, "state")+1], name)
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
