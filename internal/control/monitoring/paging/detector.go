package paging

import (
	"net/http"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
)

func (c *Service) getTasks(cl *core.Call) error {
	list := core.Read(c.Core, func(s *state.State) api.DetectorTaskList {
		return api.DetectorTaskList{Tasks: casework.DetectorTasks(s)}
	})
	return cl.Reply(http.StatusOK, list)
}

func (c *Service) postReview(cl *core.Call, x api.DetectorReview) error {
	if err := api.ReasonGiven(x.Reason); err != nil {
		return err
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		e, err := s.Triage().Review(triage.Kind{Source: x.Source, Type: x.Type}, x.Reason)
		if err != nil {
			return nil, casework.IncidentProblem(err)
		}
		return draft(s, cl.Op.ID, now, e)
	})
	if err != nil {
		return err
	}
	return c.getTasks(cl)
}
