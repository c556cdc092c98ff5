// Package recovery has the record of restorations, which give access back in stages. It folds their ledger
// entries, and derives the clauses that orders carry.
//
// The clauses depend on the entries alone, so a replay gives the same orders. No stage opens unless the
// digest of all stages was agreed to; after a breach it has to be agreed to again. One entry closes every
// stage, from every state. Package recovery/stage defines stages and gates, and recovery/watch decides which
// entries are due. None of them does I/O.
package recovery

import (
	"cmp"
	"slices"
	"time"

	"andon/correction"
	"andon/order"
	"andon/recovery/stage"
)

// States of a restoration.
const (
	Waiting   = "waiting"   // no stage is open: it waits for approvals, a case, a gateway or another restoration
	Running   = "running"   // stages open by themselves
	Paused    = "paused"    // no further stage opens; a breach still acts
	Tightened = "tightened" // only proven stages are open, and it has to be agreed to again
	Done      = "done"      // its corrections have ended
	Aborted   = "aborted"   // its corrections restrict as they did before
)

// Causes of a pause, a tightening or an end.
const (
	ByOperator   = "operator"
	ByBreach     = "breach"
	NoData       = "no_data"      // a gateway does not report, or detectors do not run
	Inconclusive = "inconclusive" // pass was still unknown after three soak times; it goes on if pass becomes true
	Failing      = "failing"      // pass was false after three soak times; an operator has to decide
	ByUnmet      = "unmet"        // an eval is failing or a criterion is not met; it continues once none holds it
	Backup       = "backup"       // the ledger came from a backup, which may lack a breach
	Declined     = "declined"     // its request for approval ended without one
	Overtaken    = "overtaken"    // another command has ended or changed its corrections

	CountsMissing = "counts_missing" // a gateway may have counted errors that no gate can see; an operator has to decide
)

// MaxCorrections is how many corrections one restoration can end.
const MaxCorrections = 50

// Record is a restoration. A record never changes: each entry makes a new one.
type Record struct {
	ID          string
	Corrections []string
	Incident    string
	Stages      stage.Stages // filled
	Source      string       // where the stages come from, in words
	Digest      string       // of Stages and Corrections
	Seed        string
	Before      *Baseline
	Judges      []correction.Judge // of the evals that check the responses of the widest open stage

	State    string
	Cause    string // of Paused, Tightened, Aborted, or a Done that did not pass its stages
	Why      string // the reason of the entry that led to State
	Agreed   bool
	Proven   int  // stages that have passed
	Open     bool // the next stage is open
	Breaches int
	Alerted  bool // an alert about it is not over

	// Version counts the entries after which an earlier request for approval is no longer about the same situation.
	Version int

	Count   Count
	History []Change

	names []string // of the clauses of the open stages
}

// Count is the period in which the calls of the widest open stage are counted. A new one begins whenever a stage
// opens or closes.
type Count struct {
	Name     string // of the stage's clause; "": no stage is open
	Since    time.Time
	Entry    uint64
	Versions string        // of the models that were served when the stage opened
	Soaked   time.Duration // watched time, as far as the ledger has it
	Resumed  time.Duration // Soaked when an operator last resumed it

	Processes map[ProcessID]Process // of gateways, as far as the ledger has them
	Ended     order.StageCounts     // further counts, such as those from before the stage was closed for lack of data
	Earlier   time.Time             // when the stage first opened, if it was closed for lack of data since

	Missing  string            // why counts may be missing, until an operator resumes the restoration
	Mark     order.StageCounts // what the processes that are not lost had counted when it last paused for that
	Repeated uint64            // the entry with which an operator last began a new soak time after such a pause
}

// Began returns the time from which gates count.
func (c *Count) Began() time.Time { return cmp.Or(c.Earlier, c.Since) }

// Baseline says how the calls of some models went in the hour before an incident.
type Baseline struct {
	Until     time.Time `json:"until"`
	Calls     int64     `json:"calls"`
	ErrorRate float64   `json:"error_rate"`
	P95       float64   `json:"p95_ms"`        // 0: no call was served
	Gap       string    `json:"gap,omitempty"` // why the calls of some gateways are not counted, as a clause that can follow "because"
}

