package app

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/wire/wires"
)

const root = ".."

// packages returns the Go files of each folder, without tests.
func packages(t *testing.T) map[string][]*ast.File {
	t.Helper()
	out := map[string][]*ast.File{}
	fset := token.NewFileSet()
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		base := d.Name()
		if d.IsDir() && name != root && (strings.HasPrefix(base, ".") || base == "testdata" || base == "node_modules" || base == "bin" || base == "andon-data") {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(base, ".go") || strings.HasSuffix(base, "_test.go") {
			return nil
		}
		f, err := parser.ParseFile(fset, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		if ignored(f) {
			return nil
		}
		rel, err := filepath.Rel(root, filepath.Dir(name))
		out[filepath.ToSlash(rel)] = append(out[filepath.ToSlash(rel)], f)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(out) < 8 {
		t.Fatalf("only %d packages were found: the test looks in the wrong place", len(out))
	}
	return out
}

// ignored reports whether no build includes a file.
func ignored(f *ast.File) bool {
	for _, g := range f.Comments {
		if g.Pos() > f.Package {
			break
		}
		for _, c := range g.List {
			if c.Text == "//go:build ignore" || c.Text == "//go:build deps" {
				return true
			}
		}
	}
	return false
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

// may lists which other packages each package may import. Imports only point down.
var may = map[string][]string{
	"correction": {"field"},
	"wire":       {"correction"},
	"field":      {},
	"words":      {},
	"guard":      {},
	"durable":    {},
	"detect":     {"guard"},
	"keyring":    {},
	"textfile":   {},
	"schema":     {},
	"yamlfile":   {"correction", "textfile"},
	"list":       {"correction", "textfile"},
	"propose":    {"correction"},
	"signaltype": {"correction"},
	"trigger":    {},
	"ledger":     {"durable", "witness"},
	"witness":    {"durable"},
	"bus":        {},
	"credential": {"durable"},
	"sim":        {},
	"order":      {"correction", "durable"},
	"recovery":   {"correction", "field", "incident", "order", "words"}, // plan, playbook and api: only recovery/stage
	"drill":      {"api", "correction", "field", "incident", "ledger", "order", "plan", "probe", "words", "yamlfile"},
	"evaluation": {"api", "correction", "detect", "field", "guard", "incident", "ledger", "order", "plan", "probe", "wire", "words", "yamlfile"},
	"probe":      {"api", "words", "correction", "detect", "ledger", "order", "wire"},
	"gateway":    {"probe", "sim", "bus", "correction", "detect", "durable", "guard", "list", "order", "textfile", "wire", "witness", "signaltype"},
	"authority":  {"correction", "words"},
	"blob":       {"durable"},
	"people":     {"authority"},
	"plan":       {"recovery", "notice", "field", "authority", "correction", "playbook", "propose", "schema", "textfile", "yamlfile", "signaltype", "trigger"},
	"playbook":   {"recovery", "field", "correction", "openc2", "textfile"},
	"incident":   {"field", "authority", "correction", "words"},
	"triage":     {"authority", "correction", "incident", "plan", "signaltype", "trigger", "words"},
	"notice":     {"correction", "field", "incident", "words", "plan"}, // plan: only notice/thread
	"delivery":   {"durable", "notice", "words"},
	"openc2":     {"correction"},
	"api":        {"recovery", "notice", "field", "authority", "correction", "credential", "incident", "ledger", "order", "plan", "playbook", "propose", "schema", "signaltype", "words"},
	"report":     {"ledger"},
	"appeal":     {"api", "ledger", "order", "report"},
	"legalorder": {"api", "correction", "field", "incident", "ledger", "words"},
	"statuspage": {"durable"},

	"afteraction": {"notice", "signaltype", "api", "appeal", "correction", "field", "incident", "ledger", "measure", "plan", "playbook", "probe", "recovery", "trigger", "words", "yamlfile"},

	"measure":   {"api", "ledger", "words"},
	"custody":   {"api", "authority", "correction", "ledger", "words"},
	"control":   {"evaluation", "recovery", "afteraction", "appeal", "legalorder", "statuspage", "field", "drill", "probe", "wire", "notice", "delivery", "measure", "report", "api", "custody", "authority", "blob", "credential", "incident", "openc2", "people", "plan", "playbook", "bus", "correction", "detect", "durable", "guard", "ledger", "list", "order", "propose", "textfile", "trigger", "witness", "words", "signaltype", "triage"},
	"console":   {"textfile", "recovery", "afteraction", "appeal", "drill", "probe", "notice", "playbook", "trigger", "people", "report", "api", "authority", "correction", "incident", "order", "plan", "propose", "words", "signaltype"},
	"app":       {"afteraction", "notice", "playbook", "appeal", "incident", "delivery", "measure", "api", "console", "durable", "authority", "keyring", "people", "plan", "bus", "control", "credential", "correction", "gateway", "ledger", "order", "sim", "textfile", "wire", "witness", "yamlfile"},
	"cli":       {"yamlfile", "evaluation", "recovery", "afteraction", "appeal", "legalorder", "statuspage", "drill", "wire", "probe", "notice", "api", "custody", "durable", "app", "credential", "authority", "incident", "openc2", "people", "plan", "playbook", "propose", "correction", "ledger", "list", "order", "textfile", "witness", "words", "signaltype"},
	"demo":      {"afteraction", "api", "app", "correction", "incident", "ledger", "plan", "recovery", "sim", "words"},
	"cmd":       {"app", "cli", "demo"},
	"packaging": {"app", "cli"},
}

func TestImportsOnlyPointDown(t *testing.T) {
	for dir, files := range packages(t) {
		top, _, _ := strings.Cut(dir, "/")
		allowed, known := may[top]
		if !known {
			if top != "bench" && top != "sdktest" { // these may import everything
				t.Errorf("%s: a package without a place among the layers: add it to this test, and to ARCHITECTURE.md", dir)
			}
			continue
		}
		for _, f := range files {
			for _, imp := range f.Imports {
				p, ours := strings.CutPrefix(strings.Trim(imp.Path.Value, `"`), "andon/")
				if !ours {
					continue
				}
				other, _, _ := strings.Cut(p, "/")
				if other != top && !slices.Contains(allowed, other) {
					t.Errorf("%s imports %s: that package is in a higher layer", dir, p)
				}
			}
		}
	}
}

// TestOnlyWireKnowsProvidersByName checks that only package wire depends on which provider's
// API is used.
func TestOnlyWireKnowsProvidersByName(t *testing.T) {
	name := regexp.MustCompile("^[\"`](" + strings.Join(wires.Names(), "|") + ")([.][a-zA-Z._]*)?[\"`]$")
	for dir, files := range packages(t) {
		if top, _, _ := strings.Cut(dir, "/"); slices.Contains([]string{"wire", "sim", "sdktest", "bench"}, top) {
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

// TestPurePackagesDoNoIO checks that pure packages do no I/O.
func TestPurePackagesDoNoIO(t *testing.T) {
	for dir, files := range packages(t) {
		if top, _, _ := strings.Cut(dir, "/"); top != "correction" && top != "list" && top != "textfile" && top != "wire" && top != "yamlfile" && top != "recovery" {
			continue
		}
		for _, f := range files {
			for _, imp := range f.Imports {
				switch p := strings.Trim(imp.Path.Value, `"`); p {
				case "os", "net", "database/sql", "log/slog", "encoding/json":
					t.Errorf("%s imports %s: the package has to be free of I/O", dir, p)
				}
			}
		}
	}
}

func TestTypesStaySmall(t *testing.T) {
	const most = 60
	for dir, files := range packages(t) {
		methods := map[string]int{}
		for _, f := range files {
			for _, d := range f.Decls {
				if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv != nil {
					methods[strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")]++
				}
			}
		}
		for typ, n := range methods {
			if n > most {
				t.Errorf("%s: %s has %d methods: more than %d", dir, typ, n, most)
			}
		}
	}
}

func TestFilesStayReadable(t *testing.T) {
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") { // tests may contain long lists of cases
			return nil
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if n := strings.Count(string(data), "\n"); n > 500 {
			t.Errorf("%s has %d lines: more than one concern", name, n)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
