package integration

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// Gateways ask the provider for the alias big-live, which should be the fix, big-2.
const aliasedFixConfig = `
gateway:
  upstreams:
    - {name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}
  models:
    - {name: big, upstream: sim, version: big-2, upstream_model: big-live, versions: [{version: big-1}]}
`

const fixEval = `
name: moon
model: big
incident_version: big-1
fix: {version: big-2}
runs: 4
requests:
  - prompt: |
      What is the moon made of?
      sim: only=big-1 text="green cheese"
judge:
  filter: {patterns: [green cheese]}
`

// evaluatedFix is an installation in which c-1 stops the model big, big-1 has caused incident i-1, and big-2 has passed.
type evaluatedFix struct {
	*apptest.Installation
	t   *testing.T
	key string
}

// runAfterEval runs a test on a new fixture.
func runAfterEval(t *testing.T, test func(*testing.T, *evaluatedFix)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := &evaluatedFix{Installation: apptest.Start(t, apptest.Options{Gateways: 2, Config: aliasedFixConfig}), t: t}
		f.key = f.CreateKey("acme")
		f.Provider.SetVersion("big-live", "big-1")
		f.sendTraffic(3 * time.Second) // Gateways are still repeating these reports when the test begins.
		f.run("incidents", "create", "Wrong facts", "--model", "big", "--severity", "3")
		f.run("stop", "big", "--incident", "i-1", "--reason", "wrong facts", "--yes")
		f.Provider.SetVersion("big-live", "big-2")
		path := filepath.Join(t.TempDir(), "moon.yaml")
		if err := os.WriteFile(path, []byte(fixEval), 0o600); err != nil {
			t.Fatal(err)
		}
		f.run("evals", "create", "i-1", path)
		f.run("evals", "run", "ev-1", "--reason", "test the fix")
		time.Sleep(3 * time.Second)
		test(t, f)
	})
}

// run runs a command that has to succeed, and returns its output on one line.
func (f *evaluatedFix) run(args ...string) string {
	f.t.Helper()
	output, code := f.RunCommand(args...)
	f.t.Logf("$ andon %s\n%s", strings.Join(args, " "), output)
	if code != 0 {
		f.t.Fatalf("the exit code is %d", code)
	}
	return strings.Join(strings.Fields(output), " ")
}

// follow runs a suggested stop.
func (f *evaluatedFix) follow(stop *api.Action) {
	f.t.Helper()
	f.run(append(stop.ListWords(), "--yes")...)
}

// gets reports whether a customer who asks for a model gets a version.
func (f *evaluatedFix) gets(model, version string) bool {
	f.t.Helper()
	response, err := f.SendRequest(f.t.Context(), f.key, "/v1/chat/completions", `{"model":"`+model+`","messages":[{"role":"user","content":"hello"}]}`)
	if err != nil {
		f.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return err == nil && response.StatusCode == 200 && strings.Contains(string(body), `"model":"`+version+`"`)
}

// sendTraffic sends about one request per second.
func (f *evaluatedFix) sendTraffic(duration time.Duration) {
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(time.Second) {
		f.gets("big", "")
	}
}

// readAsAdministrator calls the API as the administrator.
func readAsAdministrator[Out any](f *evaluatedFix, request ops.Request[Out]) Out {
	f.t.Helper()
	result, err := ops.Do(f.t.Context(), f.Operator, request)
	if err != nil {
		f.t.Fatal(err)
	}
	return result
}

// listItems returns the status's items of one kind.
func (f *evaluatedFix) listItems(kind string) []api.WaitingItem {
	return slicesx.Filter(readAsAdministrator(f, ops.Call(ops.GetOverview)).Waiting, func(item api.WaitingItem) bool { return item.Kind == kind })
}

// expectRoutes checks how the incident and the status say that callers get big-1.
func (f *evaluatedFix) expectRoutes(want ...string) []api.ExposedVersion {
	f.t.Helper()
	exposed := readAsAdministrator(f, ops.Call(ops.GetIncident, "i-1")).Exposed
	routes := slicesx.Map(exposed, func(v api.ExposedVersion) string { return v.Route })
	if items := f.listItems("version"); !slices.Equal(routes, want) || len(items) != len(want) {
		f.t.Fatalf("want the routes %v, but the incident has %+v and the status has %+v", want, exposed, items)
	}
	return exposed
}

// restore starts a restoration with one stage of a minute.
func (f *evaluatedFix) restore(id string, flags ...string) {
	f.run(append([]string{"restore", id, "--stages", "100%", "--soak", "1m", "--samples", "3", "--reason", "fixed", "--yes"}, flags...)...)
}

// expectRestoration checks the state of the restoration.
func (f *evaluatedFix) expectRestoration(state string) api.Restoration {
	f.t.Helper()
	r := readAsAdministrator(f, ops.Call(ops.GetRestoration, "rs-1"))
	if r.State != state {
		f.t.Fatalf("the restoration is %s, want %s: %s", r.State, state, f.run("restorations", "show", "rs-1"))
	}
	return r
}

// giveBackFaultyVersion lifts c-1, and then the stop of big-1 that remains of it.
func (f *evaluatedFix) giveBackFaultyVersion() {
	f.t.Helper()
	f.run("lift", "c-1", "--reason", "fixed", "--yes")
	f.run("lift", "c-2", "--reason", "needed", "--yes")
}
