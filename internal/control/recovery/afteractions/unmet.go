package afteractions

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/correct"
	"andon/internal/domain/recovery"
)

// addUnmet adds the corrections that were lifted although an eval or a criterion was unmet, and what is still unmet
// now that the incident has ended. It names only IDs, because a postmortem is passed on.
func (g *gatherer) addUnmet() {
	for i := range g.Corrections {
		r := g.s.Correction(g.Corrections[i].ID)
		unmet, isReplaced := core.JudgeLift(g.s, r)
		var text string
		switch {
		case isReplaced:
			text = "Correction " + r.ID + " was lifted, but its callers stayed restricted by another correction."
			if len(unmet) > 0 {
				text += " The lift had this warning: " + recovery.ListUnmet(unmet) + "."
			}
			if r.LastLift.Overrides {
				text += " An operator overrode its binding criteria."
			}
		case len(unmet) > 0:
			g.Corrections[i].UnmetAtLift = unmet
			text = "Correction " + r.ID + " was lifted despite this warning: " + recovery.ListUnmet(unmet) + "."
			if r.LastLift.Overrides {
				text = "An operator overrode the binding criteria of correction " + r.ID + " and lifted it, although " + recovery.ListUnmet(unmet) + "."
			}
		default:
			continue
		}
		g.Unmet = append(g.Unmet, api.Sentence{At: r.LastLift.At, Text: text, Entries: []uint64{r.LastLift.Entry}})
	}
	if g.incident == nil || g.Ended.IsZero() {
		return
	}
	if unmet := correct.IncidentUnmet(g.s, g.incident); len(unmet) > 0 {
		text := "The incident has ended, but " + recovery.ListUnmet(unmet) + "."
		g.Unmet = append(g.Unmet, api.Sentence{At: g.Ended, Text: text})
	}
}
