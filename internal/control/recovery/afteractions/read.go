package afteractions

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/afteraction/document"
	"andon/internal/domain/recovery/afteraction/draft"
)

const maxListed = 500

// begun calls use for each review that was begun and that the caller may see, while it holds mu. With
// withActions it leaves out those that have none.
func (c *Service) begun(cl *core.Call, withActions bool, use func(x subject, now time.Time)) {
	c.View(func(s *state.State) {
		reader, now := s.ReaderOf(cl.Op), c.EarliestNow()
		for _, r := range s.AfterActions.All() {
			if withActions && len(r.Actions) == 0 {
				continue
			}
			if x, ok := subjectOf(s, r.ID); ok && x.seenBy(s, reader) {
				use(x, now)
			}
		}
	})
}

func (c *Service) getActions(cl *core.Call) error {
	return cl.Reply(http.StatusOK, c.ListOpenActions(cl, cl.Query().Get("late") == "true"))
}

// ListOpenActions returns the open action items that the caller may see, earliest due date first.
func (c *Service) ListOpenActions(cl *core.Call, onlyLate bool) (list api.CorrectiveActionList) {
	c.begun(cl, true, func(x subject, now time.Time) {
		for _, a := range actions(c.State, x.id, now) {
			if afteraction.IsOpen(&a) && (a.Late || !onlyLate) {
				list.Actions = append(list.Actions, a)
			}
		}
	})
	slices.SortStableFunc(list.Actions, func(a, b api.CorrectiveAction) int { return a.Due.Compare(b.Due) })
	list.Total = len(list.Actions)
	list.Actions = list.Actions[:min(list.Total, maxListed)]
	return list
}

func (c *Service) getCauses(cl *core.Call) error {
	var list api.CauseList
	c.begun(cl, false, func(x subject, now time.Time) {
		if now.Sub(x.began()) > year || x.incident != nil && !happened(x.incident) {
			return
		}
		e, open := causesOf(c.State, x), openActions(c.State.AfterActions.Get(x.id))
		for question, causes := range map[string][]string{"origin": e.Origins, "let_through": e.LetThrough, "threat": e.Threats} {
			for _, cause := range causes {
				i := slices.IndexFunc(list.Causes, func(n api.CauseCount) bool { return n.Question == question && n.Cause == cause })
				if i < 0 {
					i, list.Causes = len(list.Causes), append(list.Causes, api.CauseCount{Question: question, Cause: cause})
				}
				list.Causes[i].Reviews = append(list.Causes[i].Reviews, x.id)
				list.Causes[i].OpenActions += open
			}
		}
	})
	slices.SortFunc(list.Causes, func(a, b api.CauseCount) int {
		return cmp.Or(len(b.Reviews)-len(a.Reviews), cmp.Compare(a.Question, b.Question), cmp.Compare(a.Cause, b.Cause))
	})
	return cl.Reply(http.StatusOK, list)
}

func (c *Service) getReview(cl *core.Call) error {
	f, err := c.facts(cl.R.Context(), cl.Op, cl.R.PathValue("id"), false)
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, draft.Make(f))
}

// ExportFacts returns what an operator may pass on about an incident. The caller must not hold a lock.
func (c *Service) ExportFacts(ctx context.Context, op *state.Operator, id string) (*draft.Facts, error) {
	return c.facts(ctx, op, id, true)
}

func (c *Service) getExport(cl *core.Call) error {
	f, err := c.facts(cl.R.Context(), cl.Op, cl.R.PathValue("id"), true)
	if err != nil {
		return err
	}
	v := draft.Make(f)
	cl.W.Header().Set("Content-Security-Policy", document.Policy)
	switch cl.Query().Get("format") {
	case "html":
		page, err := document.HTML(v)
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
	return cl.Raw("text/markdown; charset=utf-8", document.Markdown(v), nil)
}
