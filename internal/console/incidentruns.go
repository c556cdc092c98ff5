package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
	"andon/playbook"
)

// stepChoice is one answer to a playbook's decision. Its page shows the effect before anything changes.
type stepChoice struct {
	Label, Path string
	IsSuggested bool
}

// describeRunStep returns the step for an action that advances a playbook run. It reports false for any other action,
// and if the run does not wait for it.
func (d *incidentData) describeRunStep(action *api.Action) (nextStep, bool) {
	if !action.Is(words.AdvanceRun) {
		return nextStep{}, false
	}
	run := slicesx.Find(d.Runs, func(r *runData) bool { return r.ID == action.Get("run") })
	if run == nil {
		return nextStep{}, false
	}
	at := slices.IndexFunc(run.Pending, func(p api.RunPending) bool {
		return p.Do == action.Get("command") && p.Step == action.Get("step")
	})
	if at < 0 {
		return nextStep{}, false
	}
	return newRunStep(run, run.Pending[at], action.Get("choice"))
}

// listRunDecisions returns a step for each decision that a playbook run of the incident waits for.
func (d *incidentData) listRunDecisions() (steps []nextStep) {
	for _, run := range d.Runs {
		for _, pending := range run.Pending {
			if pending.Do == "decide" && run.State == playbook.Running {
				steps = append(steps, newRunDecisionStep(run, pending, ""))
			}
		}
	}
	return steps
}

// newRunStep returns the step for what a run waits for. It reports false unless that is a decision, a confirmation or
// a task.
func newRunStep(run *runData, pending api.RunPending, suggestedChoice string) (nextStep, bool) {
	name := "“" + words.Shorten(pending.Step, maxRowText) + "”"
	var step nextStep
	switch pending.Do {
	case "decide":
		return newRunDecisionStep(run, pending, suggestedChoice), true
	case "confirm":
		step = newLinkStep("Confirm the step "+name, "Preview impact", linkToRunStep(run.ID, pending.Step, ""))
	case "done":
		step = newLinkStep("Finish the task "+name, "Record the result", "#"+run.ID)
	default:
		return step, false
	}
	step.Due = pending.Due
	return step, true
}

// newRunDecisionStep returns the step that decides a step of a run, or how its temporary containment continues.
func newRunDecisionStep(run *runData, pending api.RunPending, suggestedChoice string) nextStep {
	step := newLinkStep("Decide how the temporary containment of run "+run.ID+" continues", "Decide", "#"+run.ID)
	step.Object = "in run " + run.ID
	step.Due = pending.Due
	var options []string
	label := run.Gap
	if pending.Step != "" {
		state := slicesx.Find(run.Steps, func(s api.RunStepState) bool { return s.Name == pending.Step })
		options = state.Options
		label = capital
		// The buttons name the options, which the API repeats after the question.
		step.Title = words.Shorten(strings.TrimSuffix(pending.What, " ("+strings.Join(options, " | ")+")"), maxRowText)
		if state.Default != "" {
			step.Advice = "Without a decision, “" + state.Default + "” applies."
		}
	} else if run.StopGap != nil {
		options = run.StopGap.Options
	}
	for _, option := range options {
		path := linkToRunStep(run.ID, pending.Step, option)
		step.Choices = append(step.Choices, stepChoice{Label: label(option), Path: path, IsSuggested: option == suggestedChoice})
	}
	return step.requiring(ops.DecideRun.Spec)
}

// linkToRunStep returns the page that shows what a confirmation or a choice does. step or choice may be empty.
func linkToRunStep(runID, step, choice string) string {
	query := url.Values{}
	if step != "" {
		query.Set("step", step)
	}
	if choice != "" {
		query.Set("choice", choice)
	}
	return addQuery(kinds.Run.Link(runID), query)
}
