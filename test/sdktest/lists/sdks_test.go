//go:build gosdk

package lists

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestLists_CoverTheNewestSDKs downloads the newest SDKs on every run, so it can begin to fail without a change here.
func TestLists_CoverTheNewestSDKs(t *testing.T) {
	python, packages := installSDKs(t)
	output, err := exec.CommandContext(t.Context(), python, "testdata/values.py", packages).CombinedOutput()
	if err != nil {
		t.Fatalf("The SDKs' types could not be read: %v\n%s", err, output)
	}
	reviewed := readReviewed(t)
	counts := map[string]int{}
	for line := range strings.Lines(string(output)) {
		list, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		counts[list]++
		v := value{list, name}
		if _, isReviewed := reviewed[v]; !isReviewed {
			t.Errorf("%s has the new value %s, which Andon treats as %q. Read the SDK's description of it, correct internal/wire if that is wrong, and add the value to %s.",
				list, name, classify(t, v), reviewedFile)
		}
	}
	for list := range classifiers {
		if counts[list] == 0 {
			t.Errorf("values.py has found no values for %s.", list)
		}
	}
}

// installSDKs returns a Python interpreter, and a folder with the source of the SDKs.
func installSDKs(t *testing.T) (python, packages string) {
	t.Helper()
	if testing.Short() {
		t.Skip("Python SDKs: in make test-sdks")
	}
	environment := t.TempDir()
	if output, err := exec.CommandContext(t.Context(), "python3", "-m", "venv", environment).CombinedOutput(); err != nil {
		t.Skipf("Python SDKs: python3 -m venv failed (Debian: apt-get install python3-venv): %v\n%s", err, output)
	}
	python = filepath.Join(environment, "bin", "python")
	packages = t.TempDir()
	install := exec.CommandContext(t.Context(), python, "-m", "pip", "install", "--no-compile", "--no-deps", "--only-binary", ":all:",
		"--target", packages, "openai", "anthropic", "google-genai", "botocore")
	if output, err := install.CombinedOutput(); err != nil {
		t.Skipf("Python SDKs: pip install failed, which needs a package index: %v\n%s", err, output)
	}
	installed, _ := filepath.Glob(filepath.Join(packages, "*.dist-info"))
	for _, path := range installed {
		t.Log("Read", strings.TrimSuffix(filepath.Base(path), ".dist-info"))
	}
	return python, packages
}
