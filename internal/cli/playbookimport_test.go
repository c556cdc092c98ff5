package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestPlaybooksImport_PrintsYAML(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /cacao", 200, `{"playbook":{"name":"p","stop_gap":{"for":"2h"}}}`)
		f.run(t, "playbooks", "import", saveFile(t, "cacao.json", "{}")).want(t, 0, "\n  containment:\n    for: 2h")
	})
}
