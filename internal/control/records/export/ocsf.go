package export

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/ledger"
)

// ocsfEvent is an Incident Finding or a Remediation Activity.
type ocsfEvent struct {
	Class        int      `json:"class_uid"`
	ClassName    string   `json:"class_name"`
	Category     int      `json:"category_uid"`
	Activity     int      `json:"activity_id"`
	ActivityName string   `json:"activity_name"`
	Type         int      `json:"type_uid"`
	Time         int64    `json:"time"`
	Severity     int      `json:"severity_id"`
	Message      string   `json:"message"`
	Metadata     metadata `json:"metadata"`
	Unmapped     unmapped `json:"unmapped"`

	Status       int           `json:"status_id,omitzero"`
	StatusDetail string        `json:"status_detail,omitempty"`
	Verdict      int           `json:"verdict_id,omitzero"`
	Findings     []findingInfo `json:"finding_info_list,omitempty"`
	Assignee     entity        `json:"assignee,omitzero"`

	Command string `json:"command_uid,omitempty"`
}

type metadata struct {
	Version  string   `json:"version"`
	Product  entity   `json:"product"`
	Sequence uint64   `json:"sequence"`
	UID      string   `json:"uid"`
	Code     string   `json:"event_code"`
	Incident string   `json:"correlation_uid,omitempty"`
	Labels   []string `json:"labels,omitempty"`
}

type entity struct {
	Name string `json:"name,omitempty"`
	UID  string `json:"uid,omitempty"`
}

// unmapped has the models, because neither class allows OCSF's AI profile.
type unmapped struct {
	Models []string        `json:"models,omitempty"`
	Kind   correction.Kind `json:"kind,omitempty"`
	Action string          `json:"action,omitempty"`
	Reason string          `json:"reason,omitempty"`
}

// enum is a value of an OCSF enumeration with its caption.
type enum struct {
	id   int
	name string
}

var (
	incidentFinding, remediationActivity = enum{2005, "Incident Finding"}, enum{7001, "Remediation Activity"}

	create, update, closing          = enum{1, "Create"}, enum{2, "Update"}, enum{3, "Close"}
	isolate, restore, harden, detect = enum{1, "Isolate"}, enum{3, "Restore"}, enum{4, "Harden"}, enum{5, "Detect"}
)

const (
	informational = 1   // a severity_id
	batchSize     = 256 // entries that are read at once
)

// translator turns ledger entries into events.
type translator struct {
	Source
	key      string
	findings map[string]*finding
}

// WriteOCSF writes one line for each event in the ledger, starting at an entry. It leaves out exercises.
func (x Source) WriteOCSF(ctx context.Context, w io.Writer, from uint64) error {
	key, err := x.identify(ctx)
	if err != nil {
		return err
	}
	t := &translator{Source: x, key: key, findings: map[string]*finding{}}
	var size uint64
	x.View(func(s *state.State) { size = s.Size })
	for ; from < size; from += batchSize {
		var batch []ledger.Entry
		err := x.Log.Read(ctx, from, min(from+batchSize, size), func(e ledger.Entry) error {
			e.Body = e.Body.Clone()
			batch = append(batch, e)
			return nil
		})
		for i := 0; i < len(batch) && err == nil; i++ {
			err = t.writeEntry(ctx, w, batch[i])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *translator) writeEntry(ctx context.Context, w io.Writer, e ledger.Entry) error {
	about, err := state.About(e)
	if err != nil {
		return err
	}
	events, err := t.listFindings(ctx, e)
	t.View(func(s *state.State) {
		for _, id := range slicesx.Union(about.Corrections, about.Creates, s.Mentions.Of(e.Seq)) {
			if event := t.newRemediation(s, e, s.Correction(id)); event != nil {
				events = append(events, event)
			}
		}
	})
	for i := 0; i < len(events) && err == nil; i++ {
		err = writeLine(w, events[i])
	}
	return err
}

// newEvent returns an event about a record. in is the incident that the record belongs to, or nil.
func (t *translator) newEvent(e ledger.Entry, class, activity enum, record string, in *incident.Incident) *ocsfEvent {
	uid := sha256.Sum256(fmt.Appendln(nil, t.key, e.Seq, e.At.UnixNano(), record)) // A restored backup reuses numbers.
	event := &ocsfEvent{Class: class.id, ClassName: class.name, Category: class.id / 1000, Activity: activity.id, ActivityName: activity.name,
		Type: class.id*100 + activity.id, Time: e.At.UnixMilli(), Severity: informational,
		Metadata: metadata{Version: "1.8.0", Product: entity{Name: "Andon"}, Sequence: e.Seq, UID: fmt.Sprintf("%x", uid[:16]), Code: e.Type}}
	if in != nil {
		event.Metadata.Incident, event.Metadata.Labels = in.ID, []string{"TLP:" + string(in.Marking.Label())}
	}
	return event
}

// newRemediation returns nil unless the entry applies or ends the correction.
func (t *translator) newRemediation(s *state.State, e ledger.Entry, r *state.Record) *ocsfEvent {
	if r == nil || s.HiddenFrom(t.Reader, r.ID) {
		return nil
	}
	book := s.Book()
	id := book.IncidentOf(r.ID)
	if id == "" {
		id = book.IncidentOf(r.With)
	}
	in, i := book.Incident(id), slices.IndexFunc(r.History, func(h api.Change) bool { return h.Entry == e.Seq })
	if i < 0 || in != nil && !t.isVisible(s, in, e.Seq) {
		return nil
	}
	change, activity, prefix := r.History[i], harden, "Applied: "
	switch {
	case change.Action == "lifted" || change.Action == "expired":
		activity, prefix = restore, "Ended: "
	case i > 0 && change.Action != "restored" && change.Action != "recovered":
		return nil
	case onlyCounts(r):
		activity = detect
	case r.Kind == correction.Stop || r.Kind == correction.Access:
		activity = isolate
	}
	changed := r.Correction
	changed.Reason = change.Reason
	title, reason, models := describeCorrection(changed, book.Redactions(id).For(""))
	event := t.newEvent(e, remediationActivity, activity, r.ID, in)
	event.Command, event.Message = r.ID, prefix+title
	event.Unmapped = unmapped{Models: models, Kind: r.Kind, Action: change.Action, Reason: reason}
	return event
}

// isVisible reports whether the export has an entry of an incident.
func (t *translator) isVisible(s *state.State, in *incident.Incident, seq uint64) bool {
	return in.Kind != incident.Exercise && !s.HiddenFrom(t.Reader, in.ID) && s.Book().Tells(s.ReaderOf(t.Reader), in, seq)
}
