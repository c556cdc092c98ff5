// Package golden keeps the expected wording of tests in files, so that a message can be reworded without
// editing a test. Only tests import it.
//
// A test asserts codes and fields itself, and passes the text that people read to Record or File. After
// you change a message, run "make golden", or go test with -update, and review the changed files.
package golden

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/diff"
)

var update = flag.Bool("update", false, "write golden files instead of comparing with them")

// packageDir is the folder of the package under test, even after a test has changed the working directory.
var packageDir, _ = os.Getwd() // If this fails, paths stay relative.

// transcripts holds a *strings.Builder for each running test that has called Record.
var transcripts sync.Map

// Updating reports whether the tests run with -update.
func Updating() bool { return *update }

// File fails the test if got differs from the file at path, which is relative to the package's folder. With
// -update, it writes the file instead, unless the test has already failed.
func File(t testing.TB, path, got string) {
	t.Helper()
	file := filepath.Join(packageDir, path)
	want, err := os.ReadFile(file)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		t.Error(err)
	case err == nil && string(want) == got:
	case *update && !t.Failed():
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(got), 0o644)); err != nil {
			t.Error(err)
		}
	default:
		t.Errorf("The output differs from %s. If the change is intended, run make golden.\n%s", path, diff.Diff(path, want, "got", []byte(got)))
	}
}

// Record adds a labelled text to the test's transcript. When the test ends, the transcript is compared
// with testdata/golden/NAME.txt, where NAME is the name of the test. Call Record from one goroutine and in
// a fixed order, and replace times, ports and random IDs in the text first.
func Record(t testing.TB, label, text string) {
	t.Helper()
	stored, started := transcripts.LoadOrStore(t, new(strings.Builder))
	transcript := stored.(*strings.Builder)
	if !started {
		t.Cleanup(func() {
			transcripts.Delete(t)
			if !t.Skipped() {
				File(t, filepath.Join("testdata", "golden", fileName(t.Name())), transcript.String())
			}
		})
	}
	transcript.WriteString("-- " + label + " --\n" + text)
	if text != "" && !strings.HasSuffix(text, "\n") {
		transcript.WriteString("\n")
	}
}

// fileName turns the name of a test or subtest into a file name that every system accepts.
func fileName(test string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '/':
			return '.'
		case r == '-', '0' <= r && r <= '9', 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z':
			return r
		}
		return '_'
	}, test) + ".txt"
}
