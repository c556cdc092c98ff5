package triage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/plan"
	"andon/signaltype"
)

// recent is how many of a source's last judged cases decide whether its owner gets a task: if fewer
// than half of them were right. After a review, as many have to be judged before the next task.
const recent = 10

// judgedKept is more than recent, because a case that is reopened loses its verdict.
const judgedKept = 5 * recent

// record is how the cases of one kind of signal were judged.
type record struct {
	incident.Rating
	judged   []*watch // the last judgedKept, in the order of their verdicts
	reviewed int      // Judged at the last review
	task     *Task
}

// Task asks the owner of a source that is mostly wrong to review it.
type Task struct {
	Flagged
	At time.Time
}

// Precision returns how often cases with signals of a kind were right. Cases that only some operators
// may see do not count.
func (s *State) Precision(k Kind) incident.Rating {
	if r := s.records[k]; r != nil {
		return r.Rating
	}
	return incident.Rating{}
}

// Precisions returns the precision of all kinds that have one.
func (s *State) Precisions() map[Kind]incident.Rating {
	out := make(map[Kind]incident.Rating, len(s.records))
	for k, r := range s.records {
		if r.Judged > 0 {
			out[k] = r.Rating
		}
	}
	return out
}

// reachedBy returns the detector of gateways whose signal has reached a trigger. Such signals open no
// case themselves, so the trigger's case is what judges the detector.
func reachedBy(e *incident.SignalReceived, m incident.Meta) (Kind, bool) {
	var data struct {
		Signal string `json:"signal"`
		Source string `json:"source"`
	}
	if m.ByOperator() || !strings.HasPrefix(e.Source, incident.TriggerSource) || json.Unmarshal(e.Data, &data) != nil {
		return Kind{}, false
	}
	t, _ := signaltype.Find(data.Signal)
	return Kind{data.Source, data.Signal}, t.From == signaltype.Gateway && data.Source != ""
}

func (w *watch) countFor(k Kind) {
	w.rates = slicesx.AppendUnique(w.rates, k)
}

// Tasks returns the open tasks, by source and type.
func (s *State) Tasks() (out []Task) {
	for _, k := range s.poorKinds() {
		if t := s.poor[k].task; t != nil {
			out = append(out, *t)
		}
	}
	return out
}

func (s *State) poorKinds() []Kind {
	return slices.SortedFunc(maps.Keys(s.poor), func(a, b Kind) int { return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Type, b.Type)) })
}

// rate counts the verdict on a case instead of its earlier one.
func (s *State) rate(w *watch, verdict incident.Verdict) {
	if verdict == w.verdict && (verdict == incident.NotJudged || w.rated == len(w.rates)) {
		return
	}
	for _, k := range w.rates[:w.rated] {
		r := s.records[k]
		r.Add(w.verdict, -1)
		r.judged = slices.DeleteFunc(r.judged, func(o *watch) bool { return o == w })
	}
	if w.verdict, w.rated = verdict, 0; verdict != incident.NotJudged {
		w.rated = len(w.rates)
	}
	for _, k := range w.rates[:w.rated] {
		if s.records[k] == nil {
			s.records[k] = new(record)
		}
		r := s.records[k]
		r.Add(verdict, 1)
		r.judged = append(r.judged[max(0, len(r.judged)+1-judgedKept):], w)
	}
	for _, k := range w.rates {
		s.weigh(k)
	}
}

// weigh notes whether a kind needs a task, or has one.
func (s *State) weigh(k Kind) {
	if r := s.records[k]; r != nil && (r.task != nil || r.Judged >= r.reviewed+recent && len(r.judged) >= recent && 2*r.lately().Right < recent) {
		s.poor[k] = r
	} else {
		delete(s.poor, k)
	}
}

func (r *record) lately() (last incident.Rating) {
	for _, w := range r.judged[max(0, len(r.judged)-recent):] {
		last.Add(w.verdict, 1)
	}
	return last
}

func (s *State) flagged(p *plan.Plan) (out []Event) {
	for _, k := range s.poorKinds() {
		if r := s.poor[k]; r.task == nil {
			out = append(out, &Flagged{Of: k, Rating: r.lately(), Case: r.judged[len(r.judged)-1].id, Team: k.owner(p)})
		}
	}
	return out
}

// Flagged records a task for the owner of a source.
type Flagged struct {
	Of     Kind            `json:"of"`
	Rating incident.Rating `json:"rating"` // of its last judged cases
	Case   string          `json:"case"`   // the last of them
	Team   string          `json:"team,omitempty"`
}

// Kind returns the entry's type.
func (*Flagged) Kind() string { return "detector.flagged" }

func (x *Flagged) fold(s *State, _ *incident.Book, m incident.Meta) (func(), error) {
	r := s.records[x.Of]
	if r == nil {
		return nil, notFound("No case with signals of type %q from source %q has an outcome yet.", x.Of.Type, x.Of.Source)
	}
	return func() { r.task = &Task{*x, m.At}; s.weigh(x.Of) }, nil
}

func (x *Flagged) says(source string) string {
	owner := "its owner"
	if x.Team != "" {
		owner = "team " + x.Team
	}
	return fmt.Sprintf("%s found a real problem in only %d of its last %d cases, so %s must review it", source, x.Rating.Right, x.Rating.Judged, owner)
}

// Text describes what happened.
func (x *Flagged) Text() string { return x.says(x.Of.Type + " from " + x.Of.Source) }

// Messages returns the alert for the owner. Senders choose the names of sources, so it only names
// triggers.
func (x *Flagged) Messages(*incident.Book) []Message {
	source := "The signal source of case " + x.Case
	if name := x.Of.Trigger(); name != "" {
		source = "Trigger " + name
	}
	return []Message{{Event: EventDetector, Key: x.Case, Text: x.says(source) + "."}}
}

// Reviewed records that an operator has done the task about a source.
type Reviewed struct {
	Of     Kind   `json:"of"`
	Case   string `json:"case"` // as in the task
	Reason string `json:"reason"`
}

// Review returns the event that ends the task about a kind. The error is an *incident.Error.
func (s *State) Review(k Kind, reason string) (*Reviewed, error) {
	r := s.poor[k]
	if r == nil || r.task == nil {
		return nil, &incident.Error{Code: incident.CodeNotFound, Detail: fmt.Sprintf("There is no open review task for signals of type %.64q from source %.64q.", k.Type, k.Source), Hint: "andon signals outcomes"}
	}
	return &Reviewed{Of: k, Case: r.task.Case, Reason: reason}, nil
}

// Kind returns the entry's type.
func (*Reviewed) Kind() string { return "detector.reviewed" }

func (x *Reviewed) fold(s *State, _ *incident.Book, _ incident.Meta) (func(), error) {
	if _, err := s.Review(x.Of, x.Reason); err != nil {
		return nil, err
	}
	return func() {
		r := s.records[x.Of]
		r.task, r.reviewed = nil, r.Judged
		s.weigh(x.Of)
	}, nil
}

// Text describes what happened.
func (x *Reviewed) Text() string {
	return "reviewed the false alarms of type " + x.Of.Type + " from " + x.Of.Source + ": " + x.Reason
}

// Messages returns the end of the task's alert.
func (x *Reviewed) Messages(*incident.Book) []Message {
	return []Message{{Event: EventDetector, Key: x.Case, Over: true, Text: "The signal source of case " + x.Case + " was reviewed."}}
}
