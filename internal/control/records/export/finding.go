package export

import (
	"cmp"
	"context"
	"slices"

	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
)

type findingInfo struct {
	UID     string `json:"uid"`
	Title   string `json:"title"`
	Created int64  `json:"created_time"`
}

// These map Andon's values to those of OCSF.
var (
	severityIDs = map[incident.Severity]int{incident.Sev1: 5, incident.Sev2: 4, incident.Sev3: 3, incident.Sev4: 2}
	statusIDs   = map[incident.Status]int{incident.StatusOpen: 1, incident.StatusResolved: 4, incident.StatusClosed: 5}
	verdictIDs  = map[string]int{incident.CloseFalsePositive: 1, incident.CloseResolved: 2, incident.CloseNearMiss: 2, incident.CloseNoAction: 3,
		incident.CloseBenign: 5, incident.CloseTest: 6, incident.CloseDuplicate: 10}
)

const inProgress = 2 // the status_id of all other statuses

// finding is an incident as it was at one entry. The state has only the latest of these values.
type finding struct {
	title, closing string
	status         incident.Status
	merged         uint64 // the last entry that merged another incident or a case into it
}

// follow applies an event to the incident with this ID, and returns the activity. That is zero for entries that
// only add to the record, such as notes.
func (f *finding) follow(id string, seq uint64, event incident.Event) enum {
	if event == nil || !slices.Contains(event.Names().Incidents, id) {
		return enum{}
	}
	switch x := event.(type) {
	case *incident.Opened:
		f.title, f.status = x.Title, incident.StatusOpen
		return create
	case *incident.Split:
		if x.Incident == id {
			f.title, f.status = x.Title, incident.StatusOpen
			return create
		}
	case *incident.Merged:
		if x.Incident == id {
			f.status, f.closing = incident.StatusClosed, incident.CloseDuplicate
			return closing
		}
		f.merged = seq
	case *incident.CaseJoined:
		f.merged = seq
	case *incident.On[incident.Closed]:
		f.status, f.closing = incident.StatusClosed, x.Step.Reason
		return closing
	case *incident.On[incident.Reopened]:
		f.status, f.closing = incident.StatusReopened, ""
	case *incident.On[incident.StatusChange]:
		f.status = x.Step.To
	case *incident.On[incident.Described]:
		f.title = cmp.Or(x.Step.Title, f.title)
	case *incident.On[incident.SeverityChange], *incident.On[incident.RoleChange], *incident.On[incident.Marked]:
	default:
		return enum{}
	}
	return update
}

// findSeverity returns the severity of an incident after an entry.
func (f *finding) findSeverity(in *incident.Incident, seq uint64) incident.Severity {
	severity := in.Severity
	for _, graded := range slices.Backward(in.Graded) {
		if graded.Entry > seq {
			severity = graded.From
		} else if graded.Entry >= f.merged { // A merge can raise the severity without grading it.
			return graded.To
		}
	}
	return severity
}

// listFindings returns an event for each incident that an entry opens, changes or closes.
func (t *translator) listFindings(ctx context.Context, e ledger.Entry) (events []*ocsfEvent, err error) {
	event, err := incident.Read(e.Type, e.Body)
	if event == nil {
		return nil, err
	}
	ids := event.Names().Incidents
	for _, id := range ids {
		f, err := t.loadFinding(ctx, id, e.Seq)
		if err != nil {
			return nil, err
		}
		activity := f.follow(id, e.Seq, event)
		t.View(func(s *state.State) {
			if in := s.Book().Incident(id); activity != (enum{}) && t.isVisible(s, in, e.Seq) && !s.HiddenFrom(t.Reader, ids...) {
				events = append(events, t.newFinding(s, e, activity, in, f))
			}
		})
	}
	return events, nil
}

// loadFinding returns an incident as it was before an entry, so that events do not depend on where the export starts.
func (t *translator) loadFinding(ctx context.Context, id string, before uint64) (*finding, error) {
	if f := t.findings[id]; f != nil {
		return f, nil
	}
	var earlier []uint64
	t.View(func(s *state.State) {
		entries := s.Book().Incident(id).Entries
		n, _ := slices.BinarySearch(entries, before)
		earlier = slices.Clone(entries[:n])
	})
	f := &finding{}
	for _, seq := range earlier {
		event, err := t.readEvent(ctx, seq)
		if err != nil {
			return nil, err
		}
		f.follow(id, seq, event)
	}
	t.findings[id] = f
	return f, nil
}

func (t *translator) newFinding(s *state.State, e ledger.Entry, activity enum, in *incident.Incident, f *finding) *ocsfEvent {
	rules := s.Book().Redactions(in.ID).For("")
	event := t.newEvent(e, incidentFinding, activity, in.ID, in)
	event.Message, event.Unmapped.Models = rules.Apply(f.title, "title"), rules.ApplyAll(in.Subject.Models, "models")
	event.Findings = []findingInfo{{UID: in.ID, Title: event.Message, Created: in.OpenedAt.UnixMilli()}}
	event.Severity = severityIDs[incident.Severity(rules.Apply(string(f.findSeverity(in, e.Seq)), "severity"))]
	event.Status, event.StatusDetail, event.Verdict = cmp.Or(statusIDs[f.status], inProgress), string(f.status), verdictIDs[f.closing]
	for i, held := range in.Roles { // The first role is that of the first lead.
		if i == 0 || held.Role == incident.Commander && !held.From.After(e.At) {
			event.Assignee = entity{UID: rules.Apply(held.Operator), Name: rules.Apply(s.LabelOf(held.Operator))}
		}
	}
	return event
}
