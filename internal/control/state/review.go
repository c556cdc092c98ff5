package state

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/domain/recovery/measure"
	"andon/ledger"
	"andon/order"
)

// How long other operators have to review what an operator did alone.
const (
	GlassDue      = 24 * time.Hour
	stopReviewDue = 72 * time.Hour
)

func foldBreakGlass(s *State, e ledger.Entry, b entry.BreakGlassBody, _ *order.Order) (func(), error) {
	return func() {
		openReview(s, api.Review{Of: "break-glass", Subject: b.Subject, Says: b.Says, Reason: b.Reason, By: e.Actor, At: e.At.UTC(), Due: e.At.UTC().Add(GlassDue), Entry: e.Seq})
	}, nil
}

// openStopReview opens the review of a hard stop (L3 or higher) by other operators.
func (s *State) openStopReview(c *correction.Correction, e ledger.Entry) {
	if c.Level() < 3 || c.Mode == correction.Shadow {
		return
	}
	openReview(s, api.Review{Of: "pull", Subject: c.ID, Says: CorrectionWords(c), Reason: c.Reason, By: e.Actor, At: e.At.UTC(), Due: e.At.UTC().Add(stopReviewDue), Entry: e.Seq})
}

// openReview adds a review whose subject also needs a postmortem.
func openReview(s *State, v api.Review) {
	s.AfterActions.RequireFor(addReview(s, v), s.Decision.All.Get(v.Subject))
}

func addReview(s *State, v api.Review) *api.Review {
	a := &s.Authority
	if a.Reviews == nil {
		a.Reviews = map[string]*api.Review{}
	}
	v.ID = "v-" + strconv.Itoa(a.reviewNumbers.Number(len(a.Reviewed)+1))
	a.Reviews[v.ID] = &v
	a.Reviewed = append(a.Reviewed, v.ID)
	s.Open.review(&v)
	return &v
}

// CorrectionWords returns the title of a correction without the names of callers: "Model sim-large stopped".
func CorrectionWords(c *correction.Correction) string {
	return c.AnonymousTitle()
}

func foldReviewed(s *State, e ledger.Entry, b entry.ReviewedBody, _ *order.Order) (func(), error) {
	v := s.Authority.Reviews[b.ID]
	if v == nil || v.Finding != "" {
		return nil, fmt.Errorf("review %q is not open: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		v.Finding, v.Statement, v.ReviewedBy, v.ReviewedAt = b.Finding, b.Statement, e.Actor, e.At.UTC()
		if r := s.Correction(v.Subject); r != nil && v.Of == "pull" {
			r.Verdict = map[string]measure.Verdict{"justified": measure.Right, "not_justified": measure.Wrong}[v.Finding]
			s.summarize(r)
		}
		s.Open.review(v)
	}, nil
}

func foldReviewDue(s *State, e ledger.Entry, b entry.ReviewDueBody, _ *order.Order) (func(), error) {
	v := s.Authority.Reviews[b.ID]
	if v == nil {
		return nil, fmt.Errorf("there is no review %q: %w", b.ID, api.ErrInconsistent)
	}
	return func() {
		v.Overdue = true
		s.Open.review(v)
	}, nil
}

// Active reports whether an operator exists and was not removed.
func (s *State) Active(id string) bool { return s.Operators[id].Active() }

// NameOf returns what sentences call an operator (see api.NameInSentences), or the actor itself if there is no such
// operator.
func (s *State) NameOf(actor string) string {
	return s.labelOperator(actor, api.NameInSentences)
}

// LabelOf is NameOf for a field of a response, where every account keeps its own name.
func (s *State) LabelOf(actor string) string {
	return s.labelOperator(actor, func(_, name string) string { return name })
}

func (s *State) labelOperator(actor string, rename func(id, name string) string) string {
	op := s.Operators[actor]
	if op == nil {
		return actor
	}
	name := rename(actor, op.Name)
	shared := slices.ContainsFunc(s.OperatorList, func(id string) bool {
		return id != actor && strings.EqualFold(rename(id, s.Operators[id].Name), name)
	})
	return api.OperatorLabel(actor, name, shared)
}

// AccountName is like LabelOf, but never adds the id: plans, contacts and filters have this name.
func AccountName(s *State, actor string) string {
	if op := s.Operators[actor]; op != nil {
		return op.Name
	}
	return actor
}
