package integration

import "testing"

func TestPass_NeedsOnlyAFewRunsBehindAnAliasThatHasMoved(t *testing.T) {
	runEvalWorld(t, "version: big-1, versions: [{version: big-4}]", func(w *evalWorld) {
		w.alias.Store("big-1")
		w.run(0, stopModel+" --incident i-1")
		w.run(0, "evals show ev-1", "andon evals run ev-1 --fix-version big-4")
		w.run(0, "evals run ev-1 --fix-version big-4 --reason test")
		w.alias.Store("big-4")
		w.deploy(fixedVersions)
		w.run(0, "evals show ev-1", "failed 0 of 59 runs", "sent 3 requests")
		w.run(0, restoreStop)
		w.expectAccess("big", true)
	})
}
