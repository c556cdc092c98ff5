package evaluation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/ledger"
)

// FailureStands ends the summary of a run in which the fix has failed.
const FailureStands = "that failure stands until the version or fix.keep changes"

// Failure is the first run in which a fix has failed.
type Failure struct {
	Eval     string // its ID
	Old, Fix api.EvaluationCount
}

// Summary describes the failure to someone who looks at the eval with an ID.
func (f *Failure) Summary(id string) string {
	text := Counts(&api.EvaluationCounts{Old: f.Old, Fix: f.Fix}) + "; " + FailureStands
	if id != f.Eval {
		return "in eval " + f.Eval + ", which has the same requests and judge, " + text
	}
	return text
}

// testedFix is a fix together with the test that it has taken.
type testedFix struct {
	incident string
	test     string // Added.Test, or the ID of a case that has none
	version  string
	keep     string // the IDs of fix.keep that are active
}

func (c *Case) testedFix(setup api.EvaluationSetup) testedFix {
	inactive := func(id string) bool { return !slices.Contains(c.Keep, id) }
	keep := slices.DeleteFunc(strings.Split(setup.Filters, ", "), inactive)
	return testedFix{c.Incident, cmp.Or(c.Test, c.ID), c.Candidate(setup.Version), strings.Join(keep, ", ")}
}

// FindFailure returns the failure of the fix that the case would test with a setup, or nil. It may be that of
// another case of the incident with the same requests and judge.
func (c *Case) FindFailure(setup api.EvaluationSetup) *Failure { return c.failures[c.testedFix(setup)] }

// recordFailure keeps the failures that the open result's counts have.
func (c *Case) recordFailure(counts *api.EvaluationCounts, at time.Time) {
	if counts.Old.Failed > 0 {
		c.recordVersion(CausedIncident, counts.Old, at)
	}
	if counts.Fix.Failed > 0 {
		c.recordVersion(FailedAsFix, counts.Fix, at)
	}
	fix := c.testedFix(c.Open().Setup)
	if counts.Fix.Failed > 0 && c.failures[fix] == nil {
		c.failures[fix] = &Failure{Eval: c.ID, Old: counts.Old, Fix: counts.Fix}
	}
}

// FixFailed is written when the fix has failed and the run goes on to test the fallback, so that a crash cannot
// erase the failure.
type FixFailed struct {
	Ref
	Old api.EvaluationCount `json:"old"`
	Fix api.EvaluationCount `json:"fix"`
}

// Text describes the entry.
func (b FixFailed) Text() string {
	return "the fix" + named(b.Fix.Version) + " failed a run of eval " + b.ID
}

// FailFix is the fold of TypeFixFailed.
func (k *Book) FailFix(e ledger.Entry, b FixFailed) (apply func(), err error) {
	c := k.byID[b.ID]
	if c == nil || c.Open() == nil || c.Open().State != Running || b.Fix.Failed < 1 {
		return nil, inconsistent("cannot record a failure of eval %q, because it is not running or no run has failed", b.ID)
	}
	return func() {
		r := c.Open()
		r.Old = b.Old
		r.Fix = b.Fix
		c.recordFailure(&r.EvaluationCounts, e.At)
	}, nil
}
