package cli

import (
	"os"
	"path/filepath"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

func TestPostmortemsPatch_WritesOnlyIfThePlanLoads(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		folder := t.TempDir()
		files, _ := plan.Example("company", noon)
		for name, data := range files {
			if err := os.WriteFile(filepath.Join(folder, name), data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		patch := func(name, text string) result {
			postmortem := `{"id":"i-1","plan":` + toJSON(t, api.PlanPatch{File: name, YAML: text}) + `}`
			return newFake(t).on("GET /after-actions/i-1", 200, postmortem).run(t, "postmortems", "patch", "i-1", folder)
		}
		const valid = "signals: [{name: mailbox.report}]\n"
		file := filepath.Join(folder, "after-i-1.yaml")
		patch("after-i-1.yaml", "threats: [{name: x}]\n").want(t, 1)
		patch("../after-i-1.yaml", valid).want(t, 0, "Wrote "+file+",")
		patch("after-i-1.yaml", "signals: []\n").want(t, 1, "already exists")
		if data, err := os.ReadFile(file); string(data) != valid {
			t.Errorf("the file has %q, want %q: %v", data, valid, err)
		}
	})
}
