package triage

import (
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/timex"
)

// Observation is what corrections and traffic currently show about a problem.
type Observation struct {
	// These describe the latest time that someone carried out the case's action. They are empty if that has ended.
	By         string
	Correction string // Correction is empty if the action is not a correction.
	AppliedAt  time.Time

	End        string    // End is EndServed or EndStopped if the harm has ended.
	FailedAt   time.Time // FailedAt is when a model's callers last got an error. It is zero if they no longer do.
	LastActive time.Time // LastActive is the time of the model's or the agents' last request.
}

// Observed records a change of a problem that no other entry shows.
type Observed struct {
	Case       string   `json:"case"`
	By         string   `json:"by,omitempty"` // By has carried out the case's action.
	Correction string   `json:"correction,omitempty"`
	Incidents  []string `json:"incidents,omitempty"` // Incidents has the need-to-know incidents of Correction.
	End        string   `json:"end,omitempty"`
	Relapse    bool     `json:"relapse,omitzero"`
	Alerts     bool     `json:"alerts,omitzero"` // The relapse follows an assessment, which had ended the case's alert.

	// NotHelped is set if the relapse is that responses are as bad as before the case's correction.
	NotHelped bool `json:"not_helped,omitzero"`
	// NewWording is set if the relapse is that a campaign has another prompt.
	NewWording bool `json:"new_wording,omitzero"`
	// ServedAt is set if the relapse is that the case's requests were served after their containment.
	ServedAt time.Time `json:"served_at,omitzero"`
}

// Judge returns the entry that brings a problem into line with an observation, or nil if nothing has changed.
func (p *Problem) Judge(seen Observation, signals *Activity, now time.Time) *Observed {
	hasLostRemedy := p.State == ProblemAcknowledged && p.Correction != "" && seen.Correction == ""
	if seen.FailedAt.After(p.ChangedAt) && (p.State == ProblemOver || hasLostRemedy) {
		return &Observed{Case: p.Case, Relapse: true}
	}
	if p.State == ProblemOver {
		if p.End == EndAssessed && p.Correction == "" && seen.Correction != "" && !seen.AppliedAt.Before(p.BeganAt) {
			return &Observed{Case: p.Case, By: seen.By, Correction: seen.Correction}
		}
		return nil
	}
	change := &Observed{Case: p.Case}
	awaitsPerson := p.State == ProblemOpen && p.Began == BeganReopened
	if !awaitsPerson {
		change.End = p.findEnd(seen, signals, now)
	}
	// A correction from before the episode has evidently not helped, unless it now ends the harm.
	isResponse := !seen.AppliedAt.Before(p.BeganAt) || change.End != "" && change.End == seen.End
	isUnrecorded := p.State == ProblemOpen || seen.Correction != p.Correction && (p.Correction == "" || change.End != "")
	if isResponse && isUnrecorded {
		change.By = seen.By
		change.Correction = seen.Correction
	}
	if change.By == "" && change.End == "" {
		return nil
	}
	return change
}

// findEnd returns why a problem is over now, or "" if it is not.
func (p *Problem) findEnd(seen Observation, signals *Activity, now time.Time) string {
	idle := now.Sub(timex.Later(seen.LastActive, signals.Last))
	isAcknowledged := p.State == ProblemAcknowledged
	switch {
	case seen.End != "":
		return seen.End
	case p.Harm == HarmAlert && !isOngoing(signals.endsAt, now):
		return EndResolved
	case p.Harm == HarmRefusals: // Its one signal is old while the refusals go on.
	case p.Harm == HarmOutage, p.Harm == HarmAgent && isAcknowledged:
		if idle >= quietAfter {
			return EndIdle
		}
	case isAcknowledged && p.Incident == "" && idle >= resumesWithin:
		return EndIdle // Some sources never resolve their alerts. Alertmanager repeats a firing one every few hours.
	}
	return ""
}

// Kind returns the entry's type.
func (*Observed) Kind() string { return "paging.problem" }

func (e *Observed) prepareChange(s *State, b *incident.Book, m incident.Meta) (func(), error) {
	cs := paged.Get(&s.cases, e.Case)
	if cs == nil {
		return nil, newNotFoundError("Case %q was not found.", e.Case)
	}
	return func() {
		p := &cs.problem
		if e.Relapse {
			b.ConcernCase(e.Case, m)
			s.renewProblem(b.Case(e.Case), cs, "", cs.level, m)
		}
		if !e.ServedAt.IsZero() {
			p.Began = BeganServed
			b.RecordRelapse(e.Case, e.ServedAt, m)
		}
		if e.NotHelped {
			p.Began = BeganUnhelped
		}
		if e.NewWording {
			p.Began = BeganWording
		}
		if e.By != "" {
			p.recordResponse(e.By, m)
			p.By = e.By
			p.Correction = e.Correction
			p.RespondedAt = m.At
		}
		if e.End != "" {
			p.recordEnd(e.End, m)
		}
	}, nil
}

// Text describes what happened.
func (e *Observed) Text() string {
	switch {
	case e.Relapse:
		return "case " + e.Case + " needs attention again, because " + e.explainRelapse()
	case len(e.Incidents) > 0:
		return "the problem of case " + e.Case + " changed its state"
	case e.End != "":
		return "the problem of case " + e.Case + " is over, because " + endPhrases[e.End]
	}
	return "the recommended action of case " + e.Case + " was applied"
}

func (e *Observed) explainRelapse() string {
	if e.NotHelped {
		return NotHelped
	}
	if e.NewWording {
		return NewWording
	}
	if e.ServedAt.IsZero() {
		return "callers get errors"
	}
	return StillServed
}

// Messages returns nothing, because the entry only changes a problem's state.
func (*Observed) Messages(*incident.Book) []Message { return nil }
