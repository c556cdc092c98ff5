package casework

import (
	"strconv"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/playbook"
)

// EndRun drafts the end of a playbook's run whose incident is closed, or is closing now: its steps
// could apply nothing any more. A temporary containment still has to be decided, as long as it
// restricts callers.
func EndRun(s *state.State, r *playbook.Run, closing *incident.Incident) []core.Draft {
	in := s.Book().Root(r.Incident)
	if in == nil || r.Gap != nil || in.Status != incident.StatusClosed && in != closing {
		return nil
	}
	return []core.Draft{{Kind: playbook.Aborted, Body: playbook.Event{Run: r.ID, Note: in.ID + " was closed", Auto: true}}}
}

// endRuns drafts the end of the runs of an incident that is being closed.
func endRuns(s *state.State, in *incident.Incident) (out []core.Draft) {
	for _, id := range s.Open[state.OpenRun].IDs() {
		out = append(out, EndRun(s, paged.Get(&s.Playbook.Runs, id), in)...)
	}
	return out
}

// findWaitingRun returns a playbook run of these incidents that waits for a decision, or for the confirmation of a step
// that a decision has chosen. Other steps with a confirmation are escalations, which nobody may ever need.
func findWaitingRun(s *state.State, incidents map[string]bool) incident.Waiting {
	for _, id := range s.Open[state.OpenRun].IDs() {
		r := paged.Get(&s.Playbook.Runs, id)
		if !incidents[r.Incident] || r.State != playbook.Running {
			continue
		}
		for i, step := range r.Steps {
			planned := &r.Playbook.Steps[i]
			switch {
			case step.State != playbook.Ready:
			case step.Kind == playbook.KindDecision:
				return incident.Waiting{ID: id, Says: "playbook run " + id + " is waiting for the decision " + strconv.Quote(step.Name)}
			case planned.Confirm && planned.If != nil:
				return incident.Waiting{ID: id, Says: "playbook run " + id + " is waiting for you to confirm the step " + strconv.Quote(step.Name)}
			}
		}
	}
	return incident.Waiting{}
}