// Change is an entry in the history of a restoration.
type Change struct {
	At    time.Time
	By    string
	Entry uint64
	*Event
}

// Live reports whether the restoration has not ended.
func (r *Record) Live() bool { return r.State != Done && r.State != Aborted }

// Step returns the number of the widest open stage, from 1; 0 if none is open.
func (r *Record) Step() int {
	if r.Open {
		return r.Proven + 1
	}
	return r.Proven
}

// Stage returns the widest open stage; nil if none is open.
func (r *Record) Stage() *stage.Stage {
	if r.Step() == 0 {
		return nil
	}
	return &r.Stages.Steps[r.Step()-1]
}

// Clauses returns what one of its corrections gives back.
func (r *Record) Clauses(correctionID string) (out []correction.Clause) {
	for i, name := range r.names {
		c := r.Stages.Steps[i].Clause(correctionID, r.Seed)
		c.Stage = name
		c.Proven = i < r.Proven
		if i == len(r.names)-1 {
			c.Watch = r.Stages.Watch
			c.Judges = r.Judges
		}
		if !c.Proven {
			c.Unwatched = r.Stages.Unwatched
		}
		out = append(out, c)
	}
	return out
}

// ListEvals returns the IDs of the evals that some judges belong to.
func ListEvals(judges []correction.Judge) (ids []string) {
	for i := range judges {
		ids = append(ids, judges[i].Eval)
	}
	return ids
}

// Holds reports whether a correction has the restoration's clauses. It has not if another command has set it back.
func (r *Record) Holds(c *correction.Correction) bool {
	return slices.EqualFunc(c.Returned, r.names, func(c correction.Clause, name string) bool { return c.Stage == name })
}

// Last returns the newest entry of one of these types; nil if there is none.
func (r *Record) Last(types ...string) *Change {
	for i := len(r.History) - 1; i >= 0; i-- {
		if slices.Contains(types, r.History[i].Type) {
			return &r.History[i]
		}
	}
	return nil
}

// Event returns an entry about the restoration's widest open stage.
func (r *Record) Event(kind, cause, reason string) *Event {
	e := &Event{Type: kind, ID: r.ID, Corrections: r.Corrections, Step: r.Step(), Cause: cause, Reason: reason}
	e.Settles = r.Alerted && !e.Alarms() && slices.Contains([]string{TypeAgreed, TypeResumed, TypePassed, TypeDone, TypeAborted}, kind)
	return e
}

// Opening returns the entry that opens a stage, or starts its count again.
func (r *Record) Opening(step int, versions, reason string) *Event {
	e := r.Event(TypeOpened, "", reason)
	e.Step, e.Whom, e.Versions = step, r.Stages.Steps[step-1].Whom(), versions
	return e
}

// Passing returns the entries by which the open stage passes, and the next one opens. After the last stage it
// is TypeDone, and the caller lifts the corrections. cause is ByOperator if the gates were not waited for.
func (r *Record) Passing(gates []stage.Reading, cause, versions, reason string) []*Event {
	if r.Step() == len(r.Stages.Steps) {
		e := r.Event(TypeDone, cause, reason)
		e.Gates = gates
		return []*Event{e}
	}
	e := r.Event(TypePassed, cause, reason)
	e.Gates = gates
	return []*Event{e, r.Opening(r.Step()+1, versions, "")}
}

// Tightening returns the entry that closes all stages after the first few.
func (r *Record) Tightening(to int, cause, reason string) *Event {
	e := r.Event(TypeTightened, cause, reason)
	if e.To = to; cause == ByBreach {
		e.Type = TypeBreached
	}
	return e
}

// AfterBreach returns how many stages a breach leaves open: the earlier ones, but none after an earlier breach
// or in an incident of SEV-1.
func (r *Record) AfterBreach(sev1 bool) int {
	if sev1 || r.Breaches > 0 {
		return 0
	}
	return max(0, r.Step()-1)
}
