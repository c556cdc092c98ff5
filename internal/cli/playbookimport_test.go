package cli

import (
	"strings"
	"testing"
)

// importPlaybook returns the YAML that andon playbooks import prints for a playbook from the control plane.
func importPlaybook(t *testing.T, playbook string) string {
	t.Helper()
	f := newFake(t).on("POST /cacao", 200, `{"playbook":`+playbook+`}`)
	r := f.run(t, "playbooks", "import", saveFile(t, "cacao.json", "{}"))
	r.want(t, 0)
	return r.out
}

func TestPlaybooksImport_HasOnlyWhatWasGiven(t *testing.T) {
	t.Parallel()
	got := importPlaybook(t, `{"name":"p","steps":[
		{"name":"a","for":"0s","confirm":false,"task":{"do":"type ,\"wait\":\"0s\"","within":"0s"},"wait":"0s"},
		{"name":"b","confirm":true,"task":{"do":"call","within":"4h"}}]}`)
	if strings.Count(got, "0s") != 1 || strings.Contains(got, "false") {
		t.Errorf("the playbook has values that were not given:\n%s", got)
	}
	if !strings.Contains(got, "within: 4h") || !strings.Contains(got, "confirm: true") {
		t.Errorf("the playbook lacks values that were given:\n%s", got)
	}
}

func TestPlaybooksImport_UsesCurrentSpellings(t *testing.T) {
	t.Parallel()
	got := importPlaybook(t, `{"name":"stop_gap","description":"a\nstop_gap: b","stop_gap":{"for":"2h"}}`)
	if !strings.Contains(got, "\n  containment:\n    for: 2h") || strings.Count(got, "stop_gap") != 2 {
		t.Errorf("want only the field renamed, got:\n%s", got)
	}
}
