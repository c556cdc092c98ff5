package afteractions

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/api"
	"andon/plan"
)

func TestAPatchIsWrittenOnlyIfThePlanLoadsWithIt(t *testing.T) {
	folder := t.TempDir()
	files, _ := plan.Example("company", time.Now())
	for name, data := range files {
		if err := os.WriteFile(filepath.Join(folder, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(folder, "after-i-1.yaml")
	if _, err := writePatch(folder, &api.PlanPatch{File: "after-i-1.yaml", YAML: "threats: [{name: x}]\n"}); err == nil {
		t.Error("a faulty patch was accepted")
	}
	good := &api.PlanPatch{File: "../after-i-1.yaml", YAML: "signals: [{name: mailbox.report}]\n"}
	if got, err := writePatch(folder, good); got != file || err != nil {
		t.Fatal(got, err)
	}
	if _, err := writePatch(folder, &api.PlanPatch{File: "after-i-1.yaml", YAML: "signals: []\n"}); err == nil {
		t.Error("the file was written again")
	}
	if data, _ := os.ReadFile(file); string(data) != good.YAML {
		t.Errorf("%q", data)
	}
}
