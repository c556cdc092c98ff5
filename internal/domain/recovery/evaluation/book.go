// Package evaluation has the record of regression cases: requests that fail on the version of a model that
// caused an incident, and have to pass on the fix.
//
// A Book is computed from ledger entries, and the package does no I/O. It guarantees:
//   - No entry has a prompt, an answer or the rule of a judge. The case file is an attachment of the incident. Only
//     a restoration copies a judge's filter into its own entries, because gateways need it.
//   - No entry changes an order. An exception exists only in the signed statement of each call.
//   - A gate holds only for the version and setup that were tested, and only if the runs were enough for the plan's failure rate.
//   - The failure of a fix stands until its version or its kept corrections change, however often the case is run
//     or added again.
//
// Package casefile reads case files, and package runner makes and counts the calls.
package evaluation

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
	"andon/plan"
)

// The states of a result. Unknown is also a value of a gate.
const (
	Queued  = "queued"
	Running = "running"
	Passed  = "passed"
	Failed  = "failed"
	Unknown = "unknown"
)

// Prefix begins the ids of cases.
const Prefix = "ev-"

// keptResults is how many results of a case stay in memory. The ledger has all.
const keptResults = 20

// Case is one regression case. It must not be changed outside of this package.
type Case struct {
	Added
	By         string
	At         time.Time
	ReplacedBy string
	Results    []*api.EvaluationResult // the oldest first
	Baseline   api.EvaluationCount     // the last whole count of the incident's version that had failures
	Decided    bool                    // a result has passed or failed, and no replacement was allowed since
	Lasts      time.Duration           // for how long its allowance was given
	AskedRate  plan.FailureRate        // of the last run that an operator asked for, which automatic runs keep; 0 if none was set

	except []string
	budget *api.EvaluationUse // nil: no allowance. It may be shared, so its Except does not count
	spends *api.EvaluationUse // the budget of the open result
	failed map[failedSetup]string

	chosenFix   string // the version that the file or an operator last named as the fix
	chosenWhile string // the configured version at that time

	failures map[testedFix]*Failure // shared by all cases
	versions []*VersionResult
}

// Last returns the newest result, or nil.
func (c *Case) Last() *api.EvaluationResult {
	if len(c.Results) == 0 {
		return nil
	}
	return c.Results[len(c.Results)-1]
}

// Open returns the result that is queued or running, or nil.
func (c *Case) Open() *api.EvaluationResult {
	if r := c.Last(); r != nil && (r.State == Queued || r.State == Running) {
		return r
	}
	return nil
}

// Allowance returns a copy of the case's allowance, which may have ended; nil if it has none.
func (c *Case) Allowance() *api.EvaluationUse {
	if c.budget == nil {
		return nil
	}
	u := *c.budget
	u.Except = c.except
	return &u
}

// Book has all cases. The zero value is empty.
type Book struct {
	numbers incident.Numbering
	list    []*Case
	byID    map[string]*Case
	alone   map[string]*api.EvaluationUse // by incident

	failures map[testedFix]*Failure
}

// NextID returns the id of the next case.
func (k *Book) NextID() string { return Prefix + strconv.Itoa(k.numbers.Number(len(k.list)+1)) }

// Reserve skips the ids that may have been used after a backup.
func (k *Book) Reserve() { k.numbers.Reserve(len(k.list)) }

// All returns the cases, the oldest first.
func (k *Book) All() []*Case { return k.list }

// Get returns the case with an id, or nil.
func (k *Book) Get(id string) *Case { return k.byID[id] }

// Alone returns the bounds that an incident's commander has drawn on without approvals; nil if none has.
// They must not be changed.
func (k *Book) Alone(incident string) *api.EvaluationUse { return k.alone[incident] }

func inconsistent(format string, args ...any) error {
	return fmt.Errorf(format+": %w", append(args, api.ErrInconsistent)...)
}

// Add is the fold of TypeAdded. Like the other folds, it checks an entry and returns the function that
// applies it.
func (k *Book) Add(e ledger.Entry, b Added) (apply func(), err error) {
	before := k.byID[b.Replaces]
	if b.ID != k.NextID() || b.Runs < 1 || b.Requests < 1 || b.Replaces != "" && (before == nil || before.Decided || before.Open() != nil) {
		return nil, inconsistent("cannot add eval %q, because its ID is out of sequence, it is empty, or it replaces an eval that cannot be replaced", b.ID)
	}
	return func() {
		if k.byID == nil {
			k.byID, k.alone = map[string]*Case{}, map[string]*api.EvaluationUse{}
			k.failures = map[testedFix]*Failure{}
		}
		if before != nil {
			before.ReplacedBy, before.budget = b.ID, nil
		}
		c := &Case{Added: b, By: e.Actor, At: e.At.UTC(), failed: map[failedSetup]string{}, failures: k.failures, chosenFix: b.FixVersion, chosenWhile: b.Served}
		k.list, k.byID[b.ID] = append(k.list, c), c
	}, nil
}

