package account

import (
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Test is the result of one eval on one fix.
type Test struct {
	Model     string
	Version   string // empty if the model has no versions
	At        time.Time
	HasPassed bool

	Runs, Failures int
	Old            api.EvaluationCount // the same prompts on the version that caused the incident

	HasSafeguards bool // The fix includes corrections, such as a filter.
	IsReplaced    bool // Another eval has taken its place.
	IsOverturned  bool // It passed, but its version counts as faulty.
	IsRestricted  bool // The eval has a need-to-know list of its own, so sentences give only its outcome.
}

// Tests has an incident's tests, oldest first.
type Tests []Test

// FindFix returns the newest test that a new version of a model has passed, or nil. A fix that consists only of
// corrections has no such version.
func (all Tests) FindFix(model string) *Test {
	for _, t := range slices.Backward(all) {
		if t.Model == model && t.isValidPass() && t.Version != t.Old.Version {
			return &t
		}
	}
	return nil
}

// isValidPass reports whether the test still vouches for its fix.
func (t *Test) isValidPass() bool { return t.HasPassed && !t.IsOverturned }

// Describe says how the problem was reproduced, and how each fix did. A later pass does not hide a failure.
func (all Tests) Describe() string {
	var sentences []string
	omitted := all[:max(0, len(all)-maxNamed)]
	for _, t := range all[len(omitted):] {
		sentences = slicesx.AppendUnique(sentences, t.DescribeReproduction(), "At "+formatTime(t.At)+", "+t.DescribeResult())
	}
	if len(omitted) > 0 {
		failed := slicesx.Count(omitted, func(t Test) bool { return !t.HasPassed })
		sentences = append(sentences, fmt.Sprintf("We had run %s before, of which %d failed.", words.Plural(int64(len(omitted)), "other test"), failed))
	}
	return words.Join(" ", sentences...)
}

// summarize gives the newest result without its figures, and counts the failures before it.
func (all Tests) summarize() string {
	if len(all) == 0 {
		return ""
	}
	newest := all[len(all)-1]
	newest.Runs = 0
	failed := slicesx.Count(all[:len(all)-1], func(t Test) bool { return !t.HasPassed })
	if failed == 0 {
		return words.Capital(newest.DescribeResult())
	}
	return "After " + words.Plural(int64(failed), "failed test") + ", " + newest.DescribeResult()
}

// DescribeReproduction says how often the test found the problem before the fix, or returns "" if that is not known.
func (t *Test) DescribeReproduction() string {
	if t.IsRestricted || t.Old.Failed == 0 {
		return ""
	}
	faulty := t.Model
	if t.Old.Version != "" {
		faulty = NameVersion(t.Model, t.Old.Version)
	}
	return "Our test reproduced the problem on " + faulty + " in " + countRuns(t.Old.Failed, t.Old.Runs) + "."
}

// DescribeResult says how the fix did, in sentences of which the first begins in lower case.
func (t *Test) DescribeResult() string {
	fix := "a fix (" + NameVersion(t.Model, t.Version) + ")"
	if t.IsRestricted || t.Version == "" {
		fix = "a fix for " + t.Model
	}
	if t.HasSafeguards {
		fix += " with added safeguards"
	}
	text := fix + " failed the test"
	if t.HasPassed {
		text = fix + " passed the test"
	}
	if !t.IsRestricted {
		text += t.describeCounts()
	}
	switch {
	case t.IsOverturned:
		return text + ". However, that version has also failed a test."
	case t.IsReplaced:
		return text + ". We later replaced that test."
	}
	return text + "."
}

// describeCounts returns the figures of a result, as the end of a sentence.
func (t *Test) describeCounts() string {
	switch {
	case t.Runs == 0:
		return ""
	case !t.HasPassed:
		return " in " + countRuns(t.Failures, t.Runs)
	}
	return " in " + countRuns(t.Runs, t.Runs) + ", which shows a failure rate below " + evaluation.RoundUpBound(t.Runs).String() + " for the test's prompts (95% confidence)"
}

// countRuns returns a phrase such as "3 of 20 runs".
func countRuns(some, all int) string {
	return words.Number(int64(some)) + " of " + words.Plural(int64(all), "run")
}

// describeVersion names a version that callers get. It says so if the model was tested, but not at this version.
func (all Tests) describeVersion(model, version string) string {
	ofModel := slicesx.Filter(all, func(t Test) bool { return t.Model == model })
	isCovered := slices.ContainsFunc(ofModel, func(t Test) bool { return t.IsRestricted || t.Version == version || t.Old.Version == version })
	if len(ofModel) > 0 && !isCovered {
		return "version " + version + ", which this incident's tests did not cover"
	}
	return "version " + version
}
