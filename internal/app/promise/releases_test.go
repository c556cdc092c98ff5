//go:build slow

package promise

import (
	"go/types"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"andon/internal/lib/releases"
)

func TestPublicPackages_AreCompatibleWithEveryRelease(t *testing.T) {
	t.Parallel()
	for i, release := range releases.All {
		t.Run(release.Name, func(t *testing.T) {
			released := loadRelease(t, release.Commit)
			if len(released) == 0 {
				t.Fatal("the release has no public packages")
			}
			var excused []string
			for _, later := range releases.All[i+1:] {
				excused = append(excused, releasedBreaks[later.Name]...)
			}
			breaks := findBreaks(released, loadCurrent(t))
			for _, change := range breaks {
				if !slices.Contains(excused, change) {
					t.Errorf("%s\nThis breaks programs for release %s. Keep the old declaration, and add a new one beside it. "+
						"To keep a struct comparable, put a new slice or map behind a pointer.", change, release.Name)
				}
			}
			if i+1 == len(releases.All) {
				return
			}
			for _, change := range releasedBreaks[releases.All[i+1].Name] {
				if !slices.Contains(breaks, change) {
					t.Errorf("releasedBreaks excuses %q, but the comparison does not report it", change)
				}
			}
		})
	}
}

// loadRelease returns the types of the public packages at a commit of this repository.
func loadRelease(t *testing.T, commit string) []*types.Package {
	t.Helper()
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		t.Skip("this clone lacks commit " + commit + "; fetch the whole history to compare the public packages with that release")
	}
	dir := t.TempDir()
	archive := filepath.Join(dir, "source.tar")
	commands := [][]string{
		{"git", "-C", root, "archive", "-o", archive, commit, "go.mod", "go.sum", "*.go", ":!*_test.go"},
		{"tar", "-xf", archive, "-C", dir},
	}
	for _, args := range commands {
		out, err := exec.CommandContext(t.Context(), args[0], args[1:]...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", args, err, out)
		}
	}
	packages, err := loadPublic(dir)
	if err != nil {
		t.Fatal(err)
	}
	return packages
}
