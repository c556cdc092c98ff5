package promise

import (
	"fmt"
	"go/ast"
	"go/build"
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
	"sync"
	"testing"
)

const root = "../../.."

// public are the packages that other modules can import.
var public = []string{
	"andon/api", "andon/api/client", "andon/api/openapi", "andon/authority", "andon/correction", "andon/ledger",
	"andon/ledger/ledgertest", "andon/order", "andon/plan", "andon/playbook", "andon/recovery/stage", "andon/signaltype",
	"andon/trigger",
}

// loadCurrent returns the types of the public packages in this source tree. All tests share them.
func loadCurrent(t *testing.T) []*types.Package {
	t.Helper()
	packages, err := loadCurrentOnce()
	if err != nil {
		t.Fatal(err)
	}
	return packages
}

var loadCurrentOnce = sync.OnceValues(func() ([]*types.Package, error) { return loadPublic(root) })

// loadPublic returns the types of the public packages that the module in dir has. It reads the module's own
// packages from their source, which is much faster than compiling them.
func loadPublic(dir string) ([]*types.Package, error) {
	m := &module{dir: dir, positions: token.NewFileSet(), files: map[string][]*ast.File{}, checked: map[string]*types.Package{}}
	paths := slices.DeleteFunc(slices.Clone(public), func(path string) bool {
		_, err := os.Stat(m.findFolder(path))
		return os.IsNotExist(err)
	})
	for _, path := range paths {
		if err := m.parsePackage(path); err != nil {
			return nil, err
		}
	}
	if err := m.compileDependencies(); err != nil {
		return nil, err
	}
	var packages []*types.Package
	for _, path := range paths {
		p, err := m.Import(path)
		if err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}

// module is one version of Andon's source code.
type module struct {
	dir          string
	positions    *token.FileSet
	files        map[string][]*ast.File    // by import path
	checked      map[string]*types.Package // by import path
	dependencies []string                  // the imports from other modules and from the standard library
	compiled     types.Importer            // imports the dependencies
}

func isOwn(path string) bool { return strings.HasPrefix(path, "andon/") }

func (m *module) findFolder(path string) string {
	return filepath.Join(m.dir, strings.TrimPrefix(path, "andon/"))
}

// parsePackage parses a package of the module, and those that it imports.
func (m *module) parsePackage(path string) error {
	if m.files[path] != nil {
		return nil
	}
	p, err := build.ImportDir(m.findFolder(path), 0)
	if err != nil {
		return err
	}
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(m.positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		m.files[path] = append(m.files[path], file)
	}
	for _, imported := range p.Imports {
		if !isOwn(imported) {
			m.dependencies = append(m.dependencies, imported)
		} else if err := m.parsePackage(imported); err != nil {
			return err
		}
	}
	return nil
}

// compileDependencies compiles the dependencies in the versions that the module's go.mod names.
func (m *module) compileDependencies() error {
	exportFiles := map[string]string{}
	m.compiled = importer.ForCompiler(m.positions, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exportFiles[path])
	})
	if len(m.dependencies) == 0 {
		return nil
	}
	args := append([]string{"list", "-export", "-f", "{{.ImportPath}} {{.Export}}"}, m.dependencies...)
	list := exec.Command("go", args...)
	list.Dir = m.dir
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("go list: %w", err)
	}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exportFiles[path] = file
	}
	return nil
}

// Import implements types.Importer.
func (m *module) Import(path string) (*types.Package, error) {
	if !isOwn(path) {
		return m.compiled.Import(path)
	}
	if m.checked[path] != nil {
		return m.checked[path], nil
	}
	config := types.Config{Importer: m, IgnoreFuncBodies: true}
	p, err := config.Check(path, m.positions, m.files[path], nil)
	if err != nil {
		return nil, err
	}
	m.checked[path] = p
	return p, nil
}

// exported returns the exported declarations of a package.
func exported(p *types.Package) (objects []types.Object) {
	for _, name := range p.Scope().Names() {
		if token.IsExported(name) {
			objects = append(objects, p.Scope().Lookup(name))
		}
	}
	return objects
}
