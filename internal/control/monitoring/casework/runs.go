package casework

import (
	"cmp"
	"strconv"
	"strings"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/playbook"
)

// EndRun drafts the end of a playbook's run whose incident is closed, or is closing now: its steps
// could apply nothing any more. A temporary containment still has to be decided, as long as it
// restricts callers. A run that has open steps or exit conditions counts as aborted.
func EndRun(s *state.State, r *playbook.Run, closing *incident.Incident) []core.Draft {
	in := s.Book().Root(r.Incident)
	if in == nil || r.Gap != nil || in.Status != incident.StatusClosed && in != closing {
		return nil
	}
	kind := playbook.Aborted
	if len(r.Open()) == 0 {
		kind = playbook.Ended
	}
	return []core.Draft{{Kind: kind, Body: playbook.Event{Run: r.ID, Note: in.ID + " was closed", Auto: true}}}
}

// endRuns drafts the end of the runs of an incident that is being closed.
func endRuns(s *state.State, in *incident.Incident) (out []core.Draft) {
	for _, id := range s.Open[state.OpenRun].IDs() {
		out = append(out, EndRun(s, paged.Get(&s.Playbook.Runs, id), in)...)
	}
	return out
}

// addRunSteps adds what the playbook runs of an incident's family wait for.
func addRunSteps(f *incident.Facts, s *state.State, in *incident.Incident, family map[string]bool) {
	var start *incident.NextStep
	hasFullRun := false
	for _, id := range s.Open[state.OpenRun].IDs() {
		r := paged.Get(&s.Playbook.Runs, id)
		if !family[r.Incident] {
			continue
		}
		hasFullRun = hasFullRun || r.Gap == nil
		if r.State != playbook.Running {
			continue
		}
		f.RunDecision = cmp.Or(f.RunDecision, suggestDecision(s, r))
		if !isSevere(in.Severity, in.Kind) {
			continue
		}
		f.RunProgress = cmp.Or(f.RunProgress, suggestTask(r))
		if r.ID == f.Containment && r.Gap != nil && r.Gap.Extended == 0 && len(r.Playbook.Steps) > 0 {
			replace := words.RunAction("decide", r.ID, "", playbook.Replace).Flag("reason", "TEXT")
			start = newRunStep(r, "the containment is temporary, so start the full playbook if the problem may be real", replace)
		}
	}
	if !hasFullRun {
		f.RunProgress = start
	}
}

// newRunStep returns the step that runs a subcommand of "andon playbooks runs", which also names its permission.
func newRunStep(r *playbook.Run, says string, action *words.Action) *incident.NextStep {
	return &incident.NextStep{Says: says, Action: action, Permission: "run." + action.Get("command"), Quotes: r.Incident}
}

// quoteInStep quotes an operator's text for the sentence of a next step.
func quoteInStep(text string) string {
	const maxLength = 120
	return strconv.Quote(words.Shorten(strings.TrimSuffix(text, "."), maxLength))
}

// suggestDecision returns the step that makes a run's open decision, or confirms a step that a decision has chosen.
// Other steps with a confirmation are escalations, which nobody may ever need. It returns nil if there is neither.
func suggestDecision(s *state.State, r *playbook.Run) *incident.NextStep {
	for i, step := range r.Steps {
		planned := &r.Playbook.Steps[i]
		switch {
		case step.State != playbook.Ready:
		case step.Kind == playbook.KindDecision:
			return suggestChoice(r, planned)
		case planned.Confirm && planned.If != nil && planned.Restricts():
			says := "playbook run " + r.ID + " is waiting for you to confirm the step " + strconv.Quote(step.Name) + ", which will " + planned.Words()
			return newRunStep(r, says, words.RunAction("confirm", r.ID, step.Name))
		case planned.Confirm && planned.If != nil:
			for _, draft := range s.Notices.OfStep(r.ID, step.Name) {
				if draft.Waits() {
					says := "playbook run " + r.ID + " is waiting for approval of the notice of its step " + strconv.Quote(step.Name)
					approve := words.Step{Says: says, Action: words.ApproveNotice.On(draft.ID)}
					return &incident.NextStep{Step: approve, Permission: "notice.release", Quotes: r.Incident}
				}
			}
		}
	}
	return nil
}

// suggestChoice returns the step that makes a decision. It suggests --confirm only together with what that would apply.
func suggestChoice(r *playbook.Run, decision *playbook.Step) *incident.NextStep {
	listOptions := func(options []string) string { return words.Either(slicesx.Map(options, strconv.Quote)) }
	decide := words.RunAction("decide", r.ID, decision.Name, "CHOICE")
	n := newRunStep(r, "playbook run "+r.ID+" is waiting for the decision "+strconv.Quote(decision.Name), decide)
	n.TerminalSays = "answer " + quoteInStep(decision.Decision.Question) + " with " + listOptions(decision.Decision.Options)
	var effects []string
	for _, step := range r.Playbook.Steps {
		if step.Confirm && step.Restricts() && step.If != nil && step.If.Step == decision.Name {
			effects = append(effects, listOptions(step.If.Is)+" will "+step.Words())
		}
	}
	if len(effects) > 0 {
		n.TerminalSays += ". With --confirm, " + words.And(effects)
		n.Action = n.Action.Switch("confirm")
	}
	n.Action = n.Action.Flag("reason", "TEXT")
	return n
}

// suggestTask returns the step that completes a task, or awaits a snapshot, which holds up later steps of a run, or nil.
func suggestTask(r *playbook.Run) *incident.NextStep {
	for _, later := range r.Steps {
		for _, name := range r.Before(later.Name) {
			progress, planned := r.Step(name)
			if progress.State == playbook.Ready && planned.Evidence != nil {
				wait := words.Step{Says: "playbook run " + r.ID + " is still taking a snapshot", Action: words.ShowRun.On(r.ID)}
				return &incident.NextStep{Step: wait, Permission: "run.read"}
			}
			if progress.State == playbook.Ready && planned.Task != nil {
				says := "playbook run " + r.ID + " is waiting for the result of the task " + quoteInStep(planned.Task.Do)
				return newRunStep(r, says, words.RunAction("done", r.ID, name).Flag("note", "TEXT"))
			}
		}
	}
	return nil
}
