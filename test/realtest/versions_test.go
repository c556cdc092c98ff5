//go:build real

package realtest

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// usesLatest says that the agents and the price table have their newest versions instead of the pinned ones.
var usesLatest = os.Getenv("ANDON_REAL_LATEST") != ""

// chosenVersions keeps one version of each package for the whole run, even if another is published meanwhile.
var chosenVersions = struct {
	sync.Mutex
	byPin map[string]string
}{byPin: map[string]string{}}

// chooseNPMVersions returns packages such as @openai/codex@0.177.4 in the versions that this run tests.
func chooseNPMVersions(t testing.TB, pins ...string) (packages []string) {
	t.Helper()
	for _, pin := range pins {
		name := pin[:strings.LastIndexByte(pin, '@')]
		packages = append(packages, chooseVersion(t, pin, name+"@", "npm", "view", name+"@latest", "version"))
	}
	return packages
}

// choosePyPIVersion returns a requirement such as litellm==1.115.1 in the version that this run tests.
func choosePyPIVersion(t testing.TB, pin string) string {
	t.Helper()
	name, _, _ := strings.Cut(pin, "==")
	pip := pythonEnvironment(t, "pip", "pip") + "/pip"
	return chooseVersion(t, pin, name+"==", pip, "index", "versions", name)
}

var versionNumber = regexp.MustCompile(`[0-9]+\.[0-9]+[0-9A-Za-z.+-]*`)

// chooseVersion returns the pin, or the prefix and the first version that a command prints. The version is exact, so
// installOnce gives each new one its own folder.
func chooseVersion(t testing.TB, pin, prefix string, findNewest ...string) string {
	t.Helper()
	if !usesLatest {
		return pin
	}
	chosenVersions.Lock()
	defer chosenVersions.Unlock()
	if chosen := chosenVersions.byPin[pin]; chosen != "" {
		return chosen
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), findNewest[0], findNewest[1:]...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	version := versionNumber.Find(out)
	if err != nil || version == nil {
		t.Fatalf("Could not find the newest version with `%s`: %v\n%s%s", strings.Join(findNewest, " "), err, out, &stderr)
	}
	chosen := prefix + string(version)
	chosenVersions.byPin[pin] = chosen
	fmt.Printf("latest   %s (pinned: %s)\n", chosen, strings.TrimPrefix(pin, prefix)) // test/summary shows this line.
	return chosen
}
