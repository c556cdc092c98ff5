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
	name := path.Base(folder)
	return fmt.Sprintf(`Move its files that declare "package %s_test" to test/integration, as %s_NAME_test.go with "package integration". `+
		`See "Where a test goes" in CONTRIBUTING.md.`, name, name)
}

// linksControlPlane has the folders whose tests may contain a whole control plane, besides those of the scenarios.
var linksControlPlane = []string{
	"cmd/andon",
	"internal/app",
	"internal/app/apptest",
	"internal/app/demo",
	"internal/cli",
	"internal/control",
	"test/bench",
	"test/bench/fleet",
	"test/integration",
	"test/sdktest",
	"test/sdktest/suites",
}

// Each program with a control plane takes about ten seconds to link, after almost every edit.
func TestTests_LinkFewControlPlanes(t *testing.T) {
	t.Parallel()
	packages(t) // Go's test cache notices a new file only in a folder that the test itself has read.
	const format = `{{range .Deps}}{{if eq . "andon/internal/control"}}{{$.ImportPath}}{{end}}{{end}}`
	list := exec.CommandContext(t.Context(), "go", "list", "-tags", "slow", "-test", "-f", format, "./...")
	list.Dir = root
	list.Stderr = os.Stderr
	listing, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(listing), "andon/test/integration.test") {
		t.Fatalf("Not even test/integration seems to link a control plane, so this test finds nothing:\n%s", listing)
	}
	scenarioFolders := readScenarioFolders(t)
	for line := range strings.Lines(string(listing)) {
		tested, isProgram := strings.CutSuffix(strings.TrimSpace(line), ".test")
		folder := strings.TrimPrefix(tested, "andon/")
		isScenario := isUnder(folder, scenarioFolders...)
		if isProgram && !isScenario && !slices.Contains(linksControlPlane, folder) {
			t.Errorf(`The tests in %s link a whole control plane. Move those that need it to test/integration. `+
				`See "Where a test goes" in CONTRIBUTING.md.`, folder)
		}
	}
}

// readScenarioFolders returns the folders that make test leaves to make test-scenarios.
func readScenarioFolders(t *testing.T) []string {
	t.Helper()
	makefile, err := os.ReadFile(path.Join(root, "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(makefile)) {
		if folders, found := strings.CutPrefix(line, "SCENARIO_FOLDERS :="); found {
			return strings.Fields(folders)
		}
	}
	t.Fatal("The Makefile does not set SCENARIO_FOLDERS.")
	return nil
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

func TestSuggestFolder_NamesTheFolderAndTheFile(t *testing.T) {
	t.Parallel()
	const want = " to test/integration, as fleet_NAME_test.go "
	if got := suggestFolder("internal/control/platform/fleet"); !strings.Contains(got, want) {
		t.Errorf("want %q in %q", want, got)
	}
}
