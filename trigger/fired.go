package trigger

import (
	"fmt"
	"time"
)

// SignalFired is the type of the signal that a firing becomes. Its case judges the trigger when it is
// closed.
const SignalFired = "trigger.fired"

// Types of ledger entries.
const (
	TypeFired   = "trigger.fired"
	TypeUpdated = "trigger.updated"
)

// Fired says that a trigger of the plan was reached, and what followed.
type Fired struct {
	Trigger  string    `json:"trigger"`
	Plan     int       `json:"plan"` // version
	Subject  Subject   `json:"subject,omitzero"`
	At       time.Time `json:"at"`                // when the signal was observed that reached it
	Received time.Time `json:"received,omitzero"` // when that signal arrived
	Counted  time.Time `json:"counted,omitzero"`  // when it was counted
	Count    int64     `json:"count"`             // within the trigger's window
	Whole    int64     `json:"whole,omitzero"`    // of a share
	Late     bool      `json:"late,omitzero"`     // its signals arrived later than the window
	Shared   bool      `json:"shared,omitzero"`   // the count is that of several subjects, for lack of memory
	Group    bool      `json:"group,omitzero"`    // it stands for all subjects beyond those with an incident of their own
	Incident string    `json:"incident"`
	Playbook string    `json:"playbook,omitempty"` // proposed, or applied as Run
	Why      string    `json:"why,omitempty"`      // why no containment was applied, if the trigger asks for one
	Containment
}

// Containment is a temporary containment that was applied automatically.
type Containment struct {
	Run        string `json:"run,omitempty"`
	Correction string `json:"correction,omitempty"` // its first
}

// Whom names the subject of a firing in a sentence.
func (b Fired) Whom() string {
	if b.Group || b.Shared {
		return "many subjects"
	}
	return b.Subject.String()
}

// Text describes the entry.
func (b Fired) Text() string {
	t := fmt.Sprintf("trigger %s fired for %s at a count of %d", b.Trigger, b.Whom(), b.Count)
	if b.Whole > 0 {
		t += fmt.Sprintf(" of %d", b.Whole)
	}
	if b.Late {
		t += ", based on signals that arrived late"
	}
	switch {
	case b.Run != "":
		t += " and applied the temporary containment of playbook " + b.Playbook + " as run " + b.Run
	case b.Playbook != "":
		t += " and suggests playbook " + b.Playbook
	}
	if b.Why != "" {
		t += ", which was not applied automatically because " + b.Why
	}
	return t
}

// Updated says what has become of a firing that goes on. It has one of Total, Subjects and Run.
type Updated struct {
	Firing   uint64 `json:"firing"` // number of its ledger entry
	Trigger  string `json:"trigger"`
	Incident string `json:"incident"`
	Total    int64  `json:"total,omitzero"`    // see Firing.Total
	Subjects int64  `json:"subjects,omitzero"` // how many a group has
	Tenfold  bool   `json:"tenfold,omitzero"`  // the number has grown so much that people are told again
	Containment
}

// Resumed reports whether the entry says that the trigger is reached by a subject that is no longer restricted.
func (b Updated) Resumed() bool { return b.Total > 0 && !b.Tenfold }

// Text describes the entry.
func (b Updated) Text() string {
	switch {
	case b.Run != "":
		return "trigger " + b.Trigger + " is still at its threshold and applied its temporary containment as run " + b.Run
	case b.Resumed():
		return "trigger " + b.Trigger + " reached its threshold again after a correction ended or was suspended, and applied no containment"
	case b.Subjects > 0:
		return fmt.Sprintf("trigger %s has fired for %d callers or models, which are grouped in this incident", b.Trigger, b.Subjects)
	}
	return fmt.Sprintf("trigger %s is still firing, and its count has grown to %d", b.Trigger, b.Total)
}

