package console

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	stages "andon/recovery/stage"
)

// SoakTime returns how long the requested restoration takes at least.
func (d *approvalData) SoakTime() (total time.Duration) {
	for _, step := range d.Restoration.Steps {
		total += time.Duration(step.Soak)
	}
	return total
}

// Expected returns how many requests a stage can expect within its soak time; nil if that is unknown.
func (d *approvalData) Expected(stage int) *int64 {
	for _, t := range d.Traffic {
		if t.Stage == stage {
			return t.Requests
		}
	}
	return nil
}

// PassConditions returns what must hold for a stage to pass.
func (*approvalData) PassConditions(s api.RestorationStage) []string {
	return labelGateConditions(s.Pass, stages.Pass, stages.Keys(stages.Eval, s.Reads()))
}

// BreachConditions returns what closes a stage.
func (*approvalData) BreachConditions(s api.RestorationStage) []string {
	return labelGateConditions(s.Breach, stages.Breach, nil)
}

// labelGateConditions names the conditions of a gate as the requester's form did. Other conditions stay expressions.
func labelGateConditions(gate string, role stages.Role, evals []string) []string {
	return slicesx.Map(splitGate(gate, role), func(condition string) string {
		for _, option := range listGateOptions(evals) {
			if value, ok := option.match(condition); ok {
				return strings.TrimSpace(option.Label + " " + value + option.Unit)
			}
		}
		return condition
	})
}

// OtherChanges returns the changes that the list of stages does not show.
func (d *approvalData) OtherChanges() []api.ActChange {
	changes := slices.Clone(d.Changes)
	if d.Restoration != nil {
		for i := range d.Restoration.Steps {
			changes = slices.DeleteFunc(changes, func(c api.ActChange) bool { return c.Subject == "stage "+strconv.Itoa(i+1) })
		}
	}
	return changes
}
