package incident

import (
	"fmt"
	"strconv"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/lib/words"
)

// States of a decision.
const (
	DecisionOpen = "open"
	DecisionMade = "decided"   // an operator has decided
	DecisionFell = "defaulted" // no operator has decided: the default was carried out at the deadline, or nothing since the incident was closed
)

// DecisionStates lists all states.
var DecisionStates = []string{DecisionOpen, DecisionMade, DecisionFell}

// Limits of a decision.
const (
	MaxOptions      = 16
	MaxInOption     = 8         // corrections that one option applies and lifts
	MaxInDecision   = 32        // of all options together
	MaxOptionsBytes = 256 << 10 // of all options, encoded
	MaxQuestion     = 500
	MaxKnown        = 16 << 10
	MaxCriteria     = 20
	MaxCriterion    = 500
	MaxDissents     = 200
	MaxOpen         = 200 // decisions at a time

	MinDeadline = time.Minute
	MaxDeadline = 30 * 24 * time.Hour
)

// DoNothing is the title of the option that every decision has.
const DoNothing = "do nothing"

// Option is one possible decision. An option that applies, lifts and restores nothing keeps the
// current state, such as "do nothing".
type Option struct {
	Title      string                  `json:"title"`
	Why        string                  `json:"why,omitempty"`         // why it suffices
	LeavesOpen string                  `json:"leaves_open,omitempty"` // what it does not solve
	Apply      []correction.Correction `json:"apply,omitempty"`
	For        correction.Duration     `json:"for,omitzero"` // how long its corrections stay in force; 0: until they are lifted
	Lift       []string                `json:"lift,omitempty"`
	Restore    *Restore                `json:"restore,omitempty"` // cannot be combined with Apply and Lift
	Playbook   *FromPlaybook           `json:"playbook,omitempty"`
}

// Restore names the earlier state that an option restores. Exactly one field is set.
type Restore struct {
	Revision *uint64   `json:"revision,omitzero"`
	At       time.Time `json:"at,omitzero"`
	Before   string    `json:"before,omitempty"`
}

// FromPlaybook names the step of a playbook, or its temporary containment, that an option's
// corrections come from. They are fixed when the decision is opened.
type FromPlaybook struct {
	Name string            `json:"name"`
	Step string            `json:"step,omitempty"` // missing: the temporary containment
	Vars map[string]string `json:"vars,omitempty"`
}

// Tightens reports whether an option applies corrections.
func (o *Option) Tightens() bool { return len(o.Apply) > 0 }

// Loosens reports whether an option lifts something, or may do so.
func (o *Option) Loosens() bool { return len(o.Lift) > 0 || o.Restore != nil }

// Nothing reports whether an option keeps the current state.
func (o *Option) Nothing() bool { return !o.Tightens() && !o.Loosens() }

// Manual says why an option cannot be carried out automatically; "" if it can. Only options
// that keep the current state, or restrict less than a hard stop, can.
func (o *Option) Manual() string {
	if o.Loosens() {
		return "it loosens a restriction"
	}
	for i := range o.Apply {
		if c := &o.Apply[i]; c.Kind == correction.Stop && c.Level() > 2 && c.Mode != correction.Shadow {
			return "it is a hard stop at " + c.Params.Level
		}
	}
	return ""
}

// Speed holds the times until corrections of a class were enforced everywhere, in ms.
type Speed struct {
	P50   float64 `json:"p50_ms"`
	P99   float64 `json:"p99_ms"`
	Count int     `json:"count"` // of measurements
}

// Reach says what a correction would do, according to recorded and running requests. Values
// that were not measured are missing.
type Reach struct {
	Basis      string   `json:"basis"`
	Share      *float64 `json:"share_of_traffic,omitempty"`
	Users      *int64   `json:"users,omitempty"`
	Streams    *int64   `json:"live_streams,omitempty"`
	PerMinute  *float64 `json:"served_per_minute,omitempty"` // requests in its scope that are served now
	Dependants []string `json:"dependants,omitempty"`
	Unknown    []string `json:"unknown,omitempty"` // what was not measured
}

// Known reports whether Share says anything. It is an upper bound, but 0 for what records cannot show at all.
func (r Reach) Known() bool { return r.Share != nil && (*r.Share > 0 || len(r.Unknown) == 0) }

// Qualify returns text, which states Share, as far as it is true: as it is, as an upper bound, or "not known".
func (r Reach) Qualify(text string) string {
	switch {
	case !r.Known():
		return "unknown"
	case len(r.Unknown) > 0:
		return "at most " + text
	}
	return text
}

// Effect describes one correction of an option: the effect of applying it, or of lifting it.
type Effect struct {
	Says       string   `json:"says"`
	Class      string   `json:"class"`
	Narrowness int      `json:"narrowness"`      // 1 is the least restrictive
	Speed      *Speed   `json:"speed,omitempty"` // missing: not measured
	Reversible string   `json:"reversible"`
	Fallback   string   `json:"fallback"`
	Reach      Reach    `json:"reach"`
	Terms      []string `json:"terms,omitempty"`     // customers' terms that do not permit it
	HoldDown   []string `json:"hold_down,omitempty"` // dependent systems that get their fallback first
	Warnings   []string `json:"warnings,omitempty"`
}

// Takes says who has to approve an option.
type Takes struct {
	Rules     []string            `json:"rules"`
	Roles     []authority.Role    `json:"roles"`               // who may choose it
	Approvals int                 `json:"approvals"`           // number of others who have to approve it first
	Approvers []authority.Role    `json:"approvers,omitempty"` // their roles
	Ratify    int                 `json:"ratify,omitzero"`     // number of others who have to ratify it afterwards
	Within    correction.Duration `json:"within,omitzero"`
}

