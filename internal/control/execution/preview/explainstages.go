package preview

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// withheldStages are the stages of restorations that some gateways do not obey.
type withheldStages struct {
	names map[string]bool
	notes map[string]string // By correction: which gateways do not obey its stages, and why.
}

// findWithheldStages returns the stages of some corrections that are not open on every gateway that enforces them.
// The caller holds the core's lock.
func (c *Service) findWithheldStages(s *state.State, active []correction.Correction) withheldStages {
	withheld := withheldStages{names: map[string]bool{}, notes: map[string]string{}}
	for i := range active {
		cor := &active[i]
		if len(cor.Returned) == 0 {
			continue
		}
		var reasons []string
		for _, p := range c.registry.Ordered() {
			gateway := c.fleet.Abilities(s, p)
			if gateway.Observes || !gateway.Serves(cor) {
				continue
			}
			stages, why := p.ListWithheldStages(s.Correction(cor.ID))
			for _, name := range stages {
				withheld.names[name] = true
			}
			if why != "" {
				reasons = append(reasons, "gateway "+p.Gateway+" "+why)
			}
		}
		if len(reasons) > 0 {
			withheld.notes[cor.ID] = "Correction " + cor.ID + " is being lifted in stages, but " +
				words.Few(reasons, maxGapNotes) + ". The result is for a gateway on which the stage is not open."
		}
	}
	return withheld
}

// removeFrom returns the corrections without the withheld stages.
func (w withheldStages) removeFrom(active []correction.Correction) []correction.Correction {
	obeyed := slices.Clone(active)
	for i := range obeyed {
		obeyed[i] = *obeyed[i].Keeping(func(cl *correction.Clause) bool { return !w.names[cl.Stage] })
	}
	return obeyed
}

// listNotes returns the notes of the corrections that apply to the caller differently because of withheld stages.
// planned is the explanation with those stages, and actual is the one without them.
func (w withheldStages) listNotes(active []correction.Correction, planned, actual []api.ExplainedModel) (notes []string) {
	for i := range active {
		id := active[i].ID
		if w.notes[id] != "" && countMentions(planned, id) != countMentions(actual, id) {
			notes = append(notes, w.notes[id])
		}
	}
	return notes
}

// mentions counts the entries of an explanation in which a correction has each role.
type mentions struct{ refuses, changes, depends int }

func countMentions(entries []api.ExplainedModel, id string) (n mentions) {
	for _, m := range entries {
		switch {
		case slices.Contains(m.Refuse, id):
			n.refuses++
		case slices.Contains(m.Change, id):
			n.changes++
		case slices.Contains(m.Depends, id):
			n.depends++
		}
	}
	return n
}
