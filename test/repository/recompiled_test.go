package repository

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// maxRecompiled limits how many unchanged packages Go compiles again for all test programs together.
const maxRecompiled = 19

// mayRecompile has the folders whose tests may make Go compile other packages again, because those are few.
var mayRecompile = []string{
	"internal/control/overview",
	"internal/domain/execution/probe/verdict",
	"internal/domain/record",
	"internal/lib/bus",
	"internal/lib/clickhouse",
	"internal/wire",
	"ledger",
}

// If a folder has tests both inside its package and in an external test package, Go compiles the package together with
// its inner tests. It must then compile every package between that one and the external tests again.
func TestTests_CompileFewPackagesAgain(t *testing.T) {
	t.Parallel()
	packages(t) // Go's test cache notices a new file only in a folder that the test itself has read.
	list := exec.CommandContext(t.Context(), "go", "list", "-tags", "slow", "-test", "-deps", "./...")
	list.Dir = root
	list.Stderr = os.Stderr
	listing, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	counts := countRecompiled(string(listing))
	total := 0
	for _, folder := range slices.Sorted(maps.Keys(counts)) {
		total += counts[folder]
		if !slices.Contains(mayRecompile, folder) {
			t.Errorf("The tests in %s make Go compile %d other packages again. %s", folder, counts[folder], suggestFolder(folder))
		}
	}
	for _, folder := range mayRecompile {
		if counts[folder] == 0 {
			t.Errorf("The tests in %s no longer make Go compile other packages again. Remove the folder from mayRecompile.", folder)
		}
	}
	if total > maxRecompiled && !t.Failed() {
		worst := slices.MaxFunc(mayRecompile, func(a, b string) int { return counts[a] - counts[b] })
		t.Errorf("Go compiles %d packages again for tests, but the limit is %d. The tests in %s cause %d. %s",
			total, maxRecompiled, worst, counts[worst], suggestFolder(worst))
	}
}

// countRecompiled reads the output of go list -test -deps. It returns how many other packages are compiled again for
// the tests of each folder.
func countRecompiled(listing string) map[string]int {
	counts := map[string]int{}
	for line := range strings.Lines(listing) {
		compiled, program, isForTest := strings.Cut(strings.TrimSpace(line), " [")
		tested := strings.TrimSuffix(program, ".test]")
		if isForTest && compiled != tested && compiled != tested+"_test" {
			counts[strings.TrimPrefix(tested, "andon/")]++
		}
	}
	return counts
}

// suggestFolder says where the external tests of a folder belong.
func suggestFolder(folder string) string {
	target := path.Join(folder, "integration")
	if group := path.Dir(folder); path.Dir(group) == "internal/control" {
		target = path.Join(group, "integration")
	}
	name := path.Base(folder)
	return fmt.Sprintf(`Move its files that declare "package %s_test" to %s, as %s_NAME_test.go with "package integration". `+
		`See "Where a test goes" in CONTRIBUTING.md.`, name, target, name)
}

func TestCountRecompiled_CountsOnlyOtherPackages(t *testing.T) {
	t.Parallel()
	const listing = `fmt
andon/low
andon/low [andon/low.test]
andon/middle [andon/low.test]
andon/high [andon/low.test]
andon/low_test [andon/low.test]
andon/low.test
andon/high [andon/high.test]
`
	if got := countRecompiled(listing); !maps.Equal(got, map[string]int{"low": 2}) {
		t.Errorf("got %v, want two packages for low", got)
	}
}

func TestSuggestFolder_SharesOneForEachGroupOfTheControlPlane(t *testing.T) {
	t.Parallel()
	for folder, want := range map[string]string{
		"internal/control/platform/fleet": " to internal/control/platform/integration, as fleet_NAME_test.go ",
		"internal/control/overview":       " to internal/control/overview/integration, ",
		"internal/gateway/job":            " to internal/gateway/job/integration, ",
	} {
		if got := suggestFolder(folder); !strings.Contains(got, want) {
			t.Errorf("%s: %s", folder, got)
		}
	}
}
