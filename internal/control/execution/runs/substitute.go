package runs

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/execution/correct"
	"andon/internal/control/platform/fleet"
	"andon/playbook"
)

// A playbook applies a correction with a much stricter substitute only if its author or an operator has accepted that.
// Otherwise the correction waits for an operator. If a stop would have to wait with it, the run leaves the correction
// out and says so.

// asksToAccept reports whether err is the question whether to accept a substitute.
func asksToAccept(err error) bool {
	return err != nil && api.AsProblem(err).Code == fleet.SubstituteCode
}

// yieldsToStop reports whether a correction that fails with err is left out if it would delay a stop.
func yieldsToStop(err error) bool {
	return asksToAccept(err) || correct.IsUndoRefused(err)
}

// describeLeftOut returns the sentences about a correction that has yielded to a stop.
func describeLeftOut(cor *correction.Correction, question error) string {
	return "The " + string(cor.Action()) + " correction was left out, so that it does not delay a stop. " + api.AsProblem(question).Detail
}

// delaysStop reports whether a stop waits only for a step, or for that step and other automatic corrections.
func delaysStop(pb *playbook.Playbook, name string) bool {
	waiting := []string{name}
	for next := 0; next < len(waiting); next++ {
		for i := range pb.Steps {
			step := &pb.Steps[i]
			isAutomatic := step.Correction != nil && !step.Confirm
			if !isAutomatic || slices.Contains(waiting, step.Name) || !slices.Contains(pb.After(i), waiting[next]) {
				continue
			}
			if step.Correction.Kind == correction.Stop {
				return true
			}
			waiting = append(waiting, step.Name)
		}
	}
	return false
}

// hasStop reports whether a temporary containment has a stop.
func hasStop(containment []Prepared) bool {
	return slices.ContainsFunc(containment, func(p Prepared) bool { return p.Correction.Kind == correction.Stop })
}
