package console

import (
	"net/url"
	"slices"
	"strings"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/playbook"
)

// This file lets one page make a decision and confirm the step that it selects, as "andon playbooks runs decide
// --confirm" does.

// confirmWithChoice makes a decision's page also confirm the first selected step that needs a confirmation. It leaves
// out a step that would still wait for something else after the decision, because the page could not apply it.
func (a *playbookAct) confirmWithChoice(book *playbook.Playbook, r *api.Run) {
	decision := a.Given.Get("step")
	step := slicesx.FindPointer(book.Steps, func(s *playbook.Step) bool { return a.picks(s) && s.Confirm && s.Restricts() })
	if a.Do != "decide" || decision == "" || step == nil || !a.isReadyAfterChoice(book, r, step.Name) {
		return
	}
	a.Confirms = step.Name
	a.args = append(a.args, "--confirm")
}

// isReadyAfterChoice reports whether everything that a step waits for ends with the choice.
func (a *playbookAct) isReadyAfterChoice(book *playbook.Playbook, r *api.Run, name string) bool {
	decision := a.Given.Get("step")
	state := slicesx.Find(r.Steps, func(s api.RunStepState) bool { return s.Name == name })
	for _, earlier := range state.Before {
		if earlier == decision {
			continue
		}
		step := book.Step(earlier)
		if step == nil || step.If == nil || step.If.Step != decision {
			return false
		}
		needsOperator := step.Confirm || !step.Restricts()
		if a.picks(step) && needsOperator || !a.isReadyAfterChoice(book, r, earlier) {
			return false
		}
	}
	return true
}

// confirmChosenStep confirms the step that a decision's page has shown. r is the run after the decision, which stands
// even if the confirmation is refused.
func confirmChosenStep(v *visit, r *api.Run, f url.Values) error {
	step := f.Get("confirms")
	recorded := "Your choice was recorded, but step “" + step + "” was not applied. "
	if !slices.ContainsFunc(r.Pending, func(p api.RunPending) bool { return p.Step == step && p.Do == "confirm" }) {
		return showRun(v, nil, incidentForm{Wrong: recorded + "The run is not waiting for its confirmation."})
	}
	confirmation := api.RunStep{Step: step, Note: strings.TrimSpace(f.Get("reason")), AcceptOlder: f.Get("accept_older") != ""}
	_, err := send(v, ops.Send(ops.ConfirmStep, confirmation, r.ID))
	if p := correctable(err); p != nil {
		return showRun(v, url.Values{"step": {step}}, incidentForm{"run", f, recorded + explained(p)})
	}
	if err != nil {
		return err
	}
	return v.goTo((&runData{Run: *r}).place())
}
