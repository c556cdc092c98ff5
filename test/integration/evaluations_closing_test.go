package integration

import "testing"

func TestRun_APassClosesTheCaseOfAFailedFix(t *testing.T) {
	runEvalWorld(t, "version: big-1, upstream_model: big-1, versions: [{version: big-2}, {version: big-4}]", func(w *evalWorld) {
		w.run(1, "evals run ev-1 --fix-version big-2 --reason test", "the fix (big-2) failed")
		w.run(0, "cases list", "t-1")
		w.run(0, "evals run ev-1 --fix-version big-4 --reason test")
		w.run(0, "cases show t-1", "Closed", "a fix has passed the eval")
	})
}
