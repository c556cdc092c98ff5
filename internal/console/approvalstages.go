package console

import (
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	stages "andon/recovery/stage"
)

// requestedStage is a stage that an approval would cover.
type requestedStage struct {
	api.RestorationStage
	Number int
	Before string // who has access before it opens, and on which terms
}

// IsSample reports whether the stage opens for only a percentage of its callers.
func (s requestedStage) IsSample() bool { return s.Share != nil && *s.Share < 1 }

// listStages returns the stages that the request starts or resumes. They follow those of r that have passed.
func (d *approvalData) listStages(r *api.Restoration) (list []requestedStage) {
	number := 0
	for number < len(r.Steps) && r.Steps[number].State == "passed" {
		number++
	}
	for _, change := range d.Changes {
		if change.Stage != nil {
			number++
			list = append(list, requestedStage{*change.Stage, number, change.Now})
		}
	}
	if list == nil && d.Restoration != nil { // The changes are hidden from the reader, or cannot be made now.
		for i, step := range d.Restoration.Steps {
			list = append(list, requestedStage{RestorationStage: step, Number: i + 1})
		}
	}
	return list
}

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
func (d *approvalData) PassConditions(s api.RestorationStage) []string {
	gate := d.omitIdleConditions(s).Pass
	if gate == "" && !s.Concealed() {
		return []string{"Only its soak time and its requests"}
	}
	return labelGateConditions(gate, stages.Pass, stages.Keys(stages.Eval, s.Reads()))
}

// BreachConditions returns what closes a stage.
func (d *approvalData) BreachConditions(s api.RestorationStage) []string {
	gate := d.omitIdleConditions(s).Breach
	if gate == "" && !s.Concealed() {
		return []string{"Only missing data"}
	}
	return labelGateConditions(gate, stages.Breach, nil)
}

// omitIdleConditions leaves out a stage's conditions on matches, if nothing could match.
func (d *approvalData) omitIdleConditions(s api.RestorationStage) stages.Stage {
	if d.cannotMatch {
		return s.WithoutFinds()
	}
	return s.Stage
}

// labelGateConditions names the conditions of a gate as the requester's form did. Other conditions get words of their own.
func labelGateConditions(gate string, role stages.Role, evals []string) []string {
	return slicesx.Map(splitGate(gate, role), func(condition string) string {
		for _, option := range listGateOptions(evals) {
			if value, ok := option.match(condition); ok {
				return strings.TrimSpace(option.Label + " " + value + option.Unit)
			}
		}
		return capital(stages.DescribeGate(condition))
	})
}

// OtherChanges returns the changes that the list of stages does not show.
func (d *approvalData) OtherChanges() []api.ActChange {
	return slices.DeleteFunc(slices.Clone(d.Changes), func(c api.ActChange) bool { return c.Stage != nil && d.Stages != nil })
}
