package correct

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/callers"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *Service) criteriaRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.AddRestorationCriteria, c.addRestorationCriteria),
		core.HandleBody(ops.MarkRestorationCriterion, c.markRestorationCriterion),
	}
}

// addRestorationCriteria records criteria. It leaves out those that the correction already has.
func (c *Service) addRestorationCriteria(cl *core.Call, body api.NewCriteria) (api.Correction, error) {
	if err := checkCriteria(body.Criteria); err != nil {
		return api.Correction{}, err
	}
	return c.changeCriteria(cl, func(s *state.State, r *state.Record) ([]core.Draft, error) {
		var added []string
		for _, text := range body.Criteria {
			text = strings.TrimSpace(text)
			isRecorded := slices.ContainsFunc(r.Criteria, func(old api.RestorationCriterion) bool { return old.Text == text })
			if !isRecorded && !slices.Contains(added, text) {
				added = append(added, text)
			}
		}
		if len(added) == 0 {
			return nil, nil
		}
		if len(r.Criteria)+len(added) > incident.MaxCriteria {
			return nil, api.BadField("criteria",
				fmt.Sprintf("A correction can have at most %d criteria, and %s already has %d.", incident.MaxCriteria, r.ID, len(r.Criteria)))
		}
		drafts := []core.Draft{{Kind: entry.TypeCriteriaAdded, Body: entry.CriteriaBody{ID: r.ID, Criteria: added}}}
		return append(drafts, postponeWithParts(s, r, c.EarliestNow())...), nil
	})
}

func checkCriteria(criteria []string) error {
	if len(criteria) == 0 || len(criteria) > incident.MaxCriteria {
		return api.BadField("criteria", fmt.Sprintf("Give 1 to %d criteria.", incident.MaxCriteria))
	}
	for i, text := range criteria {
		field := fmt.Sprintf("criteria[%d]", i)
		if strings.TrimSpace(text) == "" {
			return api.BadField(field, "A criterion must not be empty. Say what must be true before access is restored.")
		}
		if err := api.CheckLine(field, text, incident.MaxCriterion); err != nil {
			return err
		}
	}
	return nil
}

func (c *Service) markRestorationCriterion(cl *core.Call, mark api.CriterionTick) (api.Correction, error) {
	if strings.TrimSpace(mark.Evidence) == "" {
		return api.Correction{}, api.BadField("evidence", "Say how you know whether the criterion is met.")
	}
	if err := api.CheckLine("evidence", mark.Evidence, api.MaxReason); err != nil {
		return api.Correction{}, err
	}
	return c.changeCriteria(cl, func(s *state.State, r *state.Record) ([]core.Draft, error) {
		if mark.Criterion < 1 || mark.Criterion > len(r.Criteria) {
			p := api.BadField("criterion", fmt.Sprintf("Correction %s has no criterion %d.", r.ID, mark.Criterion))
			core.Suggest(p, words.Criteria.On(r.ID))
			return nil, p
		}
		if r.Criteria[mark.Criterion-1].MetAt.IsZero() == mark.Unmet {
			return nil, nil
		}
		body := entry.CriterionMarkBody{ID: r.ID, Criterion: mark.Criterion, Evidence: mark.Evidence, Unmet: mark.Unmet}
		drafts := []core.Draft{{Kind: entry.TypeCriterionMarked, Body: body}}
		if mark.Unmet {
			drafts = append(drafts, postponeWithParts(s, r, c.EarliestNow())...)
		}
		return drafts, nil
	})
}

// changeCriteria runs a command on the criteria of the correction in the request's path.
func (c *Service) changeCriteria(cl *core.Call, draft func(*state.State, *state.Record) ([]core.Draft, error)) (api.Correction, error) {
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		r, err := callers.ActiveCorrection(s, id, c.EarliestNow())
		if err != nil {
			return nil, err
		}
		if s.HiddenFrom(cl.Op, id) {
			return nil, api.NewProblem("forbidden",
				"You cannot change the criteria of correction "+id+", because it belongs to a restricted incident. Ask an operator who can read the incident.")
		}
		return draft(s, r)
	})
	if err != nil {
		return api.Correction{}, err
	}
	return c.fleet.ShowCorrection(cl.Op, id)
}
