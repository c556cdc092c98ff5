//go:build real

package realtest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// andonProgram is the path of the program under test. TestMain builds it, unless ANDON_PROGRAM names one.
var andonProgram = os.Getenv("ANDON_PROGRAM")

func TestMain(m *testing.M) {
	// Andon warns about variables with its prefix that are not settings.
	os.Unsetenv("ANDON_PROGRAM")
	os.Unsetenv("ANDON_REAL_DIR")
	os.Unsetenv("ANDON_REAL_LATEST")
	if andonProgram == "" {
		dir, err := os.MkdirTemp("", "andon-real")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		andonProgram = filepath.Join(dir, "andon")
		if out, err := exec.Command("go", "build", "-o", andonProgram, "andon/cmd/andon").CombinedOutput(); err != nil {
			panic(fmt.Sprintf("could not build andon: %v\n%s", err, out))
		}
	}
	m.Run()
}

// An installation is a running `andon serve` with one operator and one API key.
type installation struct {
	*process
	dir                     string   // has andon.yaml and the folder data
	gateway, admin, control string   // base URLs
	token                   string   // of the first operator
	key                     string   // of the organization acme
	env                     []string // additional variables for commands
}

// startAndon runs `andon serve` on free ports with a configuration and additional environment variables.
func startAndon(t testing.TB, config string, env ...string) *installation {
	t.Helper()
	gateway, admin, control := freeAddress(t), freeAddress(t), freeAddress(t)
	a := &installation{dir: t.TempDir(), gateway: "http://" + gateway, admin: "http://" + admin, control: "http://" + control}
	writeFile(t, filepath.Join(a.dir, "andon.yaml"), config)
	a.process = startProcess(t, a.dir, env, andonProgram, "serve", "--config", "andon.yaml", "--data", "data",
		"--gateway-listen", gateway, "--gateway-admin", admin, "--control-listen", control, "--sim-listen", freeAddress(t))
	a.awaitReady(t, a.control+"/healthz")
	a.awaitReady(t, a.admin+"/readyz")
	token, err := os.ReadFile(filepath.Join(a.dir, "data", "operator.token"))
	if err != nil {
		t.Fatal(err)
	}
	a.token = strings.TrimSpace(string(token))
	a.key = a.createKey(t, "acme")
	return a
}

// tryRun runs a command of andon as the first operator, and returns its standard output.
func (a *installation) tryRun(args ...string) (string, error) {
	cmd := exec.Command(andonProgram, args...)
	cmd.Dir = a.dir
	cmd.Env = append(append(os.Environ(), a.env...), "ANDON_SERVER="+a.control, "ANDON_TOKEN="+a.token)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("andon %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), err
}

// run is tryRun for a command that must succeed.
func (a *installation) run(t testing.TB, args ...string) string {
	t.Helper()
	out, err := a.tryRun(args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// runJSON runs a command with -o json and decodes its output.
func runJSON[T any](t testing.TB, a *installation, args ...string) T {
	t.Helper()
	return decode[T](t, a.run(t, append(args, "-o", "json")...))
}

func decode[T any](t testing.TB, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("Could not decode %s: %v", text, err)
	}
	return value
}

// createKey returns a new API key of an organization.
func (a *installation) createKey(t testing.TB, org string) string {
	t.Helper()
	return runJSON[struct{ Secret string }](t, a, "keys", "create", "--org", org).Secret
}

// correct applies a correction, waits until the gateways enforce it, and returns its ID.
func (a *installation) correct(t testing.TB, args ...string) string {
	t.Helper()
	id := runJSON[struct{ ID string }](t, a, append(args, "--reason", "a test with real programs")...).ID
	if id == "" {
		t.Fatalf("andon %q did not return the ID of a correction", args)
	}
	return id
}

// lift lifts a correction and waits until the gateways have stopped enforcing it.
func (a *installation) lift(t testing.TB, id string) {
	t.Helper()
	a.run(t, "lift", id, "--reason", "the test is done")
}
