package publicdata

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// enterModule changes to a package of a new module, and returns the folder that contains the module.
func enterModule(t *testing.T) string {
	top := t.TempDir()
	err := os.CopyFS(top, fstest.MapFS{
		"clone/go.mod":                     {},
		"clone/internal/pkg/pkg.go":        {},
		"shared/data/traces/requests.csv":  {},
		"another/data/traces/requests.csv": {},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(top, "clone", "internal", "pkg"))
	return top
}

func TestFind_ChoosesTheFolder(t *testing.T) {
	top := enterModule(t)
	another := filepath.Join(top, "another", "data")
	for value, folder := range map[string]string{
		"":                filepath.Join(top, "shared", "data"),
		"../another/data": another,
		another:           another,
	} {
		t.Setenv(Variable, value)
		got, err := Find("traces/requests.csv")
		if want := filepath.Join(folder, "traces", "requests.csv"); got != want || err != nil {
			t.Errorf("with %s=%s, got %q and %v, want %q", Variable, value, got, err, want)
		}
	}
}

// skipRecorder notes why a test would be skipped.
type skipRecorder struct {
	testing.TB
	reason string
}

func (r *skipRecorder) Skip(args ...any) { r.reason = args[0].(error).Error() }
func (r *skipRecorder) Fatal(...any)     {}

func TestPath_SkipsOnlyIfTheDataSetIsMissing(t *testing.T) {
	enterModule(t)
	t.Setenv(Variable, "")
	recorder := &skipRecorder{TB: t}
	Path(recorder, "traces/absent.csv")
	if recorder.reason != "" {
		t.Errorf("an incomplete data set skips the test: %s", recorder.reason)
	}
	Path(recorder, "prompts/all.csv")
	if !strings.Contains(recorder.reason, "data set prompts is missing") {
		t.Errorf("the reason %q does not name the data set", recorder.reason)
	}
}
