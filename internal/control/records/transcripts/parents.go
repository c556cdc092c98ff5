package transcripts

import (
	"slices"

	"andon/correction"
)

// nameParents gives the steps of each subagent the nearest session above it that has steps too. root is the session that
// was asked for. known has the parents that the control plane knows, and the gateways' reports fill its gaps.
func (all *Collected) nameParents(root string, known map[correction.Session][]string) {
	parents := map[correction.Session]string{}
	for i := range all.Steps {
		parents[correction.Session{Org: all.Steps[i].Org, ID: all.Steps[i].Session}] = ""
	}
	for session := range parents {
		candidates := slices.Concat(known[session], all.within[session])
		nearest := slices.IndexFunc(candidates, func(id string) bool {
			_, hasSteps := parents[correction.Session{Org: session.Org, ID: id}]
			return hasSteps && id != session.ID
		})
		if nearest >= 0 && session.ID != root {
			parents[session] = candidates[nearest]
		}
	}
	for i := range all.Steps {
		step := &all.Steps[i]
		step.Parent = parents[correction.Session{Org: step.Org, ID: step.Session}]
	}
}
