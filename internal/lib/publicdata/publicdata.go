// Package publicdata finds the public data sets that tests read, such as recorded responses of providers and the
// schemas of standards. They are not in the repository. test/README.md says where each one comes from.
package publicdata

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Variable is the environment variable that names the folder of the data sets. A relative path starts at the
// module's root. The name does not begin with ANDON_, because the program warns about such variables if it does not
// know them.
const Variable = "PUBLIC_DATA_DIR"

const defaultFolder = "../shared/data"

// errMissing ends a sentence that begins with the name of a data set.
var errMissing = errors.New("is missing; see test/README.md")

// Path returns the path of a data set, or of something in it, such as "arena-hard/questions.jsonl". It skips the test
// if the data set is missing. It does not look inside the data set, so an incomplete one fails the test that reads it.
func Path(t testing.TB, name string) string {
	t.Helper()
	path, err := Find(name)
	if errors.Is(err, errMissing) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Find is Path for programs. It returns an error if the data set is missing.
func Find(name string) (string, error) {
	folder, err := findFolder()
	if err != nil {
		return "", fmt.Errorf("cannot find the public data sets: %w", err)
	}
	set, _, _ := strings.Cut(name, "/")
	_, err = os.Stat(filepath.Join(folder, set))
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("the data set %s %w", set, errMissing)
	}
	if err != nil {
		return "", fmt.Errorf("cannot open the data set %s: %w", set, err)
	}
	return filepath.Join(folder, filepath.FromSlash(name)), nil
}

func findFolder() (string, error) {
	folder := cmp.Or(os.Getenv(Variable), defaultFolder)
	if filepath.IsAbs(folder) {
		return folder, nil
	}
	root, err := findModuleRoot()
	if err != nil {
		return "", err
	}
	return filepath.Join(root, folder), nil
}

// findModuleRoot searches upward from the working directory, because -trimpath hides where the source files are.
func findModuleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", errors.New("the working directory is not inside a Go module")
		}
		dir = parent
	}
}
