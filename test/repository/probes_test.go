package repository

import (
	"go/ast"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// probeResultPackage declares the results of probes, and their entries in the ledger.
const probeResultPackage = "andon/internal/domain/execution/probe/verdict"

// probeResultMembers are the fields and methods that hold the result of probes.
var probeResultMembers = []string{
	"andon/internal/control/state.parts.Verdicts",
	"andon/internal/control/platform/fleet.Probes.Verified",
	"andon/api.Correction.Verified",
	"andon/internal/domain/execution/legalorder.Measure.Verified",
	"andon/internal/domain/execution/legalorder.Measure.Verdicts",
}

// probeResultReaders are the only folders and files that may read the result of probes. Never add a document here:
// successful probes do not mean that a correction works. Use Assess or AssessHistory of package fleet instead.
var probeResultReaders = []string{
	// These produce and store the result, and turn it into the assessment.
	"internal/domain/execution/probe",
	"internal/control/execution/probes",
	"internal/control/monitoring/sources/view.go",
	"internal/control/platform/fleet",
	"internal/control/state/state.go",
	"internal/control/state/verdict.go",

	// These only react to a failure.
	"internal/control/execution/correct/ratification.go",
	"internal/control/monitoring/casework/facts.go",
	"internal/control/overview/probes.go",
	"internal/domain/recovery/afteraction/book.go",

	// This only tells when probes first succeeded, which is a duration of every release's postmortems.
	"internal/control/recovery/afteractions/probetime.go",

	// These show each probe beside the assessment.
	"internal/app/demo/contain.go",
	"internal/cli/outside/proof.go",
	"internal/cli/status/correction.go",
	"internal/cli/status/gateway.go",
	"internal/cli/status/probe.go",
	"internal/cli/status/probehere.go",
	"internal/cli/term/verdict.go",
	"internal/console/probes.go",
	"internal/domain/execution/legalorder/proof.go",
	"internal/domain/execution/legalorder/shortfall.go",

	// These support control planes that have no assessment.
}

func TestProbeResult_OnlyTheAssessmentReadsIt(t *testing.T) {
	t.Parallel()
	isUsed := map[string]bool{}
	for dir, p := range typedPackages(t) {
		for _, f := range p.files {
			file := path.Join(dir, filepath.Base(fset.File(f.Pos()).Name()))
			reader := slices.IndexFunc(probeResultReaders, func(allowed string) bool { return isUnder(file, allowed) })
			for name, at := range findProbeResults(p.info, f) {
				isUsed[name] = true
				if reader < 0 {
					t.Errorf("%s: %s is the result of probes; use the correction's assessment", fset.Position(at.Pos()), name)
				} else {
					isUsed[probeResultReaders[reader]] = true
				}
			}
		}
	}
	for _, name := range slices.Concat(probeResultMembers, probeResultReaders) {
		if !isUsed[name] {
			t.Errorf("nothing was found for %s; update this test's lists, or it will miss a violation", name)
		}
	}
}

// findProbeResults returns one place for each way in which a file reaches the result of probes.
func findProbeResults(info *types.Info, f *ast.File) map[string]ast.Node {
	found := map[string]ast.Node{}
	ast.Inspect(f, func(n ast.Node) bool {
		e, ok := n.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		if member := info.Selections[e]; member != nil && slices.Contains(probeResultMembers, declaredName(member)) {
			found[declaredName(member)] = e
		} else if used := info.Uses[e.Sel]; used != nil && used.Pkg() != nil && used.Pkg().Path() == probeResultPackage {
			found[probeResultPackage] = e
		}
		return true
	})
	return found
}

func TestProbeResult_OnlyOneConsoleSectionShowsIt(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob(filepath.Join(root, "internal/console/pages/*.html"))
	if err != nil {
		t.Fatal(err)
	}
	field := regexp.MustCompile(`\.Verified\b`)
	isSectionFound := false
	for _, name := range pages {
		if filepath.Base(name) == "ledger.html" { // Its field of that name is about the audit log.
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			switch {
			case !field.MatchString(line):
			case strings.HasPrefix(line, `{{define "correction-probes"}}`):
				isSectionFound = true
			default:
				t.Errorf("%s shows the result of probes; use the correction's assessment: %s", name, line)
			}
		}
	}
	if !isSectionFound {
		t.Error("the section about probes was not found, so this test would miss others too")
	}
}
