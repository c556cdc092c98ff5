package repository

import (
	"go/ast"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// evaluator lists the packages that decide what corrections do.
var evaluator = []string{"correction", "internal/domain/effect"}

// fallbackLookups lists the files that look up the model which a fallback names, and why that is not routing.
var fallbackLookups = map[string]string{
	"internal/gateway/settings/check.go":                  "checks that configured fallbacks exist and form no circle",
	"internal/app/setup/litellm_fallbacks.go":             "avoids a circle while it imports a configuration",
	"internal/control/platform/registry/scopenames.go":    "rejects a new correction whose fallback is in its own scope",
	"internal/control/execution/failovers/outage.go":      "gives no advice to fail over to a provider that is down as a whole",
	"internal/domain/recovery/afteraction/draft/patch.go": "writes a fallback under the name that the plan uses",
}

// TestOnlyTheEvaluatorFollowsFallbacksAndPins looks for the steps that following them takes: asking a verdict for
// its fallback or its pin, and looking up the model that a fallback names.
func TestOnlyTheEvaluatorFollowsFallbacksAndPins(t *testing.T) {
	t.Parallel()
	unused := maps.Clone(fallbackLookups)
	for dir, p := range typedPackages(t) {
		if isUnder(dir, evaluator...) {
			continue
		}
		isFallback := func(e ast.Expr) bool {
			return slices.Contains([]string{"correction.Correction", "api.Model", "settings.Model", "order.ModelNames", "effect.Model"}, ownerOf(p.info, e, "Fallback"))
		}
		isPins := func(e ast.Expr) bool { return ownerOf(p.info, e, "Pins") == "correction.Verdict" }
		for _, f := range p.files {
			file := dir + "/" + filepath.Base(fset.File(f.Package).Name())
			ast.Inspect(f, func(n ast.Node) bool {
				follows, looksUp := false, false
				switch n := n.(type) {
				case *ast.SelectorExpr:
					follows = ownerOf(p.info, n, "Fallback") == "correction.Verdict" || ownerOf(p.info, n, "Pin") == "correction.Verdict"
				case *ast.RangeStmt:
					follows = isPins(n.X)
				case *ast.IndexExpr:
					follows, looksUp = isPins(n.X), isFallback(n.Index)
				case *ast.CallExpr:
					result := strings.ToLower(types.TypeString(p.info.TypeOf(n), nil))
					looksUp = strings.HasSuffix(result, ".model") && slices.ContainsFunc(n.Args, isFallback)
				}
				if looksUp && fallbackLookups[file] != "" {
					delete(unused, file)
				} else if follows || looksUp {
					t.Errorf("%s follows a fallback or a pin; ask package effect instead", fset.Position(n.Pos()))
				}
				return true
			})
		}
	}
	for file := range unused {
		t.Errorf("%s no longer looks up a fallback; remove it from fallbackLookups", file)
	}
}

// TestNoNewPackageReadsWhatWeakensACorrection keeps the list of packages that read these fields from growing. Each of
// the fields makes a correction do less than its scope suggests, and code that reads one tends to forget another.
func TestNoNewPackageReadsWhatWeakensACorrection(t *testing.T) {
	t.Parallel()
	const list = "testdata/field-readers.txt"
	data, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	allowed, reads := map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(string(data)) {
		if dir, fields, ok := strings.Cut(line, ":"); ok && !strings.HasPrefix(line, "#") {
			for field := range strings.FieldsSeq(fields) {
				allowed[dir+" reads "+field] = true
			}
		}
	}
	for dir, p := range typedPackages(t) {
		for sel := range p.info.Selections {
			if name := sel.Sel.Name; slices.Contains([]string{"Mode", "Share", "Except", "Returned", "Fallback"}, name) &&
				ownerOf(p.info, sel, name) == "correction.Correction" && !isUnder(dir, evaluator...) {
				reads[dir+" reads "+name] = true
			}
		}
	}
	for _, read := range slices.Sorted(maps.Keys(reads)) {
		if !allowed[read] {
			t.Errorf("%s of a correction; ask package effect or the correction's status instead", read)
		}
		delete(allowed, read)
	}
	for read := range allowed {
		t.Errorf("it is no longer true that %s; remove that from %s", read, list)
	}
}

// ownerOf returns the type that declares a selected field or method, as "package.Type", if it has the given name.
func ownerOf(info *types.Info, e ast.Expr, name string) string {
	sel, ok := ast.Unparen(e).(*ast.SelectorExpr)
	if !ok || sel.Sel.Name != name || info.Selections[sel] == nil {
		return ""
	}
	selection := info.Selections[sel]
	owner := withoutPointer(selection.Recv())
	for _, embedded := range selection.Index()[:len(selection.Index())-1] {
		owner = withoutPointer(owner.Underlying().(*types.Struct).Field(embedded).Type())
	}
	return types.TypeString(types.Unalias(owner), (*types.Package).Name)
}

func withoutPointer(t types.Type) types.Type {
	if p, ok := t.Underlying().(*types.Pointer); ok {
		return p.Elem()
	}
	return t
}
