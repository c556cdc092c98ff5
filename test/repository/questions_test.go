package repository

import (
	"path"
	"path/filepath"
	"slices"
	"testing"
)

// askingFile is the only file of the control plane that may wait for replies on the bus.
const askingFile = "internal/control/platform/registry/question.go"

// askingMethods are the methods of the bus that wait for replies.
var askingMethods = []string{
	"andon/internal/lib/bus.Bus.Gather",
	"andon/internal/lib/bus.Bus.Request",
}

func TestQuestions_OnlyOneFunctionAsksGateways(t *testing.T) {
	t.Parallel()
	allowed := 0
	for dir, p := range typedPackages(t) {
		if !isUnder(dir, "internal/control") {
			continue
		}
		for use, member := range p.info.Selections {
			if !slices.Contains(askingMethods, declaredName(member)) {
				continue
			}
			position := fset.Position(use.Pos())
			if path.Join(dir, filepath.Base(position.Filename)) == askingFile {
				allowed++
			} else {
				t.Errorf("%s: use registry.Ask, which also returns what the answers lack", position)
			}
		}
	}
	if allowed != 1 {
		t.Errorf("%s waits for replies at %d places instead of one; if it has moved, update this test", askingFile, allowed)
	}
}
