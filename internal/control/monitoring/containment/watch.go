package containment

import (
	"cmp"
	"context"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/timex"
)

// gracePeriod is how long after a containment a request may still be served without an alert.
const gracePeriod = time.Minute

// reopenIfServed opens the problem of a case or an incident again, if its campaign has a new wording, or if it was
// called contained and its prompt or a stopped model has been served since.
func (c *Service) reopenIfServed(ctx context.Context, job *countJob) error {
	if core.Read(c.Core, job.findRelapse) == nil {
		return nil
	}
	_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
		relapse := job.findRelapse(s)
		if relapse == nil {
			return nil, nil
		}
		return draftRelapse(s, job.id, relapse), nil
	})
	return err
}

// findRelapse returns the entry that opens the problem again, or nil.
func (job *countJob) findRelapse(s *state.State) *triage.Observed {
	if job.describeBasis(s, job.id) != job.basis {
		return nil
	}
	relapse := &triage.Observed{Relapse: true, Alerts: true}
	var servedAt time.Time
	for _, p := range job.parts {
		if p.IsWatched() {
			servedAt = timex.Later(servedAt, p.counts.LastServed)
		}
		if p.isNewWording(s) {
			relapse.Case = p.Case
			relapse.NewWording = true
		}
	}
	since := findContainedSince(s, job.id)
	if !since.IsZero() && (servedAt.After(since.Add(gracePeriod)) || relapse.NewWording) {
		relapse.ServedAt = servedAt.UTC()
		return relapse
	}
	if relapse.NewWording {
		return relapse
	}
	return nil
}

// isNewWording reports whether a campaign's prompt is served, and has arrived since operators were last alerted.
func (p *part) isNewWording(s *state.State) bool {
	if p.Since.IsZero() || p.counts.Remaining == 0 || p.counts.Served == 0 {
		return false
	}
	problem, _ := s.Triage().FindProblem(s.Book(), p.Case)
	return problem.State != triage.ProblemOpen && p.Since.After(problem.BeganAt)
}

// findContainedSince returns when an incident's status was last set, or when a correction ended the problem of a case.
// It returns zero if neither is called contained, or if a person has already been told that it is not.
func findContainedSince(s *state.State, id string) time.Time {
	if in := s.Book().Incident(id); in != nil {
		return in.WatchedSince()
	}
	problem, _ := s.Triage().FindProblem(s.Book(), id)
	if problem.End != triage.EndAssessed || problem.Correction == "" {
		return time.Time{}
	}
	return timex.Later(problem.ChangedAt, problem.RespondedAt)
}

// draftRelapse returns the entries that open a problem again. Alerts and pages follow the problems of cases, so an
// incident that has none gets one.
func draftRelapse(s *state.State, id string, relapse *triage.Observed) (drafts []core.Draft) {
	in := s.Book().Incident(id)
	if in == nil {
		relapse.Case = id
	} else {
		if in.Status.Contained() {
			back := &incident.On[incident.StatusChange]{Incident: id}
			back.Step = incident.StatusChange{To: incident.StatusInvestigating, Reason: "its requests are served again"}
			drafts = append(drafts, core.Draft{Kind: back.Type(), Body: back})
		}
		relapse.Case = cmp.Or(relapse.Case, findFirstCase(s, in))
		if relapse.Case == "" {
			relapse.Case = s.Book().NextCase()
			relapse.Alerts = false // Its opening alerts.
			spec := incident.CaseSpec{Title: triage.TitleRelapse(id), Severity: in.Severity, Marking: in.Marking}
			opened := &incident.CaseOpened{Case: relapse.Case, CaseSpec: spec}
			joined := &incident.CaseJoined{Case: relapse.Case, Incident: id}
			drafts = append(drafts, core.Draft{Kind: opened.Type(), Body: opened}, core.Draft{Kind: joined.Type(), Body: joined})
		}
	}
	return append(drafts, core.Draft{Kind: relapse.Kind(), Body: relapse})
}

// findFirstCase returns the first case of an incident or of those that were merged into it, or "".
func findFirstCase(s *state.State, in *incident.Incident) string {
	for _, part := range s.Book().Family(in.ID) {
		if len(part.Cases) > 0 {
			return part.Cases[0]
		}
	}
	return ""
}
