package draft

import (
	"slices"

	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction"
)

// isComplete reports whether an operator has completed the postmortem, and nothing has reopened it.
func (f *Facts) isComplete() bool {
	return f.Row.State == afteraction.Complete && f.Review.Completion != nil
}

// hasLaterRestrictions reports whether the incident's own restrictions have changed since the postmortem was completed.
func (f *Facts) hasLaterRestrictions() bool {
	completed := f.Review.Completion.At
	return f.HasChanged() && slices.ContainsFunc(slices.Concat(f.Account.Measures, f.Account.Kept), func(m account.Measure) bool {
		return m.Times.Ordered.After(completed) || m.Times.Until.After(completed) || m.IsBeingLifted && m.Times.Until.IsZero()
	})
}

// describeTests says how the fixes did. A completed postmortem keeps its sentences, unless the response has gone on or
// a marking hides an eval.
func (f *Facts) describeTests() string {
	isMarked := slices.ContainsFunc(f.Account.Tests, func(t account.Test) bool { return t.IsRestricted })
	if !f.isComplete() || f.hasLaterRestrictions() || isMarked && f.HasChanged() {
		return f.Account.Tests.Describe()
	}
	return f.Review.Completion.Tested
}

// describeServing says what callers get. A completed postmortem keeps its sentences, and dates them if the incident's
// later restrictions may contradict them.
func (f *Facts) describeServing() string {
	if !f.isComplete() {
		return f.Account.DescribeServing()
	}
	done := f.Review.Completion
	if done.Serving == "" || !f.hasLaterRestrictions() {
		return done.Serving
	}
	return "When it was completed on " + formatMinute(done.At) + ", this postmortem said: “" + done.Serving + "”"
}

// describeExposed says which faulty versions callers can get. A completed postmortem keeps its sentence unless it is
// marked as changed, for example because a kept stop was lifted.
func (f *Facts) describeExposed() string {
	if f.isComplete() && !f.HasChanged() {
		return f.Review.Completion.Exposed
	}
	return f.Account.DescribeExposed()
}