// Comparison describes an option in comparison with the others.
type Comparison struct {
	At         time.Time `json:"at"`
	Narrowness int       `json:"narrowness"` // of its most restrictive correction; 0 restricts nothing
	Each       []Effect  `json:"each,omitempty"`
	Takes      Takes     `json:"takes"`
	PerMinute  *float64  `json:"served_per_minute,omitempty"` // requests that are served while nothing is decided, in the scope of its most restrictive correction
	Unfit      string    `json:"unfit,omitempty"`             // why it could not be carried out
}

// LiftCriterion is a condition that must be met before the corrections of a decision are
// lifted.
type LiftCriterion struct {
	Text     string    `json:"text"`
	MetAt    time.Time `json:"met_at,omitzero"`
	By       string    `json:"by,omitempty"`
	Evidence string    `json:"evidence,omitempty"`
}

// Dissent is an operator's dissent, which is never removed.
type Dissent struct {
	At     time.Time `json:"at"`
	By     string    `json:"by"`
	Text   string    `json:"text"`
	Prefer int       `json:"prefer,omitzero"` // number of the option that they prefer
	After  bool      `json:"after,omitzero"`  // the decision had been made already
	Entry  uint64    `json:"entry"`
}

// Decision is a question with its options and result.
type Decision struct {
	DecisionOpened
	OpenedAt   time.Time
	OpenedBy   string
	Entry      uint64 // number of the entry that opened it
	State      string
	Compared   []Comparison // the latest comparison
	ComparedIn uint64       // its entry
	Overdue    string       // why the default was not carried out; "" if it is not overdue
	Made       *DecisionMadeBody
	MadeAt     time.Time
	MadeIn     uint64 // entry
	Criteria   []LiftCriterion
	Dissents   []Dissent
}

// Option returns the option with this number, from 1; nil if there is none.
func (d *Decision) Option(n int) *Option {
	if n < 1 || n > len(d.Options) {
		return nil
	}
	return &d.Options[n-1]
}

// Unmet returns the conditions that are not met yet.
func (d *Decision) Unmet() []string {
	var out []string
	for _, c := range d.Criteria {
		if c.MetAt.IsZero() {
			out = append(out, c.Text)
		}
	}
	return out
}

// Decisions holds all decisions. Like a Book, it is computed only from ledger entries. The zero
// value is ready to use.
type Decisions struct {
	byID map[string]*Decision
	list []*Decision
	open int                  // number of open decisions
	of   map[string]*Decision // by the corrections that it applied

	numbers Numbering
}

// Get returns the decision with this id, or nil.
func (b *Decisions) Get(id string) *Decision { return b.byID[id] }

// List returns all decisions in the order in which they were opened. The caller must not change
// it.
func (b *Decisions) List() []*Decision { return b.list }

// Of returns the decision that applied a correction, or nil.
func (b *Decisions) Of(correctionID string) *Decision { return b.of[correctionID] }

// NextID returns the id of the next decision.
func (b *Decisions) NextID() string { return "d-" + strconv.Itoa(b.numbers.Number(len(b.list)+1)) }

// Reserve makes the ids of later decisions continue at the next full hundred thousand.
func (b *Decisions) Reserve() { b.numbers.Reserve(len(b.list)) }

// Check validates an event against the current state. The error is an *Error.
func (b *Decisions) Check(e DecisionEvent, m Meta) error {
	_, err := e.take(b, m)
	return err
}

// checkOptions validates options, except for what only the control plane knows.
func checkOptions(options []Option) error {
	switch n := len(options); {
	case n < 2:
		return wrong("options", fmt.Sprintf("A decision needs at least two options, including one to do nothing, but this decision has %d.", n))
	case n > MaxOptions:
		return wrong("options", fmt.Sprintf("The decision has %d options, but the limit is %d.", n, MaxOptions))
	}
	nothing, all := false, 0
	titles := map[string]bool{}
	for i := range options {
		o := &options[i]
		field := fmt.Sprintf("options[%d]", i)
		if err := line(field+".title", o.Title, MaxTitle); err != nil {
			return err
		}
		if titles[o.Title] {
			return wrong(field+".title", words.QuoteInput(o.Title)+" is the title of two options. Give each option its own title.")
		}
		titles[o.Title] = true
		for _, t := range []struct{ name, text string }{{".why", o.Why}, {".leaves_open", o.LeavesOpen}} {
			if t.text != "" {
				if err := text(field+t.name, t.text, MaxReason); err != nil {
					return err
				}
			}
		}
		n := len(o.Apply) + len(o.Lift)
		if all += n; n > MaxInOption || all > MaxInDecision {
			return wrong(field, fmt.Sprintf("This option applies or lifts %d corrections, which brings the decision's total to %d. The limits are %d per option and %d per decision.", n, all, MaxInOption, MaxInDecision))
		}
		if o.Restore != nil && n > 0 {
			return wrong(field+".restore", "An option cannot combine \"restore\" with \"apply\" or \"lift\". Create a separate decision for those changes.")
		}
		if o.For < 0 || o.For > 0 && !o.Tightens() {
			return wrong(field+".for", "\"for\" sets how long an option's corrections stay active, so it must be positive and the option needs corrections in \"apply\".")
		}
		if err := lines(field+".lift", o.Lift, MaxInOption, MaxName); err != nil {
			return err
		}
		nothing = nothing || o.Nothing()
	}
	if !nothing {
		return wrong("options", "Every decision needs an option to do nothing. Add an option that changes no corrections.")
	}
	return nil
}