// Request is the fold of TypeRequested.
func (k *Book) Request(e ledger.Entry, b Requested) (apply func(), err error) {
	c := k.byID[b.ID]
	if c == nil || c.Open() != nil || c.ReplacedBy != "" || b.Allowance == nil && c.budget == nil {
		return nil, inconsistent("cannot run eval %q, because it does not exist, is already running, was replaced or has no budget", b.ID)
	}
	return func() {
		if a := b.Allowance; a != nil {
			c.except, c.budget, c.Lasts = a.Except, k.alone[a.Alone], time.Duration(b.For)
			if c.budget == nil {
				c.budget = &api.EvaluationUse{EvaluationAllowance: *a}
			}
			if a.Alone != "" {
				k.alone[a.Alone] = c.budget
			}
		}
		if !b.Automatic {
			c.AskedRate = b.MaxFailureRate
		}
		r := &api.EvaluationResult{Number: 1, State: Queued, Summary: "the run has not started yet", By: e.Actor, Reason: b.Reason, Automatic: b.Automatic, AskedAt: e.At.UTC()}
		r.FixVersion = b.FixVersion
		if last := c.Last(); last != nil {
			r.Number = last.Number + 1
		}
		c.Results, c.spends = append(slices.Clone(c.Results[max(0, len(c.Results)+1-keptResults):]), r), c.budget
	}, nil
}

// Start is the fold of TypeStarted.
func (k *Book) Start(_ ledger.Entry, b Started) (apply func(), err error) {
	c := k.byID[b.ID]
	if c == nil || c.Open() == nil || c.Open().State != Queued {
		return nil, inconsistent("cannot start eval %q, because it is not queued", b.ID)
	}
	return func() {
		r := c.Open()
		r.State, r.Summary, r.Gateway, r.Setup = Running, "running", b.Gateway, b.Setup
		if r.FixVersion != "" && !b.IsPinned {
			c.chosenFix = r.FixVersion
			c.chosenWhile = b.Setup.Version
		}
		r.FixVersion = cmp.Or(r.FixVersion, b.Candidate, c.findLegacyCandidate(b.Setup.Version))
	}, nil
}

// Finish is the fold of TypeFinished.
func (k *Book) Finish(e ledger.Entry, b Finished) (apply func(), err error) {
	c := k.byID[b.ID]
	if c == nil || c.Open() == nil || b.State != Unknown && (c.Open().State != Running || b.State != Passed && b.State != Failed) {
		return nil, inconsistent("cannot finish eval %q with the result %q, because it is not running or the result is invalid", b.ID, b.State)
	}
	return func() {
		r := c.Open()
		c.recordFailure(&b.EvaluationCounts, e.At)
		if b.State == Passed {
			r.FailureBound = float64(plan.FailureBound(b.Fix.Runs))
			c.recordVersion(PassedAsFix, b.Fix, e.At)
		}
		if b.State == Passed && b.MaxFailureRate == 0 { // Release 0.4 let a pass with another setup end a failure.
			delete(c.failures, c.testedFix(r.FixVersion, r.Setup))
			c.versions = slices.DeleteFunc(c.versions, func(v *VersionResult) bool { return v.Outcome == FailedAsFix && v.Version == b.Fix.Version })
		}
		r.State, r.Summary, r.EndedAt, r.EvaluationCounts = b.State, b.Summary(), e.At.UTC(), b.EvaluationCounts
		c.spends.UsedCalls += b.Calls
		c.spends.UsedDollars += b.Dollars
		c.Decided = c.Decided || b.State != Unknown
		if b.Old.Failed > 0 && b.Old.Runs == c.Runs {
			c.Baseline = b.Old
		}
		if b.State == Failed {
			c.failed[newFailedSetup(cmp.Or(b.Fix.FailedAs, r.FixVersion), r.Setup)] = r.Summary
		}
	}, nil
}

// Stop is the fold of TypeStopped.
func (k *Book) Stop(_ ledger.Entry, b Stopped) (apply func(), err error) {
	c := k.byID[b.ID]
	if c == nil {
		return nil, inconsistent("cannot stop eval %q, because it does not exist", b.ID)
	}
	return func() {
		c.except = nil
		c.budget = nil
		if b.Replaceable {
			c.Decided = false
		}
	}, nil
}
