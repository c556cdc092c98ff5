// Package repository has only tests. They check rules for the source code as a whole, such as which
// packages may import each other.
package repository

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const root = "../.."

// fset holds the positions of every parsed file.
var fset = token.NewFileSet()

// packages returns the Go files of each folder, without tests. Folders are relative to the root.
func packages(t *testing.T) map[string][]*ast.File {
	t.Helper()
	all, err := parseRepository()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 100 {
		t.Fatalf("only %d packages were found: the test looks in the wrong place", len(all))
	}
	return all
}

var parseRepository = sync.OnceValues(func() (map[string][]*ast.File, error) {
	out := map[string][]*ast.File{}
	return out, filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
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
})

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

// isUnder reports whether a folder is one of the given folders, or below one of them.
func isUnder(dir string, folders ...string) bool {
	for _, folder := range folders {
		if dir == folder || strings.HasPrefix(dir, folder+"/") {
			return true
		}
	}
	return false
}

// typedPackage is a package of the program with the types of its expressions.
type typedPackage struct {
	files []*ast.File
	info  *types.Info
}

// typedPackages returns every package that the program links, by folder.
func typedPackages(t *testing.T) map[string]typedPackage {
	t.Helper()
	all, err := checkTypes()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

var checkTypes = sync.OnceValues(func() (map[string]typedPackage, error) {
	list := exec.Command("go", "list", "-export", "-deps", "-f", `{{.ImportPath}} {{.Export}} {{join .GoFiles " "}}`, "./cmd/andon")
	list.Dir, list.Stderr = root, os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, err
	}
	parsed, err := parseRepository()
	if err != nil {
		return nil, err
	}
	exports := map[string]string{}
	conf := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})}
	all := map[string]typedPackage{}
	for line := range strings.Lines(string(out)) { // Each package is listed after its dependencies.
		words := strings.Split(strings.TrimSpace(line), " ")
		exports[words[0]] = words[1]
		dir, ours := strings.CutPrefix(words[0], "andon/")
		if !ours {
			continue
		}
		p := typedPackage{info: &types.Info{
			Selections: map[*ast.SelectorExpr]*types.Selection{},
			Types:      map[ast.Expr]types.TypeAndValue{},
			Uses:       map[*ast.Ident]types.Object{},
			Defs:       map[*ast.Ident]types.Object{},
		}}
		compiled := words[2:]
		for _, f := range parsed[dir] {
			if slices.Contains(compiled, filepath.Base(fset.File(f.Pos()).Name())) {
				p.files = append(p.files, f)
			}
		}
		if len(p.files) != len(compiled) {
			return nil, fmt.Errorf("only %d of the %d files of %s were parsed", len(p.files), len(compiled), dir)
		}
		if _, err := conf.Check(words[0], fset, p.files, p.info); err != nil {
			return nil, err
		}
		all[dir] = p
	}
	return all, nil
})
