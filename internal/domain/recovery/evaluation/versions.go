package evaluation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
)

// Outcome is what an eval has shown about a version.
type Outcome string

// The outcomes of a version.
const (
	CausedIncident Outcome = "caused_incident"
	FailedAsFix    Outcome = "failed_as_fix"
	PassedAsFix    Outcome = "passed"
)

// VersionResult is what one eval has shown about one version of a model. It must not be changed outside this package.
type VersionResult struct {
	Model    string
	Version  string   // It is empty if the model has no versions.
	ServedAs []string // the names that the provider's responses gave, apart from the model's own names
	Eval     string
	Incident string
	Outcome  Outcome
	Runs     int
	Failed   int
	Keep     []string // the corrections of fix.keep that were active
	At       time.Time

	Overrides []Override // of a failure; State.FindFault knows whether they still count

	test string // identifies the requests and the judge
}

// Override says that a restoration was allowed to give callers a version although it has failed.
type Override struct {
	Restoration string
	Entry       uint64
}

// HasFailed reports whether the version gave bad responses.
func (v *VersionResult) HasFailed() bool { return v.Outcome != PassedAsFix }

// HasName reports whether a name is the version's own, or one that its responses gave.
func (v *VersionResult) HasName(name string) bool {
	return v.Version == name || slices.Contains(v.ServedAs, name)
}

// IsOfSameTest reports whether two results come from the same requests and judge.
func (v *VersionResult) IsOfSameTest(other *VersionResult) bool { return v.test == other.test }

// Describe returns a predicate for the version, such as "failed 1 of 4 runs of eval ev-1".
func (v *VersionResult) Describe() string {
	text := fmt.Sprintf("failed %d of %d runs of eval %s", v.Failed, v.Runs, v.Eval)
	switch v.Outcome {
	case CausedIncident:
		text = "caused incident " + v.Incident + " and " + text
	case PassedAsFix:
		text = fmt.Sprintf("passed all %d runs of eval %s", v.Runs, v.Eval)
	}
	if len(v.Keep) > 0 {
		text += " with " + strings.Join(v.Keep, ", ") + " active"
	}
	return text
}

// ListVersionResults returns the results of a model's versions, or of all models for "", oldest first. It leaves out
// the results of requests and judges that were replaced.
func (k *Book) ListVersionResults(model string) (results []*VersionResult) {
	for _, c := range k.list {
		if (model == "" || c.Model == model) && k.FindSuccessor(c.ID).testID() == c.testID() {
			results = append(results, c.versions...)
		}
	}
	slices.SortStableFunc(results, func(a, b *VersionResult) int { return a.At.Compare(b.At) })
	return results
}

// ListVersionResults returns the eval's own results, even if it was replaced.
func (c *Case) ListVersionResults() []*VersionResult { return c.versions }

// FindSuccessor returns the eval that has replaced the one with an ID last, or that eval itself if none has.
func (k *Book) FindSuccessor(id string) *Case {
	c := k.byID[id]
	for c.ReplacedBy != "" {
		c = k.byID[c.ReplacedBy]
	}
	return c
}

// NoteOverride records that an override of an eval covers its failures of some versions.
func (k *Book) NoteOverride(c *Case, versions []string, by Override) {
	for _, v := range k.ListVersionResults(c.Model) {
		if v.HasFailed() && k.FindSuccessor(v.Eval) == c && slices.Contains(versions, v.Version) {
			v.Overrides = append(v.Overrides, by)
		}
	}
}

// testID identifies the eval's requests and judge.
func (c *Case) testID() string { return cmp.Or(c.Test, c.ID) }

// listActiveKeep returns the corrections of fix.keep that are active in a setup.
func (c *Case) listActiveKeep(setup api.EvaluationSetup) []string {
	return slicesx.Filter(strings.Split(setup.Filters, ", "), func(id string) bool { return slices.Contains(c.Keep, id) })
}

// recordVersion keeps what the open run has shown about a version. The first failure and the latest pass count.
func (c *Case) recordVersion(outcome Outcome, count api.EvaluationCount, at time.Time) {
	result := &VersionResult{
		Model:    c.Model,
		Version:  count.Version,
		ServedAs: count.ServedAs,
		Eval:     c.ID,
		Incident: c.Incident,
		Outcome:  outcome,
		Runs:     count.Runs,
		Failed:   count.Failed,
		At:       at.UTC(),
		test:     c.testID(),
	}
	if count.FailedAs != "" {
		result.Version = count.FailedAs
		result.ServedAs = nil
	}
	if outcome != CausedIncident {
		result.Keep = c.listActiveKeep(c.Open().Setup)
	}
	i := slices.IndexFunc(c.versions, func(v *VersionResult) bool {
		return v.Version == result.Version && v.HasFailed() == result.HasFailed() && slices.Equal(v.Keep, result.Keep)
	})
	switch {
	case i < 0:
		c.versions = append(c.versions, result)
	case outcome == PassedAsFix:
		c.versions[i] = result
	}
}
