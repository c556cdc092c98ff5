package fleet

import (
	"slices"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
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
		found.Add(api.DoubtVersionChanged, text, words.Pin.New().Operand("model", drift.Model).Operand("version", drift.Frozen))
	}
}

// addNewModelDoubts adds a doubt for each model that a gateway has gained under a freeze of all models.
func addNewModelDoubts(found *Findings, r *state.Record, gateways []*registry.Point) {
	if len(r.FrozenModels) == 0 {
		return
	}
	var added []string
	for _, p := range gateways {
		added = append(added, listNewModels(p.Names(), r.FrozenModels)...)
	}
	for _, model := range slicesx.SortUnique(added) {
		text := "Model " + api.Short(model) + " was added during this freeze, because level L0 does not stop deployments. " +
			"Remove it from gateway.models. If the change was intended, apply a new freeze and lift this one."
		found.Add(api.DoubtVersionChanged, text, words.ListModels.With())
	}
}

// listNewModels returns the models of a gateway that are neither frozen nor another deployment of a frozen model.
func listNewModels(models []order.ModelNames, frozen []string) (added []string) {
	known := slices.Clone(frozen)
	for _, m := range models {
		if m.SameAs != "" && slices.Contains(frozen, m.Name) {
			known = append(known, m.SameAs)
		}
	}
	for _, m := range models {
		if !slices.Contains(known, m.Name) && !slices.Contains(known, m.SameAs) {
			added = append(added, m.Name)
		}
	}
	return added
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
