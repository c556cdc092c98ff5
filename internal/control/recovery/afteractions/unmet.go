package afteractions

import (
	"andon/api"
	"andon/internal/control/execution/correct"
	"andon/internal/domain/recovery"
)

// addUnmet adds the corrections that were lifted although an eval or a criterion was unmet, and what is still unmet
// now that the incident has ended. It names only IDs, because a postmortem is passed on.
func (g *gatherer) addUnmet() {
	for i := range g.Corrections {
		r := g.s.Correction(g.Corrections[i].ID)
		if lift := r.LastLift; lift != nil && len(lift.Unmet) > 0 {
			g.Corrections[i].UnmetAtLift = lift.Unmet
			text := "Correction " + r.ID + " was lifted despite this warning: " + recovery.ListUnmet(lift.Unmet) + "."
			if lift.Overrides {
				text = "An operator overrode the binding criteria of correction " + r.ID + " and lifted it, although " + recovery.ListUnmet(lift.Unmet) + "."
			}
			g.Unmet = append(g.Unmet, api.Sentence{At: lift.At, Text: text, Entries: []uint64{lift.Entry}})
		}
	}
	if g.incident == nil || g.Ended.IsZero() {
		return
	}
	if unmet := correct.IncidentUnmet(g.s, g.incident); len(unmet) > 0 {
		text := "The incident has ended, but " + recovery.ListUnmet(unmet) + "."
		g.Unmet = append(g.Unmet, api.Sentence{At: g.Ended, Text: text})
	}
}
