package cli

import "testing"

func TestPlaybooksImport_PrintsYAML(t *testing.T) {
	t.Parallel()
	f := newFake(t).on("POST /cacao", 200, `{"playbook":{"name":"p","stop_gap":{"for":"2h"}}}`)
	f.run(t, "playbooks", "import", saveFile(t, "cacao.json", "{}")).want(t, 0, "\n  containment:\n    for: 2h")
}
