package paging

import (
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/ops"
)

func (c *Service) detectorRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListDetectorTasks, c.listDetectorTasks),
		core.HandleBody(ops.ReviewDetector, c.reviewDetector),
	}
}

func (c *Service) listDetectorTasks(cl *core.Call) (api.DetectorTaskList, error) {
	list := core.Read(c.Core, func(s *state.State) api.DetectorTaskList {
		return api.DetectorTaskList{Tasks: casework.DetectorTasks(s)}
	})
	return list, nil
}

func (c *Service) reviewDetector(cl *core.Call, x api.DetectorReview) (api.DetectorTaskList, error) {
	if err := api.ReasonGiven(x.Reason); err != nil {
		return api.DetectorTaskList{}, err
	}
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) ([]core.Draft, error) {
		e, err := s.Triage().Review(triage.Kind{Source: x.Source, Type: x.Type}, x.Reason)
		if err != nil {
			return nil, casework.IncidentProblem(err)
		}
		return draft(s, cl.Op.ID, now, e)
	})
	if err != nil {
		return api.DetectorTaskList{}, err
	}
	return c.listDetectorTasks(cl)
}
