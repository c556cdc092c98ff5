package casework

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/quality"
	"andon/internal/domain/monitoring/regression"
	"andon/internal/lib/slicesx"
	"andon/signaltype"
)

// Rises knows the rises of marks. The caller may hold the state's lock.
type Rises interface {
	ListProblems() []quality.Problem
	FindCorrection(*state.State, *quality.Problem) (id string, appliedAt time.Time)
}

// maxShownRises is how many API keys and marks a case describes.
const maxShownRises = 10

// listRises returns the rises of marks that a case's signals are about. The caller holds the state's lock.
func (c *Service) listRises(s *state.State, op *state.Operator, k *incident.Case) []quality.Problem {
	var originals []string
	for _, id := range k.Signals[:min(len(k.Signals), 100)] {
		if x := s.Book().Signal(id); x.Type == signaltype.ChangeRegressed || x.Type == signaltype.TrafficRegressed {
			originals = append(originals, x.Dedup)
		}
	}
	if originals == nil {
		return nil
	}
	rises := slicesx.Filter(c.Rises.ListProblems(), func(p quality.Problem) bool { return slices.Contains(originals, p.Signal) })
	for i := range rises {
		p := &rises[i]
		p.NoteCorrection(c.Rises.FindCorrection(s, p)) // The job notices it only seconds later.
		if p.Correction != "" && s.HiddenFrom(op, p.Correction) {
			p.Correction, p.Repair, p.AfterCorrection = "", "", regression.Rate{}
		}
	}
	return rises
}

func viewRises(rises []quality.Problem) []api.CaseQuality {
	return slicesx.Map(rises[:min(len(rises), maxShownRises)], func(p quality.Problem) api.CaseQuality { return p.View() })
}

// suggestForRises returns the step of a case about rises of marks, or nil if it has none.
func (c *Service) suggestForRises(s *state.State, op *state.Operator, k *incident.Case, rises []quality.Problem) *api.Step {
	if len(rises) == 0 {
		return nil
	}
	models := c.registry.ModelNamesLocked().Models
	all := slicesx.Map(rises, func(p quality.Problem) advice.Rise { return p.Assess(&s.Changes, models[p.Model].Fallback) })
	return addressStep(s, op, advice.ChooseForRises(k.ID, all))
}