// Record is a firing with what has become of it. Its Containment is the latest.
type Record struct {
	Fired
	Entry     uint64    // number of its ledger entry
	FiredAt   time.Time // when that was written
	UpdatedAt time.Time // of its last entry
	ResumedAt time.Time // of its last entry that is Resumed
	AppliedAt time.Time // of its first containment; zero: none was applied
	InForceAt time.Time // when all gateways enforced that; zero: not measured
	Total     int64     // the last that was written down
	Subjects  int64     // of a group: the last number that was written down
}

// History has the latest firings. The zero value is empty. What it returns must not be changed.
type History struct {
	all       []*Record // oldest first, like the lists of byTrigger
	byTrigger map[string][]*Record
	byEntry   map[uint64]*Record
	last      map[firing]*Record
	unproven  map[string]*Record // by the correction whose time to effect is not measured yet
}

type firing struct {
	trigger string
	who     Subject
	group   bool
}

// kept is how many firings are in memory. The ledger has all.
const kept = 10_000

// Add adds a firing, from the ledger entry with a number and a time.
func (h *History) Add(f Fired, entry uint64, at time.Time) {
	if h.last == nil {
		h.byTrigger, h.byEntry, h.last, h.unproven = map[string][]*Record{}, map[uint64]*Record{}, map[firing]*Record{}, map[string]*Record{}
	}
	r := &Record{Fired: f, Entry: entry, FiredAt: at, UpdatedAt: at, Total: f.Count}
	if f.Group {
		r.Subjects = 1
	}
	h.contained(r, f.Containment, at)
	if last := h.last[r.key()]; last == nil || !f.Late || f.At.After(last.At) {
		h.last[r.key()] = r
	}
	h.all, h.byTrigger[f.Trigger], h.byEntry[entry] = append(h.all, r), append(h.byTrigger[f.Trigger], r), r
	if len(h.all) > kept {
		h.dropOldest()
	}
}

func (r *Record) key() firing { return firing{r.Trigger, r.Subject, r.Group} }

func (h *History) dropOldest() {
	old := h.all[0]
	if h.last[old.key()] == old {
		delete(h.last, old.key())
	}
	if h.byTrigger[old.Trigger] = h.byTrigger[old.Trigger][1:]; len(h.byTrigger[old.Trigger]) == 0 {
		delete(h.byTrigger, old.Trigger)
	}
	delete(h.byEntry, old.Entry)
	delete(h.unproven, old.Correction)
	h.all = h.all[1:]
}

// Update notes what has become of a firing, unless that is no longer in memory.
func (h *History) Update(u Updated, at time.Time) {
	if r := h.byEntry[u.Firing]; r != nil {
		r.Total, r.Subjects, r.UpdatedAt = max(r.Total, u.Total), max(r.Subjects, u.Subjects), at
		if h.contained(r, u.Containment, at); u.Resumed() {
			r.ResumedAt = at
		}
	}
}

func (h *History) contained(r *Record, c Containment, at time.Time) {
	if c.Run == "" {
		return
	}
	delete(h.unproven, r.Correction)
	if r.Containment, r.Why = c, ""; r.AppliedAt.IsZero() {
		r.AppliedAt, h.unproven[c.Correction] = at, r
	}
}

// Enforced notes how long gateways took to enforce these corrections.
func (h *History) Enforced(corrections []string, took time.Duration) {
	for _, id := range corrections {
		if r := h.unproven[id]; r != nil {
			r.InForceAt = r.AppliedAt.Add(took)
			delete(h.unproven, id)
		}
	}
}

// All returns the firings of all triggers, oldest first.
func (h *History) All() []*Record { return h.all }

// Of returns the firings of a trigger, oldest first.
func (h *History) Of(trigger string) []*Record { return h.byTrigger[trigger] }

// Entry returns the firing with this number in the ledger; nil if it is not in memory.
func (h *History) Entry(n uint64) *Record { return h.byEntry[n] }

// Last returns the last firing of a trigger for a subject; nil if there is none.
func (h *History) Last(trigger string, who Subject) *Record {
	return h.last[firing{trigger, who, false}]
}

// Group returns the last group of a trigger that a subject could belong to; nil if there is none.
func (h *History) Group(trigger string, who Subject) *Record {
	return h.last[firing{trigger, who.Unnamed(), true}]
}
