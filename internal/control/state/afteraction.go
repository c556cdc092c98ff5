package state

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
)

var afterActionEvents = func() (out []declared) {
	for _, t := range afteraction.Types() {
		out = append(out, &Event[afteraction.Event]{Type: t, Read: afteraction.Read, Text: afteraction.Event.Says,
			Fold:  into(func(s *State) *afteraction.Book { return &s.AfterActions }, (*afteraction.Book).Fold),
			About: func(b afteraction.Event) Subject { return Subject{Incidents: b.Reviews()} }})
	}
	return out
}()

// ListPostmortemReasons returns the events that require the postmortem of an incident, oldest first.
func (s *State) ListPostmortemReasons(in *incident.Incident) (all []api.AfterActionReason) {
	if in.MergedInto != "" || in.Kind == incident.Exercise || in.Closing == incident.CloseTest {
		return nil
	}
	for _, part := range s.Book().Family(in.ID) {
		all = append(all, s.AfterActions.Reasons(part.ID)...)
		for _, l := range part.Corrections {
			all = append(all, s.AfterActions.Reasons(l.ID)...)
		}
	}
	harmless := []string{incident.CloseFalsePositive, incident.CloseBenign, incident.CloseDuplicate}
	if in.Severity.Worse(incident.Sev3) && !slices.Contains(harmless, in.Closing) {
		all = append(all, api.AfterActionReason{Kind: afteraction.Severity, Subject: in.ID, At: in.OpenedAt, Entry: in.Entries[0]})
	}
	slices.SortStableFunc(all, func(a, b api.AfterActionReason) int { return cmp.Compare(a.Entry, b.Entry) })
	return all
}

// reopenPostmortems runs after each entry, with the incidents that the entry is about. It finds the completed
// postmortems that are required again, so that reminders never have to load the others.
func (s *State) reopenPostmortems(incidents []string) {
	for _, id := range incidents {
		s.reopenPostmortem(id)
	}
	for ; s.Incident.reasonsSeen < s.AfterActions.CountReasons(); s.Incident.reasonsSeen++ {
		subject := s.AfterActions.ReasonAt(s.Incident.reasonsSeen).Subject
		s.reopenPostmortem(cmp.Or(s.Book().IncidentOf(subject), subject))
	}
}

func (s *State) reopenPostmortem(incidentID string) {
	in := s.Book().Root(incidentID)
	if in == nil || s.AfterActions.Get(in.ID).Completion == nil {
		return
	}
	if s.AfterActions.IsRequired(in.ID, s.ListPostmortemReasons(in)) {
		s.AfterActions.Reopen(in.ID)
	}
}
