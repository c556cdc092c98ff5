package recovery

import (
	"fmt"
	"slices"
	"strings"

	"andon/internal/lib/slicesx"
	"andon/recovery/stage"
)

// Unmet is an eval that has not passed, or a criterion for lifting that is not met. Its stored fields and its
// texts have only IDs, because every operator can read a restoration, even if its incident is need-to-know.
type Unmet struct {
	ID        string `json:"id"`                 // of the eval, or of the decision or correction that has the criterion
	Criterion int    `json:"criterion,omitzero"` // its number there, from 1; 0 for an eval
	Failing   bool   `json:"failing,omitzero"`   // the eval has failed, rather than lacking a result
	Failures  int    `json:"failures,omitzero"`  // with how many setups of the model the eval has failed so far

	// IsConcealed is set for a need-to-know eval of another incident. Texts then do not say that it has failed.
	IsConcealed bool `json:"concealed,omitzero"`

	Detail string `json:"-"` // the criterion's text, or the eval's result; only for readers who may see it
}

// IsEval reports whether u is an eval rather than a criterion.
func (u Unmet) IsEval() bool { return u.Criterion == 0 }

// IsOfCorrection reports whether u is a criterion that was recorded for a correction rather than in a decision.
func (u Unmet) IsOfCorrection() bool { return strings.HasPrefix(u.ID, "c-") }

// nameCriterion returns a name such as "criterion 2 of decision d-1".
func (u Unmet) nameCriterion() string {
	if u.IsOfCorrection() {
		return fmt.Sprintf("criterion %d of correction %s", u.Criterion, u.ID)
	}
	return fmt.Sprintf("criterion %d of decision %s", u.Criterion, u.ID)
}

// IsCertain reports whether u is known to be unmet. An eval can also just lack a current result.
func (u Unmet) IsCertain() bool { return u.Failing || !u.IsEval() }

// String returns a clause such as "eval ev-1 is failing".
func (u Unmet) String() string {
	switch {
	case u.IsConcealed:
		return "a need-to-know condition is not met"
	case !u.IsEval():
		return u.nameCriterion() + " is not met"
	case u.Failing:
		return "eval " + u.ID + " is failing"
	}
	return "eval " + u.ID + " has not passed"
}

// Gate returns u as a gate that keeps a stage from passing.
func (u Unmet) Gate() stage.Reading {
	gate := stage.Reading{Text: "eval " + u.ID + " passes", Is: string(stage.Unknown), Holds: stage.Unknown, Why: u.String()}
	if !u.IsEval() {
		gate.Text = u.nameCriterion() + " is met"
	}
	if u.IsCertain() {
		gate.Is, gate.Holds = string(stage.No), stage.No
	}
	return gate
}

// ListUnmet joins the clauses of several items.
func ListUnmet(all []Unmet) string { return strings.Join(slicesx.Map(all, Unmet.String), ", ") }

// Overrides reports whether an override covers u. A breach or a tightening ends all earlier overrides.
func (r *Record) Overrides(u Unmet) bool {
	for _, change := range slices.Backward(r.History) {
		if change.Type == TypeBreached || change.Type == TypeTightened {
			return false
		}
		if change.Overrides(u) {
			return true
		}
	}
	return false
}

// Overrides reports whether the entry is an override that covers u. It covers only the items that it names, and an
// eval only until that fails with another setup.
func (e *Event) Overrides(u Unmet) bool {
	return e.Type == TypeOverridden && slices.ContainsFunc(e.Unmet, func(named Unmet) bool {
		return named.ID == u.ID && named.Criterion == u.Criterion && named.Failures >= u.Failures
	})
}

// Announcements returns the sentences with which notices about the restoration say what has changed.
func (r *Record) Announcements() []string { return r.History[0].Announce }
