package jobwatch_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestBatch_AppearsInSearchesAndExports(t *testing.T) {
	runFleet(t, config, func(t *testing.T, f *fleet) {
		expect := func(want string, command ...string) {
			t.Helper()
			time.Sleep(time.Second)
			output, _ := f.RunCommand(command...)
			if !strings.Contains(output, want) {
				t.Errorf("%q: want %q in:\n%s", command, want, output)
			}
		}
		file := f.upload(first, "sim-large")
		f.startBatch(second, file)
		expect(`"total":2,`, "requests", "list", "--org", "acme", "-o", "json")
		expect("(unknown)", "requests", "list", "--org", "acme")
		expect("No recorded requests match", "requests", "list", "--model", "sim-small")
		expect("Exported 2 requests", "requests", "export", filepath.Join(t.TempDir(), "acme.jsonl"), "--org", "acme")

		f.apply("stop", "sim-large")
		f.requestBatch(second, file)
		expect("refused", "requests", "list", "--org", "acme", "--correction", "c-1")
	})
}
