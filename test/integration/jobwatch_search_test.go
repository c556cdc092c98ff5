package integration

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestBatch_AppearsInSearchesAndExports(t *testing.T) {
	runJobFleet(t, jobsConfig, func(t *testing.T, f *jobFleet) {
		expect := func(want string, command ...string) {
			t.Helper()
			time.Sleep(time.Second)
			output, _ := f.RunCommand(command...)
			if !strings.Contains(output, want) {
				t.Errorf("%q: want %q in:\n%s", command, want, output)
			}
		}
		file := f.upload(firstGateway, "sim-large")
		f.startBatch(secondGateway, file)
		expect(`"total":2,`, "requests", "list", "--org", "acme", "-o", "json")
		expect("(unknown)", "requests", "list", "--org", "acme")
		expect("No recorded requests match", "requests", "list", "--model", "sim-small")
		expect("Exported 2 requests", "requests", "export", filepath.Join(t.TempDir(), "acme.jsonl"), "--org", "acme")

		f.apply("stop", "sim-large")
		f.requestBatch(secondGateway, file)
		expect("refused", "requests", "list", "--org", "acme", "--correction", "c-1")
	})
}
