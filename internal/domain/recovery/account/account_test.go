package account

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/recovery/measure"
)

// began is when the measures of these tests begin.
var began = time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)

// expectText checks that a text has all the wanted parts.
func expectText(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in %q", want, text)
		}
	}
}

// newMeasure returns an active, verified measure.
func newMeasure(kind correction.Kind, params correction.Params, scope correction.Scope) Measure {
	return Measure{
		Kind: kind, Params: params, Scope: scope,
		Times:    &measure.Restriction{From: began},
		Assessed: assessment.History{Finding: assessment.Finding{Verdict: api.VerdictVerified}},
	}
}

// newStop returns an active, verified stop of a model or of some of its versions.
func newStop(model string, versions ...string) Measure {
	return newMeasure(correction.Stop, correction.Params{Level: "L3"}, correction.Scope{Models: []string{model}, Versions: versions})
}

// endMeasure ends a measure after an hour.
func endMeasure(m Measure) Measure {
	m.Times.Until = began.Add(time.Hour)
	return m
}

// newAccount returns the account of an incident of the models large and preview, two hours after it began.
func newAccount(measures ...Measure) *Account {
	return &Account{Now: began.Add(2 * time.Hour), Models: []string{"large", "preview"}, Measures: measures}
}

func TestResponse_TellsOfAWithdrawalAndItsFixes(t *testing.T) {
	t.Parallel()
	a := newAccount(endMeasure(newStop("large")), endMeasure(newStop("preview")))
	a.Kept = []Measure{newStop("large", "large-2"), newStop("large", "large-3"), newStop("preview")}
	old := api.EvaluationCount{Version: "large-2", Runs: 20, Failed: 20}
	a.Tests = Tests{
		{Model: "large", Version: "large-3", At: began.Add(10 * time.Minute), Runs: 4, Failures: 1, Old: old},
		{Model: "large", Version: "large-4", At: began.Add(20 * time.Minute), Runs: 299, HasPassed: true, Old: old},
	}
	a.Serving = []Serving{{Model: "large", By: "large", Version: "large-4"}, {Model: "preview", By: "small"}}
	const want = "At 2026-12-01 00:00 UTC, we stopped the models large and preview. " +
		"Our test reproduced the problem on version large-2 in 20 of 20 runs. " +
		"At 2026-12-01 00:10 UTC, a fix (version large-3) failed the test in 1 of 4 runs. " +
		"At 2026-12-01 00:20 UTC, a fix (version large-4) passed the test in 299 of 299 runs, " +
		"which shows a failure rate below 1% for the test's prompts (95% confidence). " +
		"The restrictions on the model large ended on 2026-12-01 01:00 UTC. Access to the model preview is still restricted. " +
		"The versions large-2 and large-3 remain stopped. Callers of large now get version large-4. Requests for preview go to small instead."
	if got := a.SummarizeMeasures() + " " + a.Tests.Describe() + " " + a.DescribePresent(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	expectText(t, a.SummarizeResponse(), "preview. After 1 failed test, a fix (version large-4) passed the test. The restrictions")
	a.Serving[0].Version = "large-5"
	expectText(t, a.DescribeServing(), "version large-5, which this incident's tests did not cover")
	a.Kept[0].Assessed.Finding = assessment.Conclude(api.DoubtSourceBypassed)
	expectText(t, a.DescribeRestrictions(), "The version large-3 remains stopped. However, a stop on the version large-2 has failed")
}

func TestRestrictions_MentionEachRemainingOneOnce(t *testing.T) {
	t.Parallel()
	ended := endMeasure(newStop("large"))
	block := newMeasure(correction.Access, correction.Params{Mode: "block"}, correction.Scope{Orgs: []string{"acme"}})
	allowlist := newMeasure(correction.Access, correction.Params{Mode: "allow_only"}, correction.Scope{Models: []string{"preview"}, Tiers: []string{"vetted"}})
	failover := newMeasure(correction.Stop, correction.Params{Level: "L2", Cause: "outage"}, ended.Scope)
	failover.Fallback = "small"
	failed := newStop("large")
	failed.Assessed.Finding = assessment.Conclude(api.DoubtSourceBypassed)
	partial := newStop("large", "large-1")
	partial.Except = &correction.Scope{Orgs: []string{"acme"}}
	withDependant := partial
	withDependant.DependentOrgs = withDependant.Correction.Except.Orgs
	const partlyBack = "The restrictions on the model large ended on 2026-12-01 01:00 UTC. Access to the model preview is still restricted."
	for _, c := range []struct {
		measures []Measure
		want     string
	}{
		{[]Measure{ended}, "The last restriction ended on 2026-12-01 01:00 UTC, 60 minutes after the first began."},
		{[]Measure{ended, newStop("preview")}, partlyBack},
		{[]Measure{ended, withDependant, allowlist}, partlyBack + " The version large-1 remains stopped."},
		{[]Measure{partial}, "A stop on the version large-1 for some callers is still active."},
		{[]Measure{ended, block}, "We restored access to the model large on 2026-12-01 01:00 UTC. A block for some callers is still active."},
		{[]Measure{failover}, "A failover on the model large is still active."},
		{[]Measure{failed}, "We have not withdrawn the restrictions on the model large."},
	} {
		if got := newAccount(c.measures...).DescribeRestrictions(); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

func TestSummary_LeavesOutOnlyBriefDoubts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		doubt  api.DoubtCode
		lasted time.Duration
		isTold bool
	}{
		{api.DoubtObserving, time.Second, false},
		{api.DoubtObserving, time.Hour, true},
		{api.DoubtSourceBypassed, time.Second, true},
	} {
		m := newStop("large")
		m.Assessed.Recorded = assessment.Changes{{Finding: assessment.Conclude(c.doubt), At: began}, {Finding: m.Assessed.Finding, At: began.Add(c.lasted)}}
		expectText(t, m.Describe(), "our systems reported")
		if text := newAccount(m).SummarizeMeasures(); strings.Contains(text, "our systems reported") != c.isTold {
			t.Errorf("after %s for %s, the summary is %q", c.doubt, c.lasted, text)
		}
	}
}

func TestTests_GiveOnlyTheOutcomeOfARestrictedEval(t *testing.T) {
	t.Parallel()
	old := api.EvaluationCount{Version: "large-2", Runs: 20, Failed: 20}
	tests := Tests{{Model: "large", Version: "large-3", At: began, Runs: 4, Failures: 1, Old: old, IsRestricted: true}}
	if got := tests.Describe(); got != "At 2026-12-01 00:00 UTC, a fix for large failed the test." {
		t.Error(got)
	}
}

func TestFindFix_NeedsANewVersionThatIsNotFaulty(t *testing.T) {
	t.Parallel()
	old := api.EvaluationCount{Version: "1"}
	tests := Tests{
		{Model: "large", Version: "2", Old: old, HasPassed: true},
		{Model: "large", Version: "3", Old: old},
		{Model: "large", Version: "4", Old: old, HasPassed: true, IsOverturned: true},
		{Model: "large", Version: "1", Old: old, HasPassed: true, HasSafeguards: true},
		{Model: "small", Version: "5", Old: old, HasPassed: true},
	}
	if fix := tests.FindFix("large"); fix == nil || fix.Version != "2" {
		t.Errorf("the fix is %+v", fix)
	}
}
