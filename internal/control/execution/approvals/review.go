package approvals

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/preview"
	"andon/internal/control/state"
	"andon/internal/ops"
)

func (c *Service) reviewRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListReviews, c.listReviews),
		core.HandleBody(ops.ConcludeReview, c.concludeReview),
	}
}

// Findings of a review.
var findings = []string{"justified", "not_justified"}

// dueReviews drafts entries for reviews that became overdue.
func dueReviews(s *state.State, early time.Time) []core.Draft {
	var out []core.Draft
	for _, id := range s.Open[state.OpenReview].Due(early) {
		out = append(out, core.Draft{Kind: entry.TypeReviewDue, Body: entry.ReviewDueBody{ID: id}})
	}
	return out
}

// listReviews lists all hard stops and uses of break-glass. Every operator may see them.
func (c *Service) listReviews(cl *core.Call) (api.ReviewList, error) {
	want := cl.Query().Get("state")
	limit := cl.Query().Number("limit", ops.MaxListedReviews)
	out := api.ReviewList{GoodFaith: authority.GoodFaith, Reviews: []api.Review{}}
	c.View(func(s *state.State) {
		ids := s.Authority.Reviewed
		if want == "open" {
			ids = s.Open[state.OpenReview].IDs()
		}
		for _, id := range slices.Backward(ids) {
			v := s.Authority.Reviews[id]
			if want == "" || (want == "open") == (v.Finding == "") {
				shown := *v
				if v.Finding == "" {
					act := s.ReviewOf(v)
					_, whyNot := s.Eligible(act)
					shown.NoReviewer = !state.HasReviewer(s, v)
					shown.YourWord = act.Explain(whyNot(cl.Op))
				}
				shown.Says += narrowed(s, v, c.EarliestNow())
				concealReview(s, cl.Op, &shown)
				out.Reviews = append(out.Reviews, shown)
			}
			if len(out.Reviews) == limit {
				break
			}
		}
		if at := s.Restored.Reserved; !at.IsZero() {
			out.Lost = "This list may be incomplete, because the audit log was restored from a backup or copy (detected on " + at.Format(time.DateOnly) + "). Reviews and uses of break-glass after that backup are lost, as are hard stops that were no longer active on any gateway."
			out.Recovered = recoveredStops(s)
		}
	})
	return out, nil
}

// narrowed names the exceptions and the share of a reviewed stop, which the review's own text leaves out.
func narrowed(s *state.State, v *api.Review, now time.Time) string {
	r := s.Correction(v.Subject)
	if v.Of != "pull" || r == nil {
		return ""
	}
	if is := preview.WithDependants(s, r, now); is.Except != nil || is.Share > 0 && is.Share < 1 {
		return " (current scope: " + is.Reaches() + ")"
	}
	return ""
}

// recoveredStops returns the hard stops that the ledger knows only from gateways, newest first.
// They get no review: their author is unknown, and could conclude it.
func recoveredStops(s *state.State) (out []api.RecoveredStop) {
	for key := range s.Restored.AsOf {
		id, ok := strings.CutPrefix(key, state.RecoveredCorrection+" ")
		if r := s.Correction(id); ok && r != nil && r.History[0].Action == "recovered" && state.HardStop(&r.Correction) {
			out = append(out, api.RecoveredStop{Correction: id, Says: s.Describe(&r.Correction), At: r.Created()})
		}
	}
	slices.SortFunc(out, func(a, b api.RecoveredStop) int {
		return cmp.Or(b.At.Compare(a.At), len(b.Correction)-len(a.Correction), strings.Compare(b.Correction, a.Correction))
	})
	return out[:min(len(out), maxShown)]
}

// maxShown is the most approval requests, or recovered hard stops, in one response.
const maxShown = 500

// concludeReview concludes a review. Operators cannot review their own actions.
func (c *Service) concludeReview(cl *core.Call, b api.Conclusion) (api.Review, error) {
	if !slices.Contains(findings, b.Finding) {
		return api.Review{}, api.BadField("finding",
			strconv.Quote(api.Short(b.Finding))+" is not a valid verdict for a review.", findings...).WithNear(b.Finding)
	}
	if len(b.Statement) > api.MaxReason {
		return api.Review{}, api.BadField("statement",
			fmt.Sprintf("The statement is too long (%d bytes). Shorten it to at most %d bytes.", len(b.Statement), api.MaxReason))
	}
	id := cl.R.PathValue("id")
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		v := s.Authority.Reviews[id]
		switch {
		case v == nil:
			return nil, api.NewProblem("not_found", "There is no review "+strconv.Quote(api.Short(id))+". To see all reviews: andon approvals reviews")
		case v.Finding != "":
			return nil, api.NewProblem("approval_closed", fmt.Sprintf("Review %s was already completed by %s, with the verdict %s.", v.ID, v.ReviewedBy, v.Finding))
		}
		act := s.ReviewOf(v)
		_, whyNot := s.Eligible(act)
		switch why := whyNot(cl.Op); why {
		case "":
		case state.NotEnrolled, state.ForeignToken:
			return nil, cl.Op.OwnHand()
		case authority.Asked:
			if !state.HasReviewer(s, v) {
				return nil, api.NewProblem("not_independent", "You cannot review your own action. No other operator is eligible either, so review "+v.ID+" stays open.")
			}
			return nil, api.NewProblem("not_independent", "You cannot review your own action. Ask another operator to review it.")
		default:
			return nil, api.NewProblem("not_independent", fmt.Sprintf("An operator who %s cannot complete this review. Ask an operator who already had an account when the action was taken.", act.Words(why)))
		}
		return []core.Draft{{Kind: entry.TypeReviewed, Body: entry.ReviewedBody{ID: id, Finding: b.Finding, Statement: b.Statement}}}, nil
	})
	if err != nil {
		return api.Review{}, err
	}
	var v api.Review
	c.View(func(s *state.State) {
		v = *s.Authority.Reviews[id]
		concealReview(s, cl.Op, &v)
	})
	return v, nil
}
