//go:build slow

package sensitive_test

import (
	"bytes"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"andon/internal/lib/detect"
	"andon/internal/lib/sensitive"
)

var sourceFolder = flag.String("source", "../../..", "the folder that TestBuiltin_SourceCode searches")

var sourceName = regexp.MustCompile(`\.(?:go|py|pyi|js|ts|java|rs|c|h|sh|md|json|ya?ml|toml|html)$`)

// It names each file with a match, so that a person can tell the false alarms from real keys.
func TestBuiltin_SourceCode(t *testing.T) {
	var files, size, flagged int
	var spent time.Duration
	err := filepath.WalkDir(*sourceFolder, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || !sourceName.MatchString(path) {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil || bytes.IndexByte(text, 0) >= 0 {
			return err
		}
		files++
		size += len(text)
		began := time.Now()
		found := detect.Builtin(sensitive.Secrets).FindCategories(text)
		spent += time.Since(began)
		if found != nil {
			flagged++
			t.Log(path, found)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d of %d files (%d MB) have a match; the search took %v", flagged, files, size/1e6, spent)
	if flagged*200 > files {
		t.Error("more than one file in 200 has a match")
	}
}
