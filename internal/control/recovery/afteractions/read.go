package afteractions

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/ops"
)

func (c *Service) readRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListCorrectiveActions, c.listCorrectiveActions),
		core.Handle(ops.CountCauses, c.countCauses),
		core.Handle(ops.GetAfterAction, c.getAfterAction),
		core.HandleRaw(ops.ExportAfterAction.Spec, c.exportAfterAction),
	}
}

// begun calls use for each review that was begun and that the caller may see, while it holds mu. With
// withActions it leaves out those that are finished or have no action items.
func (c *Service) begun(cl *core.Call, withActions bool, use func(s *state.State, x subject, now time.Time)) {
	c.View(func(s *state.State) {
		reader, now := s.ReaderOf(cl.Op), c.EarliestNow()
		reviews := s.AfterActions.All()
		if withActions {
			reviews = s.AfterActions.Unfinished()
		}
		for r := range reviews {
			if withActions && len(r.Actions) == 0 {
				continue
			}
			if x, ok := subjectOf(s, r.ID); ok && x.seenBy(s, reader) {
				use(s, x, now)
			}
		}
	})
}

func (c *Service) listCorrectiveActions(cl *core.Call) (api.CorrectiveActionList, error) {
	return c.ListOpenActions(cl, cl.Query().Get("late") == "true"), nil
}

// ListOpenActions returns the open action items that the caller may see, earliest due date first.
func (c *Service) ListOpenActions(cl *core.Call, onlyLate bool) (list api.CorrectiveActionList) {
	c.begun(cl, true, func(s *state.State, x subject, now time.Time) {
		for _, a := range actions(s, x.id, now) {
			if afteraction.IsOpen(&a) && (a.Late || !onlyLate) {
				list.Actions = append(list.Actions, a)
			}
		}
	})
	slices.SortStableFunc(list.Actions, func(a, b api.CorrectiveAction) int { return a.Due.Compare(b.Due) })
	list.Total = len(list.Actions)
	list.Actions = list.Actions[:min(list.Total, ops.MaxListedPostmortems)]
	return list
}

func (c *Service) countCauses(cl *core.Call) (api.CauseList, error) {
	var list api.CauseList
	c.begun(cl, false, func(s *state.State, x subject, now time.Time) {
		if now.Sub(x.began()) > year || x.incident != nil && !happened(x.incident) {
			return
		}
		e := causesOf(s, x)
		open := openActions(s.AfterActions.Get(x.id))
		for question, causes := range map[string][]string{"origin": e.Origins, "let_through": e.LetThrough, "threat": e.Threats} {
			for _, cause := range causes {
				i := slices.IndexFunc(list.Causes, func(n api.CauseCount) bool { return n.Question == question && n.Cause == cause })
				if i < 0 {
					i = len(list.Causes)
					list.Causes = append(list.Causes, api.CauseCount{Question: question, Cause: cause})
				}
				list.Causes[i].Reviews = append(list.Causes[i].Reviews, x.id)
				list.Causes[i].OpenActions += open
			}
		}
	})
	slices.SortFunc(list.Causes, func(a, b api.CauseCount) int {
		return cmp.Or(len(b.Reviews)-len(a.Reviews), cmp.Compare(a.Question, b.Question), cmp.Compare(a.Cause, b.Cause))
	})
	return list, nil
}

func (c *Service) getAfterAction(cl *core.Call) (api.AfterAction, error) {
	f, err := c.countedFacts(cl.R.Context(), cl.Op, cl.R.PathValue("id"), false)
	if err != nil {
		return api.AfterAction{}, err
	}
	return *draft.Make(f), nil
}

// ExportFacts returns what an operator may pass on about an incident. The caller must not hold a lock.
func (c *Service) ExportFacts(ctx context.Context, op *state.Operator, id string) (*draft.Facts, error) {
	return c.facts(ctx, op, id, true)
}

func (c *Service) exportAfterAction(cl *core.Call) error {
	f, err := c.countedFacts(cl.R.Context(), cl.Op, cl.R.PathValue("id"), true)
	if err != nil {
		return err
	}
	v := draft.Make(f)
	format := cl.Query().Get("format")
	if format != "json" {
		v.Timeline = f.DescribeEvents()
	}
	export := document.NewExport(v)
	if cl.Query().Get("summary") == "true" {
		if format == "json" || format == "patch" {
			return core.BadQuery("summary", "The summary is available only as markdown or html. Choose one of these formats, or export the whole postmortem.")
		}
		export = document.NewSummary(v)
	}
	export.HideUsers(f.Users)
	cl.W.Header().Set("Content-Security-Policy", document.Policy)
	switch format {
	case "html":
		page, err := export.HTML()
		return cl.Raw("text/html; charset=utf-8", page, err)
	case "json":
		data, err := json.Marshal(v, json.Deterministic(true), jsontext.WithIndent("  "), jsontext.AllowInvalidUTF8(true))
		return cl.Raw("application/json", append(data, '\n'), err)
	case "patch":
		if v.Plan.YAML == "" {
			return api.NewProblem("not_found", "There is no patch to export, because the postmortem proposes no new file for the plan. "+v.Plan.Says)
		}
		return cl.Raw("text/x-diff; charset=utf-8", document.Diff(&v.Plan), nil)
	}
	return cl.Raw("text/markdown; charset=utf-8", export.Markdown(), nil)
}
