package triage

import (
	"cmp"
	"slices"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

// These are the states of a Problem.
const (
	ProblemOpen         = "open"
	ProblemAcknowledged = "acknowledged"
	ProblemOver         = "over"
)

// These are the reasons why an episode begins.
const (
	BeganOpened   = "opened"
	BeganWorse    = "worse"    // A more severe signal has arrived.
	BeganFinding  = "finding"  // There is another agent, another kind of command or a new firing.
	BeganRelapse  = "relapse"  // A model's callers get errors again.
	BeganReopened = "reopened" // An operator has reopened the case.
	BeganServed   = "served"   // Its requests were served after their containment.
	BeganWording  = "wording"  // Its campaign has another prompt.
	BeganUnhelped = "unhelped" // Its correction has not helped.
)

// StillServed is the clause that explains BeganServed. It names no caller and no model.
const StillServed = "its requests are still served after their containment"

// NotHelped is the clause that explains BeganUnhelped.
const NotHelped = "its correction has not helped"

// NewWording is the clause that explains BeganWording.
const NewWording = "its campaign has a new wording, which no correction stops yet"

// These are the reasons why a problem is over.
const (
	EndServed    = "served"    // A fallback serves the callers, although the provider may still fail.
	EndRecovered = "recovered" // The provider serves the model again.
	EndStopped   = "stopped"   // The gateways enforce the stop of the case's agents.
	EndResolved  = "resolved"  // The source has resolved its alerts.
	EndFixed     = "fixed"     // The eval that had failed has passed.
	EndIdle      = "idle"      // There has been no activity for a long time.
	EndAssessed  = "assessed"  // Someone has responded, and Andon cannot observe an end.
	EndContained = "contained" // The case's incident is contained, and Andon cannot observe an end.
	EndClosed    = "closed"    // Someone has closed the case or its incident.
)

// endPhrases has each end as a clause. None names a caller or a model.
var endPhrases = map[string]string{
	EndServed:    "a fallback serves the callers",
	EndRecovered: "the provider serves the model again",
	EndStopped:   "the stop is enforced",
	EndResolved:  "the source has resolved its alert",
	EndFixed:     "a fix has passed the eval",
	EndIdle:      "there has been no recent activity",
	EndAssessed:  "an operator has responded",
	EndContained: "its incident is contained",
	EndClosed:    "the case or its incident was closed",
}

// Problem says whether a case needs attention now. The status, the console, chats and pagers all read it. It depends
// only on the ledger, so it is the same after a restart.
//
// Within an episode, the state only moves forward: open, acknowledged, over. A new episode is open again.
type Problem struct {
	Case     string
	State    string
	Harm     Harm
	Severity incident.Severity // Severity is that of this episode, and is never empty.
	Incident string            // Incident is the incident that the case is part of, in any state.

	Episode    int    // Episode starts at 1, and rises whenever a person must be alerted again.
	Began      string // Began says why the episode began.
	BeganAt    time.Time
	BeganEntry uint64
	IsMuted    bool // A mute covered the case when the episode began.

	By         string // By is the ID of the actor who closed the case, or else applied its action, or else assessed it.
	Correction string // Correction is the correction that carries out the case's action, if any.
	End        string // End says why the problem is over. A recovery or a closing replaces an earlier reason.

	RespondedAt time.Time // RespondedAt is when Andon noticed that By had applied the case's action.

	ChangedAt    time.Time // ChangedAt is when State or End last changed.
	ChangedEntry uint64
}

// DescribeEnd returns a clause that says why a problem is over, or "" if it is not.
func (p *Problem) DescribeEnd() string {
	if p.Harm == HarmRefusals && (p.End == EndResolved || p.End == EndRecovered) {
		return "Andon no longer refuses the requests"
	}
	return endPhrases[p.End]
}

// FindProblem returns the problem of a case, also of a closed one. An exercise has none.
func (s *State) FindProblem(b *incident.Book, caseID string) (Problem, bool) {
	cs := paged.Get(&s.cases, caseID)
	if cs == nil {
		return Problem{}, false
	}
	p := cs.problem
	if in := b.Root(b.Case(caseID).Incident); in != nil {
		p.Incident = in.ID
	}
	return p, true
}

// ListProblems returns the problems that are not over, the oldest case first.
func (s *State) ListProblems(b *incident.Book) (problems []Problem) {
	for id, cs := range s.open {
		if cs.problem.State != ProblemOver {
			p, _ := s.FindProblem(b, id)
			problems = append(problems, p)
		}
	}
	slices.SortFunc(problems, func(a, b Problem) int {
		return cmp.Compare(incident.Number(a.Case), incident.Number(b.Case))
	})
	return problems
}

// ListAssessed returns the problems of open cases that an assessment has ended since a time, and whose action nobody is
// known to have applied.
func (s *State) ListAssessed(b *incident.Book, since time.Time) (problems []Problem) {
	for id, cs := range s.open {
		p := &cs.problem
		if p.End == EndAssessed && p.Correction == "" && p.ChangedAt.After(since) && b.Case(id).IsOpen() {
			problems = append(problems, *p)
		}
	}
	slices.SortFunc(problems, func(a, b Problem) int { return cmp.Compare(incident.Number(a.Case), incident.Number(b.Case)) })
	return problems
}

// ListEndedSince returns the problems that are over, although their episode began only with a ledger entry or later.
// Of the closed cases, it considers only those that were also opened since then.
func (s *State) ListEndedSince(b *incident.Book, entry uint64) (problems []Problem) {
	var ids []string
	for id, cs := range s.open {
		if cs.problem.BeganEntry >= entry {
			ids = append(ids, id)
		}
	}
	for position := b.CountCases() - 1; position >= 0 && b.CaseAt(position).Entries[0] >= entry; position-- {
		ids = append(ids, b.CaseAt(position).ID)
	}
	for _, id := range slicesx.SortUnique(ids) {
		p, _ := s.FindProblem(b, id)
		if p.State == ProblemOver {
			problems = append(problems, p)
		}
	}
	return problems
}

// Describe returns the state in one line, given the name of By. It returns "" if the case's status says as much.
func (p *Problem) Describe(name string) string {
	switch {
	case p.End == EndAssessed && p.Correction != "":
		return "Handled by " + name + ", who applied " + p.Correction
	case p.End == EndAssessed, p.End == EndClosed:
		return ""
	case p.End == EndServed: // Nobody needs to be paged, but the outage goes on.
		return "Mitigated, because " + p.DescribeEnd()
	case p.State == ProblemOver:
		return "Over, because " + p.DescribeEnd()
	case p.State == ProblemAcknowledged && p.Correction != "":
		return "Acknowledged by " + name + ", who applied " + p.Correction
	case p.State == ProblemAcknowledged:
		return "Acknowledged by " + name
	case p.Began == BeganFinding:
		return "Open again, because there is a new finding"
	case p.Began == BeganServed:
		return "Open again, because " + StillServed
	case p.Began == BeganUnhelped:
		return "Open again, because " + NotHelped
	case p.Began == BeganWording:
		return "Open again, because " + NewWording
	case p.Began == BeganRelapse:
		return "Open again, because the model's callers get errors"
	}
	return ""
}
