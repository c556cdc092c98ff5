package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"andon/test/mutants/probe"
)

// A workspace is a temporary folder with the rewritten sources and the test programs.
type workspace struct {
	dir     string
	mutants []*mutant
}

// writeOverlay rewrites the sources of all subjects. The result does not depend on which mutants are
// selected, so the next run finds the compiled packages in Go's build cache.
func (w *workspace) writeOverlay(subjects []subject) error {
	replace := map[string]string{}
	for _, s := range subjects {
		files, err := s.listFiles()
		if err != nil {
			return err
		}
		for _, file := range files {
			if replace[file] != "" {
				return fmt.Errorf("%s belongs to two subjects; correct the table in test/mutants/subjects.go", file)
			}
			replace[file], err = w.addFile(file, &s)
			if err != nil {
				return err
			}
		}
	}
	if len(w.mutants) >= probe.MaxMutants {
		return fmt.Errorf("there are %d mutants; raise probe.MaxMutants", len(w.mutants))
	}
	overlay, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return err
	}
	return os.WriteFile(w.overlayPath(), overlay, 0o600)
}

// addFile rewrites one source file, and returns the path of the result.
func (w *workspace) addFile(file string, s *subject) (string, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	rewritten, mutants, err := rewriteFile(file, string(source), len(w.mutants)+1)
	if err != nil {
		return "", err
	}
	for _, m := range mutants {
		m.subject = s
	}
	w.mutants = append(w.mutants, mutants...)
	path := w.flattenPath(file)
	return path, os.WriteFile(path, []byte(rewritten), 0o600)
}

func (w *workspace) overlayPath() string {
	return filepath.Join(w.dir, "overlay.json")
}

// flattenPath returns a file in the workspace that stands for a path in the repository.
func (w *workspace) flattenPath(path string) string {
	return filepath.Join(w.dir, strings.ReplaceAll(path, "/", "-"))
}

// buildTests compiles the packages' test programs, and returns their tests whose names match the pattern.
func (w *workspace) buildTests(ctx context.Context, packages []string, pattern string) ([]*test, error) {
	// Compile what the programs share first, or the parallel builds below would each compile it.
	shared := []string{probePackage}
	for _, dir := range packages {
		shared = append(shared, "./"+dir)
	}
	if err := w.runGo(ctx, "build", shared...); err != nil {
		return nil, err
	}
	tests := make([][]*test, len(packages))
	errs := make([]error, len(packages))
	runParallel(ctx, runtime.NumCPU(), len(packages), func(i int) {
		tests[i], errs[i] = w.buildProgram(ctx, packages[i], pattern)
	})
	return slices.Concat(tests...), errors.Join(errs...)
}

func (w *workspace) buildProgram(ctx context.Context, dir, pattern string) ([]*test, error) {
	program := w.flattenPath(dir) + ".test"
	if err := w.runGo(ctx, "test", "-c", "-vet=off", "-ldflags=-s", "-o", program, "./"+dir); err != nil {
		return nil, err
	}
	if _, err := os.Stat(program); errors.Is(err, os.ErrNotExist) {
		return nil, nil // The package has no tests.
	}
	list := exec.CommandContext(ctx, program, "-test.list", pattern)
	list.Dir = dir
	names, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("could not list the tests of %s: %w", dir, err)
	}
	var tests []*test
	for name := range strings.FieldsSeq(string(names)) {
		if !strings.HasPrefix(name, "Benchmark") {
			tests = append(tests, &test{dir: dir, program: program, name: name})
		}
	}
	return tests, nil
}

// runGo runs the go command on the rewritten sources.
func (w *workspace) runGo(ctx context.Context, command string, args ...string) error {
	common := []string{command, "-overlay", w.overlayPath()}
	output, err := exec.CommandContext(ctx, "go", append(common, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("could not compile the mutants: %w\n%s", err, output)
	}
	return nil
}
