package evaluation

import (
	"cmp"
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

func (c *Case) testedFix(version string, setup api.EvaluationSetup) testedFix {
	return testedFix{c.Incident, c.testID(), version, strings.Join(c.listActiveKeep(setup), ", ")}
}

// failedSetup is a version together with the setup in which it has failed. Overrides count these.
type failedSetup struct {
	version string
	setup   api.EvaluationSetup
}

// newFailedSetup leaves out where the version is served, because a failure follows it to any upstream.
func newFailedSetup(version string, setup api.EvaluationSetup) failedSetup {
	setup.Sources, setup.OldSources, setup.MovedTo = "", "", ""
	return failedSetup{version, setup}
}

// FindFailure returns the failure of a version as the fix in a setup, or nil. It may be that of another case of the
// incident with the same requests and judge.
func (c *Case) FindFailure(version string, setup api.EvaluationSetup) *Failure {
	return c.failures[c.testedFix(version, setup)]
}

// explainFailure returns the summary of a version's failure that stands in a setup, and whether there is one.
func (c *Case) explainFailure(version string, setup api.EvaluationSetup) (summary string, hasFailed bool) {
	summary, hasFailed = c.failed[newFailedSetup(version, setup)]
	if failure := c.FindFailure(version, setup); failure != nil && !hasFailed {
		return failure.Summary(c.ID), true
	}
	return summary, hasFailed
}

// recordFailure keeps the failures that the open result's counts have.
func (c *Case) recordFailure(counts *api.EvaluationCounts, at time.Time) {
	if counts.Old.Failed > 0 {
		c.recordVersion(CausedIncident, counts.Old, at)
	}
	if counts.Fix.Failed > 0 {
		c.recordVersion(FailedAsFix, counts.Fix, at)
	}
	fix := c.testedFix(cmp.Or(counts.Fix.FailedAs, c.Open().FixVersion), c.Open().Setup)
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
