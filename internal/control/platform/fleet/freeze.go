package fleet

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// addVersionDoubts adds a doubt for each model whose version has changed under a freeze, which cannot prevent that.
func addVersionDoubts(s *state.State, found *Findings, r *state.Record, now time.Time) {
	for _, drift := range r.Drifts {
		if isPinnedTo(s, drift.Model, drift.Frozen, now) {
			continue
		}
		text := "Model " + drift.Model + " has changed from version " + drift.Frozen + " to " + drift.Current + " during this freeze, " +
			"because level L0 does not stop deployments. Undo the deployment, or pin the earlier version. " +
			"If the change was intended, apply a new freeze and lift this one."
		found.Add(api.DoubtVersionChanged, text, words.Pin.With(drift.Model, drift.Frozen))
	}
}

// isPinnedTo reports whether a pin gives all callers of a model one version, and no pin gives some of them another.
func isPinnedTo(s *state.State, model, version string, now time.Time) bool {
	isPinned := false
	for _, r := range s.Unended {
		namesModel := len(r.Scope.Models) == 0 || slices.Contains(r.Scope.Models, model)
		if r.Params.Pin == "" || !namesModel || r.Mode == correction.Shadow || !r.Status(now).Active() {
			continue
		}
		if r.Params.Pin != version {
			return false
		}
		isPinned = isPinned || r.CoversWholeModels()
	}
	return isPinned
}
